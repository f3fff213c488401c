{{- include "troupe.dropNulls" .Values -}}
{{- if and .Values.backup.enabled (not .Values.backup.every) }}
{{- $directory := print "/backup/" .Values.backup.directory -}}
apiVersion: batch/v1
kind: CronJob
metadata:
  {{- include "troupe.metadata" (dict "root" . "name" (print (include "troupe.name" .) "-backup")) | nindent 2 }}
spec:
  schedule: {{ quote .Values.backup.schedule }}
  timeZone: {{ quote .Values.backup.timeZone }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 2 # a retry resumes the backup
      template:
        metadata:
          labels: {{- include "troupe.backupPodLabels" . | nindent 12 }}
        spec:
          restartPolicy: Never
          {{- include "troupe.clientPodFields" . | nindent 10 }}
            - name: backup
              persistentVolumeClaim: {claimName: {{ quote .Values.backup.claimName }}}
          # Each step runs only if the one before it has succeeded.
          initContainers:
            - name: backup
              {{- include "troupe.backupFields" . | nindent 14 }}
                {{- include "troupe.clientMounts" . | nindent 16 }}
              args:
                - backup
                - {{ $directory }}
                {{- include "troupe.clientFlags" . | nindent 16 }}
                {{- with .Values.backup.extraArgs }}{{ toYaml . | nindent 16 }}{{ end }}
            - name: verify
              {{- include "troupe.backupFields" . | nindent 14 }}
              args: [backup, verify, {{ $directory }}]
          containers:
            - name: prune
              {{- include "troupe.backupFields" . | nindent 14 }}
              args: [backup, prune, {{ $directory }}, --keep={{ int .Values.backup.keep }}]
{{- end }}

{{- /* Fields of each step. Its list of mounts comes last, and can be continued. */}}
{{- define "troupe.backupFields" -}}
{{ include "troupe.containerFields" . }}
resources: {{- .Values.backup.resources | default dict | toYaml | nindent 2 }}
volumeMounts:
  - {name: backup, mountPath: /backup}
{{- end }}
