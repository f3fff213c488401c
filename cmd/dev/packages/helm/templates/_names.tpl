{{/* The prefix of all object names. */}}
{{- define "troupe.name" -}}
{{ .Values.fullnameOverride | default .Release.Name }}
{{- end }}

{{/* The DNS name of the Service for clients. */}}
{{- define "troupe.host" -}}
{{ include "troupe.name" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* The DNS domain of the broker pods. */}}
{{- define "troupe.domain" -}}
{{ include "troupe.name" . }}-brokers.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "troupe.serviceAccount" -}}
{{ .Values.serviceAccount.name | default (include "troupe.name" .) }}
{{- end }}

{{- define "troupe.image" -}}
{{- $repository := required "image.repository is required: push the image from `make packages` to your registry, and name it here" .Values.image.repository -}}
{{- if .Values.image.digest -}}
{{ $repository }}@{{ .Values.image.digest }}
{{- else -}}
{{ $repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}
{{- end }}
{{- end }}

{{/* Labels that never change. */}}
{{- define "troupe.releaseLabels" -}}
app.kubernetes.io/name: troupe
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* Selects broker pods. Kubernetes rejects an upgrade that changes these labels. */}}
{{- define "troupe.selector" -}}
{{ include "troupe.releaseLabels" . }}
app.kubernetes.io/component: broker
{{- end }}

{{/* The command that waits until all broker pods are gone. */}}
{{- define "troupe.awaitStop" -}}
kubectl wait pod --for=delete --timeout=5m --namespace {{ .Release.Namespace }} --selector app.kubernetes.io/instance={{ .Release.Name }},app.kubernetes.io/component=broker
{{- end }}

{{/* Selects the pods that make backups. */}}
{{- define "troupe.backupSelector" -}}
{{ include "troupe.releaseLabels" . }}
app.kubernetes.io/component: backup
{{- end }}

{{- define "troupe.backupPodLabels" -}}
{{ merge (include "troupe.backupSelector" . | fromYaml) (.Values.backup.podLabels | default dict) | toYaml }}
{{- end }}

{{/* Labels for objects other than pods and claims. */}}
{{- define "troupe.labels" -}}
{{ include "troupe.releaseLabels" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | trunc 63 | trimAll "-_." | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{/* An object's metadata. Takes root and name, and optionally labels and annotations. */}}
{{- define "troupe.metadata" -}}
name: {{ .name | quote }}
namespace: {{ .root.Release.Namespace | quote }}
labels: {{- merge (include "troupe.labels" .root | fromYaml) (.labels | default dict) | toYaml | nindent 2 }}
{{- with .annotations }}
annotations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}
