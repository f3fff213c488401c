{{- include "troupe.dropNulls" .Values -}}
{{- $name := include "troupe.name" . }}
{{- $brokers := list }}
{{- range until (int .Values.replicas) }}
  {{- $brokers = append $brokers (printf "%s-%d.%s" $name . (include "troupe.domain" $)) }}
{{- end -}}
# A cluster is created only if every broker in this list is running on an empty volume. The list has all pods, so one
# surviving volume prevents a second cluster. Pods read it when they start, so a change restarts none.
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "troupe.metadata" (dict "root" . "name" (print $name "-brokers")) | nindent 2 }}
data:
  join: {{ join "," $brokers | quote }}
  bootstrap-expect: {{ ternary (len $brokers) 0 .Values.bootstrap | quote }}
  {{- range .Values.maintenance }}
  maintenance-{{ int . }}: "true" # that pod's maintenance.file
  {{- end }}
---
# Gives each pod its DNS name.
apiVersion: v1
kind: Service
metadata:
  {{- include "troupe.metadata" (dict "root" . "name" (print $name "-brokers") "labels" (include "troupe.selector" . | fromYaml)) | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true # brokers must find each other before they are ready
  selector: {{- include "troupe.selector" . | nindent 4 }}
  ports:
    - {name: native, port: 9642}
    - {name: peer, port: 9643}
    - {name: gossip, port: 9644} # also UDP, which a headless Service need not list
    - {name: http, port: 9645, appProtocol: tcp} # also serves HTTPS, so a service mesh must not parse it
    - {name: kafka, port: 9092}
