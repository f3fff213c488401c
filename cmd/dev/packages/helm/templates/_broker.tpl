{{/* The pod template of the brokers. It must not depend on replicas or the chart's version, or those would restart them. */}}
{{- define "troupe.brokerPod" -}}
{{- $name := include "troupe.name" . -}}
{{- /* After `helm upgrade --reuse-values` from an earlier chart, there are no tiering values. */}}
{{- $tiering := .Values.tiering | default dict }}
{{- $bucketAuthority := dig "authority" "secretName" "" $tiering }}
{{- $annotations := dict "kubectl.kubernetes.io/default-container" "troupe" }}
{{- with include "troupe.peerProtocol" . }}{{ $_ := set $annotations "troupe/peer-protocol" . }}{{ end -}}
metadata:
  labels: {{- merge (include "troupe.selector" . | fromYaml) (.Values.podLabels | default dict) | toYaml | nindent 4 }}
  annotations: {{- merge $annotations (.Values.podAnnotations | default dict) | toYaml | nindent 4 }}
spec:
  {{- include "troupe.podFields" . | nindent 2 }}
  {{- include "troupe.placement" . | nindent 2 }}
  serviceAccountName: {{ include "troupe.serviceAccount" . | quote }}
  terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds | default 60 | int }}
  {{- with .Values.priorityClassName }}
  priorityClassName: {{ quote . }}
  {{- end }}
  {{- if .Values.zones.rack }}
  initContainers:
    - name: rack
      {{- include "troupe.containerFields" . | nindent 6 }}
      args:
        - config
        - rack
        - /run/troupe/rack.yaml
        - --node=$(NODE_NAME)
        - {{ print "--label=" .Values.zones.label | quote }}
        - --service-account=/run/kubernetes
      env:
        - {name: NODE_NAME, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
      resources: {{- .Values.resources | default dict | toYaml | nindent 8 }}
      volumeMounts:
        - {name: rack, mountPath: /run/troupe}
        - {name: kubernetes, mountPath: /run/kubernetes, readOnly: true}
  {{- end }}
  containers:
    - name: troupe
      {{- include "troupe.containerFields" . | nindent 6 }}
      args:
        - serve
        {{- include "troupe.flags" . | nindent 8 }}
      env:
        - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
        - {name: POD_INDEX, valueFrom: {fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}}}
        - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
        - {name: NODE_NAME, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
        - {name: HOST_IP, valueFrom: {fieldRef: {fieldPath: status.hostIP}}}
        - {name: BROKERS, valueFrom: {configMapKeyRef: {name: {{ $name }}-brokers, key: join}}}
        - {name: BOOTSTRAP_EXPECT, valueFrom: {configMapKeyRef: {name: {{ $name }}-brokers, key: bootstrap-expect}}}
        {{- include "troupe.defaultSettings" . | trim | nindent 8 }}
        {{- with $tiering.secretName }}
        {{- range $key := list "AWS_ACCESS_KEY_ID" "AWS_SECRET_ACCESS_KEY" "AWS_SESSION_TOKEN" }}
        - name: {{ $key }}
          valueFrom:
            secretKeyRef: {name: {{ quote $tiering.secretName }}, key: {{ $key }}, optional: {{ eq $key "AWS_SESSION_TOKEN" }}}
        {{- end }}
        {{- end }}
        {{- if $bucketAuthority }}
        - {name: AWS_CA_BUNDLE, value: /etc/troupe/bucket/ca.crt}
        {{- end }}
        {{- with .Values.extraEnv }}{{ toYaml . | nindent 8 }}{{ end }}
      ports:
        - {name: native, containerPort: 9642}
        - {name: peer, containerPort: 9643}
        {{- /* A client-side upgrade merges ports by number, so an entry for UDP would replace that for TCP. */}}
        - {name: gossip, containerPort: 9644} # also UDP
        - {name: http, containerPort: 9645}
        - {name: kafka, containerPort: 9092}
        - {name: registry, containerPort: 8081}
        {{- if (.Values.rest).enabled }}
        - {name: rest, containerPort: 8082}
        {{- end }}
        {{- range .Values.externalListeners }}
        - {containerPort: {{ int .port }}}
        {{- end }}
      readinessProbe: {httpGet: {path: "/readyz?for=kubernetes", port: 9645}, periodSeconds: 2, timeoutSeconds: 2}
      livenessProbe: {httpGet: {path: /healthz, port: 9645}, periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6}
      resources: {{- .Values.resources | default dict | toYaml | nindent 8 }}
      volumeMounts:
        - {name: data, mountPath: /var/lib/troupe}
        - {name: secret, mountPath: /etc/troupe/cluster, readOnly: true}
        - {name: troupe-brokers, mountPath: /etc/troupe/brokers, readOnly: true}
        {{- if .Values.tls.secretName }}
        - {name: tls, mountPath: /etc/troupe/tls, readOnly: true}
        {{- end }}
        {{- if .Values.tls.clientAuthority.secretName }}
        - {name: client-authority, mountPath: /etc/troupe/clients, readOnly: true}
        {{- end }}
        {{- if .Values.zones.rack }}
        - {name: rack, mountPath: /run/troupe, readOnly: true}
        {{- end }}
        {{- if $bucketAuthority }}
        - {name: bucket-authority, mountPath: /etc/troupe/bucket, readOnly: true}
        {{- end }}
        {{- range $listener, $l := .Values.externalListeners }}
        {{- if $l.tlsSecretName }}
        - {name: tls-{{ $listener }}, mountPath: /etc/troupe/listeners/{{ $listener }}, readOnly: true}
        {{- end }}
        {{- end }}
        {{- with .Values.extraVolumeMounts }}{{ toYaml . | nindent 8 }}{{ end }}
  volumes:
    {{- include "troupe.secretVolume" . | nindent 4 }}
    - {name: troupe-brokers, configMap: {name: {{ $name }}-brokers}}
    {{- with .Values.tls.secretName }}
    - name: tls
      secret: {secretName: {{ quote . }}, defaultMode: 288} # 0440
    {{- end }}
    {{- with .Values.tls.clientAuthority.secretName }}
    - name: client-authority
      secret:
        secretName: {{ quote . }}
        items: [{key: {{ quote $.Values.tls.clientAuthority.key }}, path: ca.crt}]
    {{- end }}
    {{- if .Values.zones.rack }}
    - {name: rack, emptyDir: {}}
    - name: kubernetes # only the init container mounts this token
      projected:
        sources:
          - serviceAccountToken: {path: token, expirationSeconds: 600}
          - configMap: {name: kube-root-ca.crt, items: [{key: ca.crt, path: ca.crt}]}
    {{- end }}
    {{- with $bucketAuthority }}
    - name: bucket-authority
      secret:
        secretName: {{ quote . }}
        items: [{key: {{ quote $tiering.authority.key }}, path: ca.crt}]
    {{- end }}
    {{- range $listener, $l := .Values.externalListeners }}
    {{- with $l.tlsSecretName }}
    - name: tls-{{ $listener }}
      secret: {secretName: {{ quote . }}, defaultMode: 288} # 0440
    {{- end }}
    {{- end }}
    {{- with .Values.extraVolumes }}{{ toYaml . | nindent 4 }}{{ end }}
{{- end }}

{{/*
The version of the protocol between the brokers, as in actors/remote/hello.go. Brokers connect only if theirs are equal.
An upgrade that keeps the installed image keeps its version too, which is empty for the releases before version 3.
*/}}
{{- define "troupe.peerProtocol" -}}
{{- $version := "3" }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace (include "troupe.name" .) }}
  {{- $pod := .spec.template }}
  {{- range $pod.spec.containers }}
    {{- if and (eq .name "troupe") (eq .image (include "troupe.image" $)) }}
      {{- $version = dig "metadata" "annotations" "troupe/peer-protocol" "" $pod }}
    {{- end }}
  {{- end }}
{{- end }}
{{- $version }}
{{- end }}

{{/* Spreads brokers over zones and nodes. */}}
{{- define "troupe.placement" -}}
{{- $selector := dict "matchLabels" (include "troupe.selector" . | fromYaml) }}
{{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $selector }}
{{- $affinity := dict }}
{{- if eq .Values.separateNodes "required" }}
  {{- $_ := set $affinity "podAntiAffinity" (dict "requiredDuringSchedulingIgnoredDuringExecution" (list $term)) }}
{{- else if eq .Values.separateNodes "preferred" }}
  {{- $_ := set $affinity "podAntiAffinity" (dict "preferredDuringSchedulingIgnoredDuringExecution" (list (dict "weight" 100 "podAffinityTerm" $term))) }}
{{- end }}
{{- with .Values.nodeAffinity }}{{ $_ := set $affinity "nodeAffinity" . }}{{ end -}}
affinity: {{- toYaml $affinity | nindent 2 }}
{{- if ne .Values.zones.spread "none" }}
topologySpreadConstraints:
  - topologyKey: {{ quote .Values.zones.label }}
    maxSkew: 1
    whenUnsatisfiable: {{ eq .Values.zones.spread "required" | ternary "DoNotSchedule" "ScheduleAnyway" }}
    nodeTaintsPolicy: Honor
    labelSelector: {{- toYaml $selector | nindent 6 }}
{{- end }}
{{- end }}
