package config

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"troupe/gateway"
)

// Config is what a broker is started with.
type Config struct {
	Data    Data
	Gateway Gateway
	Kafka   Kafka
	Peer    Peer
	Gossip  Gossip
	Cluster Cluster
	HTTP    HTTP
	Log     Log
	Trace   Trace
	Serve   Serve
}

// Data is where and how a broker keeps its logs.
type Data struct {
	Directory string
	Reserve   int // bytes of the disk that are kept free; 0: partitions.DefaultReserve
	Syncs     int // fsyncs and cold reads that run at once
	// ScrubBytes is how much of old segments is verified in a second, 0 none; ScrubEvery the time between two rounds.
	ScrubBytes int
	ScrubEvery time.Duration
	// CompactionBytes is the I/O of a compaction pass per second while producers are writing.
	CompactionBytes int
	// RequireInitialized refuses an empty directory instead of making it a new broker's.
	RequireInitialized bool
}

// Gateway is how clients reach a broker, and what they can make it hold.
type Gateway struct {
	Address  string // host:port
	Insecure bool   // off loopback, too, clients need neither encrypt nor log in
	// Certificate and Key are files of an operator's own, both or none; Names are for the one that is made otherwise: HOST,...
	Certificate, Key, Names string
	ClientAuthority         string // file; "" for the one that the secret makes alone
	CertificateName         string // cn, dn or san: by what clients' certificates name users
	Limits                  gateway.Limits
}

// validate refuses half a pair.
func (g Gateway) validate() error {
	if (g.Certificate == "") != (g.Key == "") {
		return errors.New("gateway.certificate_file (--certificate) and gateway.key_file (--key) must be set together")
	}
	return nil
}

// Kafka is how clients reach a broker that speak Kafka's protocol. What they can make it hold, Gateway bounds.
type Kafka struct {
	Address   string // host:port; "" for none
	Advertise string // host:port advertised to clients; "" to derive it from Address
	// Listeners and AdvertiseListeners are the same for further listeners: NAME=HOST:PORT,...
	Listeners, AdvertiseListeners string
	Addressing                    string // auto, per-broker or single
	CreateTopics                  bool   // that clients ask for and that are not there
}

// DefaultKafka is where Kafka's clients look for a broker that nobody has told them of.
const DefaultKafka = "127.0.0.1:9092"

// Peer is where other brokers reach a broker.
type Peer struct {
	Address string // host:port; no host: all interfaces
}

// Gossip is where brokers find a broker.
type Gossip struct {
	Address string // host:port; no host: all interfaces
}

// Cluster is how a broker finds the others, and whom it believes.
type Cluster struct {
	Advertise  string // host; "" for the address that reaches the seed
	Join       string // HOST[:PORT],...
	Expect     int    // 0: this broker waits for nobody to make a cluster with
	SecretFile string
	// Certificate, Key and Authority are files of an operator's own certificates, all or none.
	Certificate, Key, Authority string
	Rack                        string
	// CatchUpBytes are read in a second for followers that have fallen behind: actors.Limits has more of it.
	CatchUpBytes int
	// HoldFeatureLevel keeps the way back to the earlier program open.
	HoldFeatureLevel bool
	// New confirms that a cluster that this broker has started is intended.
	New bool
}

// Seeds are the addresses to join.
func (c Cluster) Seeds() []string {
	if c.Join == "" {
		return nil
	}
	return strings.Split(c.Join, ",")
}

// validate refuses settings that contradict each other.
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

// HTTP is where operators and their machines look at a broker.
type HTTP struct {
	Address         string // host:port; "" for none
	PartitionSeries int    // partitions that have metrics of their own
	GroupSeries     int    // pairs of group and topic that have their own lag metrics
	Pprof           bool
	MetricsLogin    bool   // /metrics requires a login
	TrustedProxies  string // IP[/BITS],...
}

// Log is what a broker says of itself.
type Log struct {
	Level  string // debug, info, warn or error
	Format string // auto, text or json
	// SlowRequest is the time from which a client's request is told of; 0: none is.
	SlowRequest time.Duration
}

// Trace is who is told where the time of requests went that belong to a trace.
type Trace struct {
	Endpoint string // URL of a collector, without OTLP's own path; "": nobody
}

// Serve is how a broker runs and ends.
type Serve struct {
	DrainTime time.Duration
}
