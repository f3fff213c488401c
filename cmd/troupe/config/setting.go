package config

import (
	"cmp"
	"strings"
	"sync"
	"time"
)

// Setting describes one configurable value of a broker.
type Setting struct {
	Name         string // section.key, as the file nests it
	Flag         string // the flag of `troupe serve`; "" if only --set can set it
	Kind         Kind
	Description  string
	defaultValue string // "" if another package defines the default; see Config.applyDefaults
	field        func(*Config) any
}

// grows ends the description of a setting whose default Effective.SizeFor replaces.
const grows = "; the default grows with the machine"

// table lists every setting in display order. A new setting needs a row here and a field in Config.
var table = []Setting{
	{"data.directory", "data", Path, "data directory; created if it does not exist", "./troupe-data",
		func(c *Config) any { return &c.Data.Directory }},
	{"data.require_initialized", "require-initialized", Switch,
		"refuse to start on an empty or missing data directory; run 'troupe init' before the first start",
		"false", func(c *Config) any { return &c.Data.RequireInitialized }},
	{"data.reserve_bytes", "", Reserve,
		"disk reserve: free space below which writes and new topics are rejected; " +
			"auto means 5% of the disk, up to 1 GiB",
		"auto", func(c *Config) any { return &c.Data.Reserve }},
	{"data.syncs", "", Count,
		"max concurrent disk operations (fsyncs and uncached reads); the broker may combine many fsyncs into one " +
			"syncfs call; unless this is set, reads grow with the machine", "8",
		func(c *Config) any { return &c.Data.Syncs }},
	{"data.disable_syncfs", "", Switch,
		"never combine fsyncs into a syncfs call, which also waits for other programs' writes to the file system",
		"false", func(c *Config) any { return &c.Data.DisableSyncfs }},
	{"data.scrub_bytes", "", Rate,
		"read rate, in bytes per second, of the scrub (a background check of old segments for corruption); auto " +
			"fits a pass into data.scrub_every, at 4MiB or more; set to off to disable",
		"auto", func(c *Config) any { return &c.Data.ScrubBytes }},
	{"data.scrub_every", "", Duration, "how often the scrub starts a new pass over all old segments", "1d",
		func(c *Config) any { return &c.Data.ScrubEvery }},
	{"data.compaction_bytes", "", Bytes,
		"throttle, in bytes per second, for compaction disk I/O while producers are writing; the broker raises the " +
			"throttle to at least 8 times the produce throughput",
		"64MiB", func(c *Config) any { return &c.Data.CompactionBytes }},
	{"data.compactions", "", Count,
		"max concurrent compaction passes over partitions above 64 MiB" + grows,
		"1", func(c *Config) any { return &c.Data.Compactions }},
	{"data.abandoned_retention", "", Threshold,
		"how long a replica that a recovery has abandoned is kept in aside/; off keeps it until the disk is " +
			"nearly full",
		"off", func(c *Config) any { return &c.Data.AbandonedRetention }},
	{"data.abandoned_bytes", "", Reserve, "max total size of abandoned replicas; auto means as much as fits",
		"auto", func(c *Config) any { return &c.Data.AbandonedBytes }},

	{"tiering.s3_endpoint", "s3-endpoint", OptionalURL,
		"URL of the server that has the bucket in the cluster setting remote.storage.url; if empty, AWS_ENDPOINT_URL " +
			"or Amazon S3 is used",
		"", func(c *Config) any { return &c.Tiering.Endpoint }},
	{"tiering.s3_region", "s3-region", Name, "region of the bucket; if empty, AWS_REGION or us-east-1 is used", "",
		func(c *Config) any { return &c.Tiering.Region }},
	{"tiering.s3_profile", "s3-profile", Name,
		"profile in ~/.aws to use instead of AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY",
		"", func(c *Config) any { return &c.Tiering.Profile }},
	{"tiering.s3_cloud_role", "s3-cloud-role", Switch,
		"get the bucket's credentials from the role of this instance or pod, or from a web identity token",
		"false", func(c *Config) any { return &c.Tiering.CloudRole }},
	{"tiering.s3_sse", "s3-sse", Name,
		"server-side encryption for uploads: AES256, aws:kms or aws:kms:dsse; if empty, the bucket's default is used",
		"", func(c *Config) any { return &c.Tiering.SSE }},
	{"tiering.s3_sse_kms_key_id", "s3-sse-kms-key-id", Name,
		"ID, ARN or alias of the key for aws:kms; if empty, the store chooses the key",
		"", func(c *Config) any { return &c.Tiering.SSEKMSKeyID }},
	{"tiering.uploads", "", Count, "max concurrent uploads, each of which holds up to 64 MiB in memory" + grows,
		"2", func(c *Config) any { return &c.Tiering.Uploads }},

	{"gateway.address", "gateway", Address,
		"listen address for the native protocol (troupe commands and the Go client); port 0 picks a free port",
		"127.0.0.1:9642", func(c *Config) any { return &c.Gateway.Address }},
	{"gateway.insecure", "insecure", Switch,
		"make TLS and authentication optional on every listener",
		"false", func(c *Config) any { return &c.Gateway.Insecure }},
	{"gateway.certificate_file", "certificate", OptionalPath,
		"TLS certificate (PEM) for client listeners; replaces the certificate derived from the cluster secret; " +
			"reloaded on change",
		"", func(c *Config) any { return &c.Gateway.Certificate }},
	{"gateway.key_file", "key", OptionalPath, "private key (PEM) for --certificate", "",
		func(c *Config) any { return &c.Gateway.Key }},
	{"gateway.names", "names", Hosts,
		"extra host names or IP addresses of this broker; they are added to its generated TLS certificate and " +
			"allowed in console URLs",
		"", func(c *Config) any { return &c.Gateway.Names }},
	{"gateway.client_authority_file", "client-authority", OptionalPath,
		"CA certificates (PEM) that verify mTLS clients; must differ from the CA that signs the brokers' peer certificates",
		"", func(c *Config) any { return &c.Gateway.ClientAuthority }},
	{"gateway.client_certificate_name", "", CertificateName,
		"client certificate field used as the user name: cn (common name), dn (full subject) or san (subject " +
			"alternative name)",
		"cn", func(c *Config) any { return &c.Gateway.CertificateName }},

	// The Hello response reports these limits under the same names, with times in milliseconds.
	{"gateway.frame_bytes", "", Bytes, "max size of a request or response frame after the handshake", "",
		func(c *Config) any { return &c.Gateway.Limits.FrameBytes }},
	{"gateway.batch_bytes", "", Bytes,
		"max record batch size, regardless of topic settings; the default is reduced automatically if the other size " +
			"limits require it",
		"", func(c *Config) any { return &c.Gateway.Limits.BatchBytes }},
	{"gateway.batch_records", "", Count, "max records per batch", "",
		func(c *Config) any { return &c.Gateway.Limits.BatchRecords }},
	{"gateway.batch_headers", "", Count, "max record headers per batch", "",
		func(c *Config) any { return &c.Gateway.Limits.BatchHeaders }},
	{"gateway.record_headers", "", Count, "max headers per record", "",
		func(c *Config) any { return &c.Gateway.Limits.RecordHeaders }},
	{"gateway.decompressed_bytes", "", Bytes, "max size of a batch after decompression", "",
		func(c *Config) any { return &c.Gateway.Limits.DecompressedBytes }},
	{"gateway.decompressions", "", Count,
		"max batches that the broker decompresses at a time; also limits how many it recompresses at a time" + grows,
		"", func(c *Config) any { return &c.Gateway.Limits.Decompressions }},
	{"gateway.inflight_requests", "", Count, "max in-flight requests per connection", "",
		func(c *Config) any { return &c.Gateway.Limits.InflightRequests }},
	{"gateway.inflight_bytes", "", Bytes, "max memory for in-flight requests and their responses, per connection", "",
		func(c *Config) any { return &c.Gateway.Limits.InflightBytes }},
	{"gateway.inflight_bytes_in_all", "", Bytes,
		"max memory for in-flight requests and their responses, across all connections" + grows,
		"", func(c *Config) any { return &c.Gateway.Limits.InflightBytesInAll }},
	{"gateway.fetch_bytes", "", Bytes, "max size of the record batches in one fetch response", "",
		func(c *Config) any { return &c.Gateway.Limits.FetchBytes }},
	{"gateway.wait_time", "", Millis, "max time a fetch waits for records", "",
		func(c *Config) any { return &c.Gateway.Limits.WaitMillis }},
	{"gateway.parked_fetches", "", Count, "max fetches waiting for records, per connection", "",
		func(c *Config) any { return &c.Gateway.Limits.ParkedFetches }},
	{"gateway.parked_fetches_in_all", "", Count, "max fetches waiting for records, across all connections" + grows,
		"", func(c *Config) any { return &c.Gateway.Limits.ParkedFetchesInAll }},
	{"gateway.throttle_time", "", Millis, "backoff time sent to a throttled client", "",
		func(c *Config) any { return &c.Gateway.Limits.ThrottleMillis }},
	{"gateway.topics", "", Count, "max topics in the cluster, excluding internal topics", "",
		func(c *Config) any { return &c.Gateway.Limits.Topics }},
	{"gateway.topic_partitions", "", Count, "max partitions per topic", "",
		func(c *Config) any { return &c.Gateway.Limits.TopicPartitions }},
	{"gateway.cluster_partitions", "", Count, "max partitions in the cluster", "",
		func(c *Config) any { return &c.Gateway.Limits.Partitions }},
	{"gateway.connections", "", Count, "max open client connections" + grows, "",
		func(c *Config) any { return &c.Gateway.Limits.Connections }},
	{"gateway.connections_per_address", "", Count, "max open client connections per IP address", "",
		func(c *Config) any { return &c.Gateway.Limits.ConnectionsPerAddress }},
	{"gateway.connections_per_user", "", OptionalCount, "max open client connections per user; 0 means 90 % of " +
		"gateway.connections if the cluster has several users, and otherwise no limit", "",
		func(c *Config) any { return &c.Gateway.ConnectionsPerUser }},
	{"gateway.handshake_time", "", Duration, "timeout for a new connection to complete the handshake", "",
		func(c *Config) any { return &c.Gateway.Limits.HandshakeTime }},
	{"gateway.idle_time", "", Duration, "time after which an idle client connection is closed", "",
		func(c *Config) any { return &c.Gateway.Limits.IdleTime }},
	{"gateway.frame_time", "", Duration, "timeout for receiving a request frame, from its first byte to its last", "",
		func(c *Config) any { return &c.Gateway.Limits.FrameTime }},
	{"gateway.write_time", "", Duration, "timeout for a client that reads nothing of a pending response", "",
		func(c *Config) any { return &c.Gateway.Limits.WriteTime }},
	{"gateway.linger_time", "", Duration,
		"before closing a connection, how long the broker waits for the client to read the last responses",
		"", func(c *Config) any { return &c.Gateway.Limits.LingerTime }},

	{"kafka.address", "kafka", OptionalAddress,
		"listen address for Kafka clients; empty disables the listener",
		DefaultKafka, func(c *Config) any { return &c.Kafka.Address }},
	{"kafka.advertise", "kafka-advertise", OptionalAddress,
		"address advertised to Kafka clients; defaults to the --kafka address (if its host is a wildcard, the " +
			"--advertise host is used)",
		"", func(c *Config) any { return &c.Kafka.Advertise }},
	{"kafka.listeners", "kafka-listeners", Listeners,
		"additional named Kafka listeners, for clients on other networks; use the same names on every broker",
		"", func(c *Config) any { return &c.Kafka.Listeners }},
	{"kafka.advertise_listeners", "kafka-advertise-listeners", Listeners,
		"advertised addresses of the listeners in --kafka-listeners; each defaults to its listen address (if its " +
			"host is a wildcard, the --advertise host is used)",
		"", func(c *Config) any { return &c.Kafka.AdvertiseListeners }},
	{"kafka.certificate_files", "", listenerPaths,
		"TLS certificates (PEM) of those listeners in --kafka-listeners that have their own; reloaded on change",
		"", func(c *Config) any { return &c.Kafka.Certificates }},
	{"kafka.key_files", "", listenerPaths, "private keys (PEM) for kafka.certificate_files",
		"", func(c *Config) any { return &c.Kafka.Keys }},
	{"kafka.addressing", "kafka-addressing", Addressing,
		"how Kafka clients see the cluster: per-broker (every broker is advertised), single (the cluster appears as " +
			"one broker) or auto (per-broker, but an upgraded cluster keeps its current mode)",
		"auto", func(c *Config) any { return &c.Kafka.Addressing }},
	{"kafka.create_topics", "", Switch,
		"automatically create missing topics that Kafka clients produce or subscribe to",
		"true", func(c *Config) any { return &c.Kafka.CreateTopics }},

	{"registry.address", "registry", OptionalAddress,
		"listen address for the schema registry's REST API; empty disables the listener; a cluster created below " +
			"feature level 12 listens only if this is set",
		"127.0.0.1:8081", func(c *Config) any { return &c.Registry.Address }},

	{"rest.address", "rest", OptionalAddress,
		"listen address for producing, reading and working queues over HTTP, by convention with port 8082; empty " +
			"disables the listener",
		"", func(c *Config) any { return &c.REST.Address }},
	{"rest.allowed_origins", "", origins,
		"origins of the web pages that may use the REST listener, such as https://app.example.com; * allows all",
		"", func(c *Config) any { return &c.REST.AllowedOrigins }},

	{"oidc.ca_file", "", OptionalPath,
		"CA certificates (PEM) that verify the OpenID provider in the cluster setting oidc.issuer; if empty, the " +
			"system's CAs are used",
		"", func(c *Config) any { return &c.OIDC.CAFile }},
	{"oidc.keys_url", "", OptionalURL,
		"URL of the OpenID provider's signing keys (a JWK set); if empty, it is discovered from oidc.issuer",
		"", func(c *Config) any { return &c.OIDC.KeysURL }},
	{"oidc.keys_token_file", "", OptionalPath, "file with a bearer token for oidc.keys_url; read for each fetch",
		"", func(c *Config) any { return &c.OIDC.KeysTokenFile }},
	{"oidc.console_client_id", "", Name,
		"the console's client ID at the OpenID provider; if set, browsers can log in through the provider",
		"", func(c *Config) any { return &c.OIDC.Console.ClientID }},
	{"oidc.console_client_secret_file", "", OptionalPath,
		"file with the console's client secret; read for each login; empty for a public client",
		"", func(c *Config) any { return &c.OIDC.Console.ClientSecretFile }},
	{"oidc.console_scopes", "", Name, "comma-separated scopes that the console requests in addition to openid",
		"profile,email", func(c *Config) any { return &c.OIDC.Console.Scopes }},
	{"oidc.console_url", "", OptionalURL,
		"URL at which browsers reach the console, for the redirect from the OpenID provider; if empty, it is derived " +
			"from each request",
		"", func(c *Config) any { return &c.OIDC.Console.URL }},

	{"peer.address", "peer", OptionalAddress,
		"listen address for peer connections from other brokers; with a cluster secret, the default is all interfaces",
		"", func(c *Config) any { return &c.Peer.Address }},
	{"gossip.address", "gossip", OptionalAddress,
		"listen address for gossip (TCP and UDP); with a cluster secret, the default is all interfaces",
		"", func(c *Config) any { return &c.Gossip.Address }},
	{"cluster.advertise", "advertise", Host,
		"host name or IP address at which other brokers and clients reach this broker; detected automatically if empty",
		"", func(c *Config) any { return &c.Cluster.Advertise }},
	{"cluster.join", "join", Seeds,
		"gossip addresses of brokers in the cluster to join; if empty, a new broker starts a single-broker cluster",
		"", func(c *Config) any { return &c.Cluster.Join }},
	{"cluster.bootstrap_expect", "bootstrap-expect", OptionalCount,
		"create a new cluster once this many brokers are up; --join must list exactly those brokers",
		"", func(c *Config) any { return &c.Cluster.Expect }},
	{"cluster.new_cluster", "new-cluster", Switch,
		"allow this broker to start a new cluster even if its address belonged to a broker of another cluster; " +
			"only needed at the first start",
		"false", func(c *Config) any { return &c.Cluster.New }},
	{"cluster.secret_file", "secret-file", OptionalPath,
		"cluster secret file, one secret per line; the broker authenticates with the first secret and accepts any " +
			"secret in the file; reloaded on change",
		"", func(c *Config) any { return &c.Cluster.SecretFile }},
	{"cluster.certificate_file", "", OptionalPath,
		"TLS certificate (PEM) for peer connections; replaces the certificate derived from the cluster secret",
		"", func(c *Config) any { return &c.Cluster.Certificate }},
	{"cluster.key_file", "", OptionalPath, "private key (PEM) for cluster.certificate_file", "",
		func(c *Config) any { return &c.Cluster.Key }},
	{"cluster.authority_file", "", OptionalPath,
		"CA certificates (PEM) that verify other brokers; these CAs must sign only broker certificates",
		"", func(c *Config) any { return &c.Cluster.Authority }},
	{"cluster.catch_up_bytes", "", Reserve,
		"throttle, in bytes per second, for follower catch-up while producers are writing; the broker raises the " +
			"throttle to at least 4 times the produce throughput; with auto, the receiver's disk sets the pace",
		"auto", func(c *Config) any { return &c.Cluster.CatchUpBytes }},
	{"cluster.hold_feature_level", "", Switch,
		"keep the cluster's feature level from rising, so that brokers can be rolled back to the older version",
		"false", func(c *Config) any { return &c.Cluster.HoldFeatureLevel }},
	{"cluster.disable_sleep", "", Switch,
		"keep idle partitions with a replica on this broker exchanging heartbeats, which costs traffic and CPU time for each",
		"false", func(c *Config) any { return &c.Cluster.DisableSleep }},
	{"cluster.rack", "rack", Name, "rack or availability zone; a partition's replicas are spread across racks", "",
		func(c *Config) any { return &c.Cluster.Rack }},

	{"http.address", "http", OptionalAddress,
		"listen address for the console, /metrics, /healthz and /readyz; empty disables HTTP",
		"127.0.0.1:9645", func(c *Config) any { return &c.HTTP.Address }},
	{"http.metrics_login", "", autoSwitch,
		"whether /metrics requires a login, as a user with the describe permission on the cluster; auto requires " +
			"it whenever a client listener does",
		"auto", func(c *Config) any { return &c.HTTP.MetricsLogin }},
	{"http.partition_series", "", Count, "max partitions for which per-partition metrics are exported", "1000",
		func(c *Config) any { return &c.HTTP.PartitionSeries }},
	{"http.group_series", "", Count,
		"max (consumer group, topic) pairs that get their own metrics; the same limit applies to (queue, topic) pairs",
		"1000",
		func(c *Config) any { return &c.HTTP.GroupSeries }},
	{"http.pprof", "pprof", Switch, "serve Go profiles at /debug/pprof/; requires a loopback --http address", "false",
		func(c *Config) any { return &c.HTTP.Pprof }},
	{"http.trusted_proxies", "", Networks,
		"IP addresses or networks of trusted reverse proxies; the console uses their X-Forwarded-For and " +
			"X-Forwarded-Proto headers",
		"", func(c *Config) any { return &c.HTTP.TrustedProxies }},

	{"log.level", "log-level", Level, "minimum log level", "info",
		func(c *Config) any { return &c.Log.Level }},
	{"log.format", "log-format", Format, "log format; auto selects text on a terminal and json otherwise", "auto",
		func(c *Config) any { return &c.Log.Format }},
	{"log.slow_request", "", Threshold, "requests that take longer than this are logged with a latency breakdown; " +
		"off disables this logging",
		"1s", func(c *Config) any { return &c.Log.SlowRequest }},

	{"trace.endpoint", "", OptionalURL,
		"OpenTelemetry collector URL (OTLP/HTTP); spans are exported for requests that carry a trace context; empty " +
			"disables tracing",
		"", func(c *Config) any { return &c.Trace.Endpoint }},

	{"serve.drain_time", "drain-time", Duration,
		"timeout for each of the two steps of a graceful shutdown: finishing client requests, then closing partitions (per 4,000 replicas)",
		"10s", func(c *Config) any { return &c.Serve.DrainTime }},
	{"serve.sizing_memory", "", Reserve,
		"derive default budgets, caches and worker counts from at most this much memory; auto means all that the " +
			"process may use",
		"auto", func(c *Config) any { return &c.Serve.SizingMemory }},

	{"maintenance.leader_delay", "", Threshold,
		"how long after its start the broker leads only what no other can; if a restart changes its IP address, " +
			"set this above the time for which clients cache DNS records",
		"off", func(c *Config) any { return &c.Cluster.LeaderDelay }},
	{"maintenance.file", "", OptionalPath,
		"while this file exists, a starting broker waits and only answers probes, so that offline commands can run " +
			"in its container",
		"", func(c *Config) any { return &c.Maintenance.File }},
}

// Settings lists every setting.
func Settings() []Setting { return append([]Setting(nil), table...) }

// Environment returns the setting's environment variable, TROUPE_SECTION_KEY.
func (s Setting) Environment() string {
	return environmentPrefix + strings.ToUpper(strings.ReplaceAll(s.Name, ".", "_"))
}

// loadDefaults loads only once, because every command asks for the default of each flag.
var loadDefaults = sync.OnceValues(func() (*Effective, error) { return Load(Sources{}) })

// Default returns the setting's default value, formatted as input.
func (s Setting) Default() string {
	e, err := loadDefaults()
	if err != nil {
		panic("config: invalid default value: " + err.Error())
	}
	return s.text(&e.Config)
}

// set parses text into the setting's field.
func (s Setting) set(c *Config, text string) error {
	switch field := s.field(c).(type) {
	case *string:
		return s.Kind.readText(text, field)
	case *bool:
		return readSwitch(text, field)
	case *time.Duration:
		return s.Kind.readTime(text, field)
	case *int:
		return s.Kind.readNumber(text, field)
	}
	panic("config: cannot parse setting " + s.Name + ": its field has an unsupported type")
}

// text formats the setting's field so that set can parse it.
func (s Setting) text(c *Config) string {
	switch field := s.field(c).(type) {
	case *string:
		return *field
	case *bool:
		return switchText(*field)
	case *time.Duration:
		return s.Kind.timeText(*field)
	case *int:
		return s.Kind.numberText(*field)
	}
	panic("config: cannot format setting " + s.Name + ": its field has an unsupported type")
}

// applyDefaults fills in the defaults that other packages define or that depend on other settings.
func (c *Config) applyDefaults() {
	c.Gateway.Limits = c.Gateway.Limits.WithDefaults()
	host := "127.0.0.1"
	if c.Cluster.SecretFile != "" {
		host = "" // the secret authenticates peers
	}
	c.Peer.Address = cmp.Or(c.Peer.Address, host+":9643")
	c.Gossip.Address = cmp.Or(c.Gossip.Address, host+":9644")
}
