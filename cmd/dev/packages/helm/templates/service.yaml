{{- include "troupe.dropNulls" .Values -}}
apiVersion: v1
kind: Service
metadata:
  {{- include "troupe.metadata" (dict "root" . "name" (include "troupe.name" .) "annotations" .Values.service.annotations) | nindent 2 }}
spec:
  sessionAffinity: ClientIP # a console session is valid on one broker
  selector: {{- include "troupe.selector" . | nindent 4 }}
  ports:
    - {name: native, port: 9642}
    - {name: http, port: 9645, appProtocol: tcp} # also serves HTTPS, so a service mesh must not parse it
    - {name: kafka, port: 9092}
    - {name: registry, port: 8081}
    {{- if (.Values.rest).enabled }}
    - {name: rest, port: 8082}
    {{- end }}
