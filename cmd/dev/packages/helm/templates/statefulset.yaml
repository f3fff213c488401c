{{- include "troupe.dropNulls" .Values -}}
{{- include "troupe.checkValues" . }}
{{- $name := include "troupe.name" . }}
{{- $pod := include "troupe.brokerPod" . }}
{{- include "troupe.checkUpgrade" (dict "root" . "checksum" (sha256sum $pod)) -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "troupe.metadata" (dict "root" . "name" $name "annotations" (dict "checksum/pod" (sha256sum $pod))) | nindent 2 }}
spec:
  serviceName: {{ $name }}-brokers
  replicas: {{ if .Values.stopped }}0{{ else }}{{ int .Values.replicas }}{{ end }}
  # A broker can stay unready until another one runs, so no pod's start may wait for another's readiness.
  # Updates still replace one pod at a time.
  podManagementPolicy: Parallel
  minReadySeconds: {{ int .Values.minReadySeconds }}
  selector:
    matchLabels: {{- include "troupe.selector" . | nindent 6 }}
  template: {{- $pod | nindent 4 }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ quote .Values.storage.size }}}
