{{- include "troupe.dropNulls" .Values -}}
{{- $policy := .Values.networkPolicy | default dict }}
{{- if $policy.enabled }}
{{- if and .Values.insecure .Values.externalListeners (not $policy.external) }}
  {{- fail "with insecure=true, any pod could use an external listener without a login: list its clients in networkPolicy.external" }}
{{- end -}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "troupe.metadata" (dict "root" . "name" (include "troupe.name" .)) | nindent 2 }}
spec:
  podSelector:
    matchLabels: {{- include "troupe.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels: {{- include "troupe.selector" . | nindent 14 }}
      ports:
        - {protocol: TCP, port: 9643}
        - {protocol: TCP, port: 9644}
        - {protocol: UDP, port: 9644}
    - from:
        - podSelector: # brokers, backups and `helm test`
            matchLabels: {{- include "troupe.releaseLabels" . | nindent 14 }}
        {{- with $policy.clients }}{{ toYaml . | nindent 8 }}{{ end }}
      ports:
        - {protocol: TCP, port: 9642}
        - {protocol: TCP, port: 9645}
        - {protocol: TCP, port: 9092}
        - {protocol: TCP, port: 8081}
        {{- if (.Values.rest).enabled }}
        - {protocol: TCP, port: 8082}
        {{- end }}
    {{- with $policy.monitoring }}
    - from: {{- toYaml . | nindent 8 }}
      ports:
        - {protocol: TCP, port: 9645}
    {{- end }}
    {{- with .Values.externalListeners }}
    - ports:
        {{- range . }}
        - {protocol: TCP, port: {{ int .port }}}
        {{- end }}
      {{- with $policy.external }}
      from: {{- toYaml . | nindent 8 }}
      {{- end }}
    {{- end }}
{{- end }}
