{{- include "troupe.dropNulls" .Values -}}
{{- $name := include "troupe.name" . }}
{{- with .Values.monitoring.serviceMonitor }}
{{- if .enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  {{- include "troupe.metadata" (dict "root" $ "name" $name "labels" .labels) | nindent 2 }}
spec:
  selector:
    matchLabels: {{- include "troupe.selector" $ | nindent 6 }}
  endpoints:
    - port: http
      # The alerts select the job troupe, and follow a broker by its instance, which must outlast the pod's address.
      relabelings:
        - {action: replace, targetLabel: job, replacement: troupe}
        - {action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_namespace, __meta_kubernetes_pod_name], separator: /}
        {{- with dig "endpoint" "relabelings" list . }}{{ toYaml . | nindent 8 }}{{ end }}
      {{- with omit (.endpoint | default dict) "port" "relabelings" }}{{ toYaml . | nindent 6 }}{{ end }}
{{- end }}
{{- end }}
{{- if .Values.monitoring.alerts.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- include "troupe.metadata" (dict "root" . "name" $name "labels" .Values.monitoring.alerts.labels) | nindent 2 }}
spec: {{- .Files.Get "files/alerts.yml" | nindent 2 }}
{{- end }}
{{- if .Values.monitoring.dashboard.enabled }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "troupe.metadata" (dict "root" . "name" (print $name "-dashboard") "labels" .Values.monitoring.dashboard.labels) | nindent 2 }}
data:
  troupe.json: {{ .Files.Get "files/dashboard.json" | toJson }}
{{- end }}
