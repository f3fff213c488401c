{{/* Fields of every pod. */}}
{{- define "troupe.podFields" -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext: {{- .Values.podSecurityContext | default dict | toYaml | nindent 2 }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{/* Fields of every container. The image has no shell, so each runs troupe, its entry point. */}}
{{- define "troupe.containerFields" -}}
image: {{ include "troupe.image" . | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext: {{- .Values.securityContext | default dict | toYaml | nindent 2 }}
{{- end }}

{{- define "troupe.secretVolume" -}}
- name: secret
  secret:
    secretName: {{ required "clusterSecret.name is required: create a Secret from the output of `troupe secret new`, and name it here" .Values.clusterSecret.name | quote }}
    items: [{key: {{ quote .Values.clusterSecret.key }}, path: secret}]
    defaultMode: 288 # 0440
{{- end }}

{{/* Fields of a pod that logs in as the operator. Its list of volumes comes last, and can be continued. */}}
{{- define "troupe.clientPodFields" -}}
{{ include "troupe.podFields" . }}
{{- with .Values.nodeAffinity }}
affinity:
  nodeAffinity: {{- toYaml . | nindent 4 }}
{{- end }}
volumes:
  {{- include "troupe.secretVolume" . | nindent 2 }}
  {{- with and .Values.tls.authorityKey .Values.tls.secretName }}
  - name: tls
    secret:
      secretName: {{ quote . }}
      items: [{key: {{ quote $.Values.tls.authorityKey }}, path: ca.crt}]
  {{- end }}
{{- end }}

{{- define "troupe.clientMounts" -}}
- {name: secret, mountPath: /etc/troupe/cluster, readOnly: true}
{{- if and .Values.tls.authorityKey .Values.tls.secretName }}
- {name: tls, mountPath: /etc/troupe/tls, readOnly: true}
{{- end }}
{{- end }}

{{- define "troupe.clientFlags" -}}
- --broker={{ include "troupe.host" . }}:9642
- --secret-file=/etc/troupe/cluster/secret
{{- if .Values.tls.secretName }}
- --authority={{ empty .Values.tls.authorityKey | ternary "system" "/etc/troupe/tls/ca.crt" }}
{{- end }}
{{- end }}
