{{/* Rejects combinations of values that the schema cannot explain well. */}}
{{- define "troupe.checkValues" -}}
{{- $name := include "troupe.name" . }}
{{- if not (regexMatch "^[a-z]([a-z0-9-]{0,38}[a-z0-9])?$" $name) }}
  {{- fail (printf "%q cannot be the prefix of Service names: set fullnameOverride to at most 40 lowercase letters, digits and hyphens, starting with a letter" $name) }}
{{- end }}
{{- if .Values.backup.enabled }}
  {{- include "troupe.checkBackup" .Values.backup }}
{{- end }}
{{- with .Values.tiering }}
  {{- if and .secretName .cloudRole }}
    {{- fail "tiering.secretName and tiering.cloudRole cannot be combined: choose one source of credentials" }}
  {{- else if and .sseKmsKeyId (not (hasPrefix "aws:kms" (.sse | default ""))) }}
    {{- fail "tiering.sseKmsKeyId needs tiering.sse=aws:kms or aws:kms:dsse" }}
  {{- end }}
{{- end }}
{{- range $value, $labels := dict "podLabels" .Values.podLabels "backup.podLabels" .Values.backup.podLabels "test.podLabels" (.Values.test).podLabels }}
  {{- range $label, $_ := include "troupe.selector" $ | fromYaml }}
    {{- if hasKey ($labels | default dict) $label }}
      {{- fail (printf "%s cannot set %s, by which the chart selects its pods" $value $label) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- range .Values.maintenance }}
  {{- if ge (int .) (int $.Values.replicas) }}
    {{- fail (printf "maintenance lists %s-%d, but the last pod is %[1]s-%[3]d" $name (int .) (sub $.Values.replicas 1)) }}
  {{- end }}
{{- end }}
{{- include "troupe.checkSettings" . }}
{{- include "troupe.checkListeners" . }}
{{- if .Values.monitoring.serviceMonitor.enabled }}
  {{- include "troupe.checkScrapes" . }}
{{- end }}
{{- end }}

{{/* Rejects a ServiceMonitor whose scrapes the brokers would refuse. */}}
{{- define "troupe.checkScrapes" -}}
{{- $login := "auto" }}
{{- range .Values.extraEnv }}
  {{- if eq .name "TROUPE_HTTP_METRICS_LOGIN" }}{{ $login = toString .value }}{{ end }}
{{- end }}
{{- $settings := dict }}
{{- include "troupe.flatten" (dict "into" $settings "prefix" "" "from" .Values.settings) }}
{{- $login = get $settings "http.metrics_login" | default $login | lower }}
{{- if not (or (has $login (list "false" "f" "0" "no" "off")) (and (eq $login "auto") .Values.insecure)) }}
  {{- $e := .Values.monitoring.serviceMonitor.endpoint | default dict }}
  {{- if not (or $e.basicAuth $e.authorization $e.oauth2 $e.bearerTokenSecret $e.bearerTokenFile) }}
    {{- fail "/metrics needs a login: set basicAuth, scheme and tlsConfig in monitoring.serviceMonitor.endpoint (see KUBERNETES.md#monitoring), or let anyone read the metrics with settings.http.metrics_login=false" }}
  {{- else if not (or .Values.insecure (eq (lower ($e.scheme | default "")) "https")) }}
    {{- fail "a login for /metrics needs TLS: set scheme=https and tlsConfig in monitoring.serviceMonitor.endpoint" }}
  {{- end }}
{{- end }}
{{- end }}

{{- define "troupe.checkBackup" -}}
{{- $b := .bucket }}
{{- if not (or $b.url .claimName) }}
  {{- fail "backup.bucket.url or backup.claimName is required: name a bucket as s3://BUCKET/PREFIX, or an existing PersistentVolumeClaim" }}
{{- else if and $b.url .claimName }}
  {{- fail "backup.bucket.url and backup.claimName cannot be combined: choose one destination" }}
{{- else if not $b.url }}
  {{- if or $b.endpoint $b.region $b.sse $b.sseKmsKeyId $b.secretName $b.cloudRole $b.serviceAccountName $b.authority.secretName }}
    {{- fail "the values in backup.bucket need backup.bucket.url instead of backup.claimName" }}
  {{- end }}
{{- else if not .every }}
  {{- fail "backup.every is required with a bucket: set an interval such as 5m, and choose backup.keep to match" }}
{{- else if eq (empty $b.secretName) (not $b.cloudRole) }}
  {{- fail "set either backup.bucket.secretName, a Secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or backup.bucket.cloudRole=true" }}
{{- else if and $b.sseKmsKeyId (not (hasPrefix "aws:kms" ($b.sse | default ""))) }}
  {{- fail "backup.bucket.sseKmsKeyId needs backup.bucket.sse=aws:kms or aws:kms:dsse" }}
{{- end }}
{{- end }}

{{/* Rejects settings and variables that would compete with the chart's own. */}}
{{- define "troupe.checkSettings" -}}
{{- $owned := dict
  "cluster.join" "use replicas"
  "cluster.bootstrap_expect" "use bootstrap"
  "cluster.new_cluster" "use bootstrap"
  "cluster.secret_file" "use clusterSecret"
  "cluster.advertise" "brokers advertise their pods' addresses"
  "data.directory" "use storage"
  "data.require_initialized" "a new pod starts on an empty volume, and bootstrap=false keeps it from creating a cluster"
  "gateway.insecure" "use insecure"
  "gateway.certificate_file" "use tls.secretName"
  "gateway.key_file" "use tls.secretName"
  "gateway.client_authority_file" "use tls.clientAuthority"
  "gateway.names" "use tls.extraNames"
  "maintenance.file" "use maintenance"
  "rest.address" "use rest.enabled"
  "rest.allowed_origins" "use rest.allowedOrigins"
  "kafka.advertise" "use externalListeners"
  "kafka.certificate_files" "use tlsSecretName in externalListeners"
  "kafka.key_files" "use tlsSecretName in externalListeners"
  "kafka.listeners" "use externalListeners"
  "kafka.advertise_listeners" "use externalListeners" }}
{{- range list "gateway" "kafka" "registry" "peer" "gossip" "http" }}
  {{- $_ := set $owned (print . ".address") "the ports are fixed" }}
{{- end }}
{{- range $value, $setting := dict "endpoint" "s3_endpoint" "region" "s3_region" "cloudRole" "s3_cloud_role" "sse" "s3_sse" "sseKmsKeyId" "s3_sse_kms_key_id" }}
  {{- $_ := set $owned (print "tiering." $setting) (print "use tiering." $value) }}
{{- end }}
{{- if .Values.zones.rack }}
  {{- $_ := set $owned "cluster.rack" "set zones.rack=false to choose the rack yourself" }}
{{- end }}
{{- $settings := dict }}
{{- include "troupe.flatten" (dict "into" $settings "prefix" "" "from" .Values.settings) }}
{{- $variables := dict }}
{{- range .Values.extraEnv }}{{ $_ := set $variables .name true }}{{ end }}
{{- range $setting, $instead := $owned }}
  {{- $variable := print "TROUPE_" ($setting | replace "." "_" | upper) }}
  {{- if hasKey $settings $setting }}
    {{- fail (printf "settings cannot set %s, which the chart manages: %s" $setting $instead) }}
  {{- else if hasKey $variables $variable }}
    {{- fail (printf "extraEnv cannot set %s, which the chart manages: %s" $variable $instead) }}
  {{- end }}
{{- end }}
{{- range list "BROKERS" "BOOTSTRAP_EXPECT" "POD_NAME" "POD_INDEX" "POD_IP" "NODE_NAME" "HOST_IP" "TROUPE_CONFIG" }}
  {{- if hasKey $variables . }}
    {{- fail (printf "extraEnv cannot set %s, which the chart manages" .) }}
  {{- end }}
{{- end }}
{{- end }}

{{- define "troupe.checkListeners" -}}
{{- $ports := dict "8081" true "9092" true "9642" true "9643" true "9644" true "9645" true }}
{{- if (.Values.rest).enabled }}{{ $_ := set $ports "8082" true }}{{ end }}
{{- range $name, $l := .Values.externalListeners }}
  {{- $at := print "externalListeners." $name }}
  {{- $port := int $l.port | toString }}
  {{- if has $name (list "brokers" "backup-metrics") }}
    {{- fail (print $at ": the chart has a Service of this name; choose another") }}
  {{- end }}
  {{- if hasKey $ports $port }}
    {{- fail (printf "%s.port: another listener uses %s" $at $port) }}
  {{- end }}
  {{- $_ := set $ports $port true }}
  {{- if contains "$" (regexReplaceAll "\\$\\((POD_NAME|POD_INDEX|NODE_NAME|HOST_IP)\\)" $l.host "") }}
    {{- fail (print $at ".host may use only $(POD_NAME), $(POD_INDEX), $(NODE_NAME) and $(HOST_IP)") }}
  {{- end }}
  {{- if ne $l.type "NodePort" }}
    {{- if or $l.firstNodePort $l.bootstrapNodePort }}
      {{- fail (print $at ": firstNodePort and bootstrapNodePort need type NodePort") }}
    {{- else if not (contains "$(POD_" $l.host) }}
      {{- fail (print $at ".host must differ between brokers: use $(POD_NAME) or $(POD_INDEX) in it") }}
    {{- end }}
  {{- else if $l.advertisedPort }}
    {{- fail (print $at ".advertisedPort needs type LoadBalancer or ClusterIP: with NodePort, each broker advertises its node port") }}
  {{- else if not $l.firstNodePort }}
    {{- fail (print $at ".firstNodePort is required with type NodePort: choose a multiple of 10, such as 30010") }}
  {{- else if gt (int $.Values.replicas) 10 }}
    {{- fail (print $at ": type NodePort supports at most 10 brokers") }}
  {{- else if eq (div ($l.bootstrapNodePort | default 0) 10) (div $l.firstNodePort 10) }}
    {{- fail (print $at ".bootstrapNodePort is among the 10 ports from firstNodePort, which belong to the brokers") }}
  {{- end }}
  {{- if and (ne $l.type "LoadBalancer") (or $l.loadBalancerClass $l.loadBalancerSourceRanges) }}
    {{- fail (print $at ": loadBalancerClass and loadBalancerSourceRanges need type LoadBalancer") }}
  {{- end }}
  {{- if and (eq $l.type "ClusterIP") $l.externalTrafficPolicy }}
    {{- fail (print $at ".externalTrafficPolicy needs type LoadBalancer or NodePort") }}
  {{- end }}
  {{- if and $.Values.insecure (ne $l.type "ClusterIP") (not $l.loadBalancerSourceRanges) }}
    {{- fail (print $at " would accept clients from anywhere without a login: set insecure=false, or use a LoadBalancer with loadBalancerSourceRanges") }}
  {{- end }}
{{- end }}
{{- end }}

{{/*
Rejects an upgrade that could cost partitions their quorum. Takes root and checksum, that of the new pod template.
lookup finds nothing in `helm template`, so nothing is checked there.
*/}}
{{- define "troupe.checkUpgrade" -}}
{{- $values := .root.Values }}
{{- $name := include "troupe.name" .root }}
{{- $set := lookup "apps/v1" "StatefulSet" .root.Release.Namespace $name }}
{{- $have := dig "spec" "replicas" 0 $set | int }}
{{- if not $have }}
  {{- /* The brokers are stopped, or have outlived a StatefulSet that was deleted to change the storage. */}}
  {{- with lookup "v1" "ConfigMap" .root.Release.Namespace (print $name "-brokers") }}
    {{- $have = dig "data" "join" "" . | splitList "," | len }}
  {{- end }}
{{- end }}
{{- $want := int $values.replicas }}
{{- if and (lt $want $have) (ne (int $values.drainedDownTo) $want) }}
  {{- fail (printf "replicas=%d would stop the brokers from %s-%d up: drain and decommission them first, then set drainedDownTo=%d" $want $name $want $want) }}
{{- end }}
{{- if and (not $values.stopped) (gt $want 1) }}
  {{- include "troupe.checkPeerProtocol" (dict "root" .root "pods" $have) }}
{{- end }}
{{- with $set }}
  {{- $claim := (first .spec.volumeClaimTemplates).spec }}
  {{- $resized := ne (include "troupe.bytes" $claim.resources.requests.storage) (include "troupe.bytes" $values.storage.size) }}
  {{- if or $resized (ne ($claim.storageClassName | default "") ($values.storage.className | default "")) }}
    {{- fail (printf "Kubernetes cannot change a StatefulSet's storage: run `kubectl delete statefulset %s --namespace %s --cascade=orphan`, which stops no broker, and upgrade again with no other change; only new claims get the new values" $name .metadata.namespace) }}
  {{- end }}
  {{- /* An update that is stuck, or a cluster in which no broker serves, needs the upgrade to recover. */}}
  {{- $ready := dig "status" "readyReplicas" 0 . | int }}
  {{- $updating := ne (dig "status" "currentRevision" "" .) (dig "status" "updateRevision" "" .) }}
  {{- $restarts := ne (dig "metadata" "annotations" "checksum/pod" "" .) $.checksum }}
  {{- if and $restarts (not $values.stopped) (lt $ready (int .spec.replicas)) (gt $ready 0) (not $updating) (not $values.restartWhileUnready) }}
    {{- fail (printf "only %d of %d brokers are ready, and this upgrade would restart the others: wait for all, or set restartWhileUnready=true and accept that partitions go offline meanwhile" $ready $have) }}
  {{- end }}
{{- end }}
{{- end }}

{{/* Rejects an upgrade that would start brokers beside ones that they cannot connect to. Takes root and the number of pods. */}}
{{- define "troupe.checkPeerProtocol" -}}
{{- $release := .root.Release }}
{{- $name := include "troupe.name" .root }}
{{- $version := include "troupe.peerProtocol" .root }}
{{- range until .pods }}
  {{- with lookup "v1" "Pod" $release.Namespace (printf "%s-%d" $name .) }}
    {{- if ne (dig "metadata" "annotations" "troupe/peer-protocol" "" .) $version }}
      {{- fail (printf "pod %s runs a release that cannot connect to this one, so all brokers must stop first: read UPGRADING.md, repeat this upgrade with `--set stopped=true`, run `%s`, and upgrade again with `--set stopped=false`" .metadata.name (include "troupe.awaitStop" $.root)) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- end }}

{{/* The bytes in a quantity. The API server rewrites quantities, such as 1.5Ti to 1536Gi. */}}
{{- define "troupe.bytes" -}}
{{- $units := dict "m" 1e-3 "" 1 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "P" 1e15 "E" 1e18
  "Ki" 0x1p10 "Mi" 0x1p20 "Gi" 0x1p30 "Ti" 0x1p40 "Pi" 0x1p50 "Ei" 0x1p60 }}
{{- $number := regexFind "^[0-9.]+" . }}
{{- mulf $number (get $units (trimPrefix $number .)) | ceil | int64 }}
{{- end }}
