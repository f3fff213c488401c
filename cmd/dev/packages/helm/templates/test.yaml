{{- include "troupe.dropNulls" .Values -}}
# `helm test` runs this pod, which succeeds once all brokers are up and all replicas are in sync.
apiVersion: v1
kind: Pod
metadata:
  {{- $hook := dict "helm.sh/hook" "test" "helm.sh/hook-delete-policy" "before-hook-creation" }}
  {{- include "troupe.metadata" (dict "root" . "name" (print (include "troupe.name" .) "-test") "labels" (.Values.test).podLabels "annotations" $hook) | nindent 2 }}
spec:
  restartPolicy: Never
  {{- include "troupe.clientPodFields" . | nindent 2 }}
  containers:
    - name: status
      {{- include "troupe.containerFields" . | nindent 6 }}
      args:
        - cluster
        - status
        - --exit-when-healthy
        - --brokers={{ int .Values.replicas }}
        - --timeout=4m
        {{- include "troupe.clientFlags" . | nindent 8 }}
      resources:
        requests: {cpu: 100m, memory: 64Mi}
        limits: {memory: 256Mi}
      volumeMounts: {{- include "troupe.clientMounts" . | nindent 8 }}
