{{- include "troupe.dropNulls" .Values -}}
{{- if and .Values.backup.enabled .Values.backup.every }}
{{- $name := print (include "troupe.name" .) "-backup" }}
{{- $bucket := .Values.backup.bucket }}
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "troupe.metadata" (dict "root" . "name" $name) | nindent 2 }}
spec:
  replicas: 1
  strategy: {type: Recreate} # only one process can write to the destination
  selector:
    matchLabels: {{- include "troupe.backupSelector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "troupe.backupPodLabels" . | nindent 8 }}
    spec:
      {{- with $bucket.serviceAccountName }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      {{- include "troupe.clientPodFields" . | nindent 6 }}
        {{- if $bucket.url }}
        - {name: staging, emptyDir: {}} # segments on their way to the bucket
        {{- else }}
        - name: backup
          persistentVolumeClaim: {claimName: {{ quote .Values.backup.claimName }}}
        {{- end }}
        {{- with $bucket.authority.secretName }}
        - name: bucket-authority
          secret:
            secretName: {{ quote . }}
            items: [{key: {{ quote $bucket.authority.key }}, path: ca.crt}]
        {{- end }}
      containers:
        - name: backup
          {{- include "troupe.containerFields" . | nindent 10 }}
          resources: {{- .Values.backup.resources | default dict | toYaml | nindent 12 }}
          ports: [{name: metrics, containerPort: 9651}]
          args:
            - backup
            - {{ $bucket.url | default (print "/backup/" .Values.backup.directory) | replace "$" "$$" | quote }}
            - --every={{ .Values.backup.every }}
            - --keep={{ int .Values.backup.keep }}
            - --metrics=:9651
            {{- include "troupe.clientFlags" . | nindent 12 }}
            {{- with $bucket.endpoint }}
            - {{ print "--s3-endpoint=" . | quote }}
            {{- end }}
            {{- with $bucket.region }}
            - --s3-region={{ . }}
            {{- end }}
            {{- if $bucket.cloudRole }}
            - --s3-cloud-role
            {{- end }}
            {{- with $bucket.sse }}
            - --s3-sse={{ . }}
            {{- end }}
            {{- with $bucket.sseKmsKeyId }}
            - --s3-sse-kms-key-id={{ . }}
            {{- end }}
            {{- with .Values.backup.extraArgs }}{{ toYaml . | nindent 12 }}{{ end }}
          {{- if or $bucket.secretName $bucket.authority.secretName }}
          env:
            {{- with $bucket.secretName }}
            {{- range $key := list "AWS_ACCESS_KEY_ID" "AWS_SECRET_ACCESS_KEY" "AWS_SESSION_TOKEN" }}
            - name: {{ $key }}
              valueFrom:
                secretKeyRef: {name: {{ quote $bucket.secretName }}, key: {{ $key }}, optional: {{ eq $key "AWS_SESSION_TOKEN" }}}
            {{- end }}
            {{- end }}
            {{- if $bucket.authority.secretName }}
            - {name: AWS_CA_BUNDLE, value: /etc/troupe/bucket/ca.crt}
            {{- end }}
          {{- end }}
          volumeMounts:
            {{- include "troupe.clientMounts" . | nindent 12 }}
            {{- if $bucket.url }}
            - {name: staging, mountPath: /tmp}
            {{- else }}
            - {name: backup, mountPath: /backup}
            {{- end }}
            {{- if $bucket.authority.secretName }}
            - {name: bucket-authority, mountPath: /etc/troupe/bucket, readOnly: true}
            {{- end }}
{{- if .Values.monitoring.serviceMonitor.enabled }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "troupe.metadata" (dict "root" . "name" (print $name "-metrics") "labels" (include "troupe.backupSelector" . | fromYaml)) | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true # a pod that cannot start counts as down
  selector: {{- include "troupe.backupSelector" . | nindent 4 }}
  ports: [{name: metrics, port: 9651}]
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  {{- include "troupe.metadata" (dict "root" . "name" $name "labels" .Values.monitoring.serviceMonitor.labels) | nindent 2 }}
spec:
  selector:
    matchLabels: {{- include "troupe.backupSelector" . | nindent 6 }}
  endpoints:
    - port: metrics
      # TroupeBackupDown selects this job, and needs an instance that outlasts the pod.
      relabelings:
        - {action: replace, targetLabel: job, replacement: troupe-backup}
        - {action: replace, targetLabel: instance, replacement: {{ print .Release.Namespace "/" $name | quote }}}
        {{- with dig "endpoint" "relabelings" list .Values.monitoring.serviceMonitor }}{{ toYaml . | nindent 8 }}{{ end }}
{{- end }}
{{- end }}
