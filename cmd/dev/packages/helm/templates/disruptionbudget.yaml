{{- include "troupe.dropNulls" .Values -}}
{{- if .Values.disruptionBudget.enabled -}}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "troupe.metadata" (dict "root" . "name" (include "troupe.name" .)) | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "troupe.selector" . | nindent 6 }}
{{- end }}
