{{/* The flags of troupe serve, as a YAML list. Kubernetes replaces $(NAME) with the variable. */}}
{{- define "troupe.flags" -}}
{{- $name := include "troupe.name" . }}
{{- $pod := printf "$(POD_NAME).%s" (include "troupe.domain" .) }}
{{- $names := list $name (printf "%s.%s" $name .Release.Namespace) (printf "%s.%s.svc" $name .Release.Namespace) (include "troupe.host" .) }}
{{- $names = concat $names .Values.tls.extraNames -}}
- --data=/var/lib/troupe
- --secret-file=/etc/troupe/cluster/secret
- --join=$(BROKERS)
- --bootstrap-expect=$(BOOTSTRAP_EXPECT)
{{- if .Values.tls.secretName }}
{{- /*
Native clients check the certificate against the address that the broker advertises, so that must be a name. Brokers
still reach each other by IP address. The pod's own name is in its hosts file, so it never resolves to an old address.
*/}}
- --gateway={{ $pod }}:9642
- --gossip={{ $pod }}:9644
- --certificate=/etc/troupe/tls/tls.crt
- --key=/etc/troupe/tls/tls.key
{{- else }}
- --advertise=$(POD_IP)
- --gateway=0.0.0.0:9642
- --gossip=0.0.0.0:9644
{{- end }}
- --peer=0.0.0.0:9643
- --http=0.0.0.0:9645
- --registry=0.0.0.0:8081
{{- if (.Values.rest).enabled }}
- --rest=0.0.0.0:8082
{{- with .Values.rest.allowedOrigins }}
- {{ print "--set=rest.allowed_origins=" (join "," .) | quote }}
{{- end }}
{{- end }}
- --kafka=0.0.0.0:9092
- --kafka-advertise={{ $pod }}:9092
{{- $certificates := list }}
{{- range $listener, $l := .Values.externalListeners }}
{{- $port := $l.advertisedPort | default $l.port | int | toString }}
{{- if eq $l.type "NodePort" }}
{{- /* Variables allow no arithmetic, so the pod's index replaces the last digit. */}}
{{- $port = printf "%d$(POD_INDEX)" (div $l.firstNodePort 10) }}
{{- end }}
{{- with $l.bootstrapHost }}{{ $names = append $names . }}{{ end }}
- --kafka-listeners={{ $listener }}=0.0.0.0:{{ int $l.port }}
{{- /* An IPv6 address needs brackets, and an IPv4 address may have them. */}}
{{- $host := or (eq $l.host "$(HOST_IP)") (contains ":" $l.host) | ternary (printf "[%s]" $l.host) $l.host }}
- --kafka-advertise-listeners={{ $listener }}={{ $host }}:{{ $port }}
{{- if $l.tlsSecretName }}
{{- $certificates = append $certificates (printf "%s=/etc/troupe/listeners/%[1]s/tls.crt" $listener) }}
{{- end }}
{{- end }}
{{- with $certificates }}
- --set=kafka.certificate_files={{ join "," . }}
- --set=kafka.key_files={{ join "," . | replace "/tls.crt" "/tls.key" }}
{{- end }}
- {{ printf "--names=%s" (uniq $names | join ",") | quote }}
{{- if .Values.tls.clientAuthority.secretName }}
- --client-authority=/etc/troupe/clients/ca.crt
{{- end }}
{{- if .Values.insecure }}
- --insecure
{{- end }}
{{- if .Values.zones.rack }}
- --config=/run/troupe/rack.yaml
{{- end }}
{{- with .Values.tiering }}
{{- with .endpoint }}
- {{ print "--s3-endpoint=" . | quote }}
{{- end }}
{{- with .region }}
- --s3-region={{ . }}
{{- end }}
{{- if .cloudRole }}
- --s3-cloud-role
{{- end }}
{{- with .sse }}
- --s3-sse={{ . }}
{{- end }}
{{- with .sseKmsKeyId }}
- --s3-sse-kms-key-id={{ . }}
{{- end }}
{{- end }}
{{- $settings := dict }}
{{- include "troupe.flatten" (dict "into" $settings "prefix" "" "from" .Values.settings) }}
{{- range $setting, $value := $settings }}
- {{ printf "--set=%s=%s" $setting $value | quote }}
{{- end }}
{{- end }}

{{/*
Settings that are passed as variables, as a YAML list. The value settings overrides them, and an earlier image ignores
those of a section that it lacks. Behind a sidecar, a proxy or source NAT, all clients have one address, so only
gateway.connections limits them.
*/}}
{{- define "troupe.defaultSettings" -}}
{{- $delay := hasKey .Values "leaderDelaySeconds" | ternary .Values.leaderDelaySeconds 65 }}
{{- $variables := dict
  "TROUPE_GATEWAY_CONNECTIONS_PER_ADDRESS" "2147483647"
  "TROUPE_MAINTENANCE_FILE" "/etc/troupe/brokers/maintenance-$(POD_INDEX)" }}
{{- if int $delay }}{{ $_ := set $variables "TROUPE_MAINTENANCE_LEADER_DELAY" (printf "%ds" (int $delay)) }}{{ end }}
{{- range .Values.extraEnv }}{{ $_ := unset $variables .name }}{{ end }}
{{- range $name, $value := $variables }}
- {name: {{ $name }}, value: {{ quote $value }}}
{{- end }}
{{- end }}

{{/* Adds the settings in the map "from" to the map "into", as text by dotted name. */}}
{{- define "troupe.flatten" -}}
{{- range $key, $value := .from }}
  {{- $name := print $.prefix $key }}
  {{- if kindIs "map" $value }}
    {{- include "troupe.flatten" (dict "into" $.into "prefix" (print $name ".") "from" $value) }}
  {{- else if kindIs "invalid" $value }}
  {{- else if hasKey $.into $name }}
    {{- fail (printf "settings has %s twice, as a dotted name and in its section" $name) }}
  {{- else if kindIs "slice" $value }}
    {{- $_ := set $.into $name (join "," $value) }}
  {{- else if kindIs "string" $value }}
    {{- $_ := set $.into $name $value }}
  {{- else }}
    {{- /* toString would write large numbers with an exponent. */}}
    {{- $_ := set $.into $name (toJson $value) }}
  {{- end }}
{{- end }}
{{- end }}
