{{- include "troupe.dropNulls" .Values -}}
{{- define "troupe.externalFields" -}}
type: {{ .type }}
{{- with pick . "loadBalancerClass" "loadBalancerSourceRanges" "externalTrafficPolicy" }}
{{- range $field, $value := . }}
{{- if $value }}
{{ $field }}: {{ toJson $value }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- $name := include "troupe.name" . }}
{{- range $listener, $l := .Values.externalListeners }}
{{- $shared := $l.annotations | default dict }}
{{- /* Clients connect to a load balancer itself, but reach a ClusterIP through a proxy with its own port. */}}
{{- $port := eq $l.type "LoadBalancer" | ternary ($l.advertisedPort | default $l.port) $l.port }}
---
apiVersion: v1
kind: Service
metadata:
  {{- $annotations := merge dict ($l.bootstrapAnnotations | default dict) $shared }}
  {{- include "troupe.metadata" (dict "root" $ "name" (print $name "-" $listener) "annotations" $annotations) | nindent 2 }}
spec:
  {{- include "troupe.externalFields" $l | nindent 2 }}
  selector: {{- include "troupe.selector" $ | nindent 4 }}
  ports:
    - name: kafka
      port: {{ int $port }}
      targetPort: {{ int $l.port }}
      {{- with $l.bootstrapNodePort }}
      nodePort: {{ int . }}
      {{- end }}
{{- range $index := until (int $.Values.replicas) }}
{{- $pod := printf "%s-%d" $name $index }}
---
apiVersion: v1
kind: Service
metadata:
  {{- $own := $l.brokerAnnotations | default dict | toJson | replace "$(POD_NAME)" $pod | replace "$(POD_INDEX)" (toString $index) | fromJson }}
  {{- include "troupe.metadata" (dict "root" $ "name" (print $pod "-" $listener) "annotations" (merge $own $shared)) | nindent 2 }}
spec:
  {{- include "troupe.externalFields" $l | nindent 2 }}
  publishNotReadyAddresses: true # a broker can lead partitions before it is ready
  selector:
    {{- include "troupe.selector" $ | nindent 4 }}
    statefulset.kubernetes.io/pod-name: {{ $pod }}
  ports:
    - name: kafka
      port: {{ int $port }}
      targetPort: {{ int $l.port }}
      {{- with $l.firstNodePort }}
      nodePort: {{ add . $index }}
      {{- end }}
{{- end }}
{{- end }}
