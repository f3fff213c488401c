{{/*
Removes the null values from a map, at any depth. Helm does that only where the chart has a default, and after
`helm upgrade --reuse-values` a removed value has none. Every manifest starts with this, since their order is undefined.
*/}}
{{- define "troupe.dropNulls" -}}
{{- range $key, $value := . }}
  {{- if kindIs "invalid" $value }}
    {{- $_ := unset $ $key }}
  {{- else if kindIs "map" $value }}
    {{- include "troupe.dropNulls" $value }}
  {{- end }}
{{- end }}
{{- end }}
