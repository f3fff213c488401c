package config

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"troupe/cmd/troupe/internal/objectstore"
	"troupe/gateway"
)

// Config is a broker's configuration.
type Config struct {
	Data     Data
	Tiering  Tiering
	Gateway  Gateway
	Kafka    Kafka
	Registry Registry
	OIDC     OIDC
	Peer     Peer
	Gossip   Gossip
	Cluster  Cluster
	HTTP     HTTP
	Log      Log
	Trace    Trace
	Serve    Serve

	Maintenance Maintenance
	REST        REST
}

// Data configures where and how a broker stores its logs.
type Data struct {
	Directory string
	Reserve   int // disk space to keep free, in bytes; 0 means partitions.DefaultReserve
	Syncs     int // max concurrent fsyncs and uncached reads
	// ScrubBytes is the rate at which old segments are verified, in bytes per second; 0 disables
	// the scrub, and AutoRate fits a pass into ScrubEvery, the time between the starts of passes.
	ScrubBytes int
	ScrubEvery time.Duration
	// CompactionBytes is the I/O of all compaction passes per second while producers are writing.
	CompactionBytes int
	// RequireInitialized rejects an empty directory instead of initializing it for a new broker.
	RequireInitialized bool
	// AbandonedRetention and AbandonedBytes limit the replicas that are kept after a recovery has
	// abandoned them; 0 means no limit.
	AbandonedRetention time.Duration
	AbandonedBytes     int
	// DisableSyncfs gives every file its own fsync.
	DisableSyncfs bool
	Compactions   int // max concurrent passes over large partitions
}

// Tiering configures the connection to the bucket of tiered storage, which is a cluster setting. What
// it leaves empty comes from the AWS CLI's variables and files.
type Tiering struct {
	Endpoint, Region, Profile string
	CloudRole                 bool
	SSE, SSEKMSKeyID          string
	Uploads                   int // max concurrent uploads of segments
}

// validate rejects two sources of credentials, and invalid encryption.
func (t Tiering) validate() error {
	if t.CloudRole && t.Profile != "" {
		return errors.New("tiering.s3_cloud_role (--s3-cloud-role) and tiering.s3_profile (--s3-profile) cannot be combined")
	}
	if err := (objectstore.Encryption{Algorithm: t.SSE, KMSKeyID: t.SSEKMSKeyID}).Validate(); err != nil {
		return fmt.Errorf("tiering.s3_sse and tiering.s3_sse_kms_key_id: %w", err)
	}
	return nil
}

// Gateway configures the native listener, and the security and resource limits for all clients.
type Gateway struct {
	Address  string // host:port
	Insecure bool   // makes TLS and logins optional on non-loopback addresses too
	// Certificate and Key are the operator's own files; set both or neither. Names lists extra
	// hosts for the certificate that is generated otherwise: HOST,...
	Certificate, Key, Names string
	ClientAuthority         string // CA file; "" to trust only the CA derived from the secret
	CertificateName         string // cn, dn or san: the client certificate field that holds the user name
	Limits                  gateway.Limits
	ConnectionsPerUser      int // see gateway.Server.LimitUserConnections
}

// validate rejects a certificate without a key, and the reverse.
func (g Gateway) validate() error {
	if (g.Certificate == "") != (g.Key == "") {
		return errors.New("gateway.certificate_file (--certificate) and gateway.key_file (--key) must be set together")
	}
	return nil
}

// Kafka configures the listeners for Kafka clients. The limits in Gateway apply to them too.
type Kafka struct {
	Address   string // host:port; "" for none
	Advertise string // host:port advertised to clients; "" to derive it from Address
	// Listeners and AdvertiseListeners are the same for further listeners: NAME=HOST:PORT,...
	Listeners, AdvertiseListeners string
	Addressing                    string // auto, per-broker or single
	CreateTopics                  bool   // create missing topics that clients request
	// Certificates and Keys are the files of named listeners that have their own: NAME=PATH,...
	Certificates, Keys string
}

// DefaultKafka is the address that Kafka clients use by default.
const DefaultKafka = "127.0.0.1:9092"

// Registry configures the listener for the schema registry's REST API.
type Registry struct {
	Address string // host:port; "" for none
	// IsDefault is set if no source gives Address. The broker then listens only if that is harmless.
	IsDefault bool
}

// REST configures the listener for records and queues over HTTP.
type REST struct {
	Address        string // host:port; "" for none
	AllowedOrigins string // comma-separated
}

// OIDC configures the connection to the OpenID provider, which is a cluster setting.
type OIDC struct {
	CAFile  string // empty for the system's CAs
	Console ConsoleLogin
	// KeysURL replaces the provider's jwks_uri, and KeysTokenFile has a bearer token for it.
	KeysURL, KeysTokenFile string
}

// Peer configures the listener for other brokers.
type Peer struct {
	Address string // host:port; no host: all interfaces
}

// Gossip configures the listener through which brokers discover each other.
type Gossip struct {
	Address string // host:port; no host: all interfaces
}

// Cluster configures how a broker finds and authenticates the other brokers.
type Cluster struct {
	Advertise  string // host; "" for the address that reaches the seed
	Join       string // HOST[:PORT],...
	Expect     int    // brokers needed to bootstrap a cluster; 0 to wait for none
	SecretFile string
	// Certificate, Key and Authority are the operator's own peer certificate files; set all or
	// none.
	Certificate, Key, Authority string
	Rack                        string
	// CatchUpBytes throttles reads for lagging followers, in bytes per second; see actors.Limits.
	CatchUpBytes int
	// LeaderDelay is how long after its start the broker avoids leading; see actors.Limits.
	LeaderDelay time.Duration
	// HoldFeatureLevel keeps the feature level from rising, so that a rollback remains possible.
	HoldFeatureLevel bool
	// New confirms that a cluster that this broker has started is intended.
	New bool
	// DisableSleep keeps idle partitions awake; see actors.Limits.
	DisableSleep bool
}

// Seeds returns the addresses to join.
func (c Cluster) Seeds() []string {
	if c.Join == "" {
		return nil
	}
	return strings.Split(c.Join, ",")
}

// validate rejects settings that contradict each other.
func (c Cluster) validate() error {
	if n := len(c.Seeds()); c.Expect != 0 && c.Expect != n {
		return fmt.Errorf("cluster.bootstrap_expect (--bootstrap-expect) is %d, so cluster.join (--join) must list "+
			"exactly %d addresses, including this broker's; got %d", c.Expect, c.Expect, n)
	}
	given := 0
	for _, file := range []string{c.Certificate, c.Key, c.Authority} {
		if file != "" {
			given++
		}
	}
	if given != 0 && given != 3 {
		return errors.New("cluster.certificate_file, cluster.key_file and cluster.authority_file must be set together")
	}
	return nil
}

// HTTP configures the server for the console, metrics and health checks.
type HTTP struct {
	Address         string // host:port; "" for none
	PartitionSeries int    // partitions that have metrics of their own
	GroupSeries     int    // pairs of group and topic that have their own lag metrics
	Pprof           bool
	MetricsLogin    string // auto, true or false: whether /metrics requires a login
	TrustedProxies  string // IP[/BITS],...
}

// Log configures the broker's log output.
type Log struct {
	Level  string // debug, info, warn or error
	Format string // auto, text or json
	// SlowRequest is the latency above which a request is logged; 0 disables this.
	SlowRequest time.Duration
}

// Trace configures the export of spans for traced requests.
type Trace struct {
	Endpoint string // the collector's URL without the OTLP path; "" disables tracing
}

// Serve configures the broker's size and shutdown.
type Serve struct {
	DrainTime time.Duration
	// SizingMemory caps the memory from which defaults are derived, in bytes; 0 means no cap.
	SizingMemory int
}

// Maintenance configures a start during planned work.
type Maintenance struct {
	File string // the broker does not start while this file exists
}
