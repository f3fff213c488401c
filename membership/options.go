package membership

import (
	"cmp"
	"fmt"
	"log/slog"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/hashicorp/serf/serf"

	"troupe/partitions/id"
)

// DefaultGossipPort is used for a seed without a port.
const DefaultGossipPort = 9644

// KeyBytes is the length of a gossip key.
const KeyBytes = 32

// Options describe this broker and how it finds the others.
type Options struct {
	// Self is what gossip announces about this broker, except for Gossip and the state. The
	// incarnation must already be durable. The nonce must be new at every start. Cluster is 0 while
	// the data directory belongs to no cluster.
	Self Member

	Bind string // host:port of gossip, UDP and TCP; no host: all interfaces; port 0: the kernel's choice
	// Advertise is the host at which other brokers reach this one. The default is Bind's host or,
	// if that means all interfaces, the address from which this machine reaches the first seed.
	Advertise string
	// Keys encrypt gossip. Each has KeyBytes bytes. All are accepted, and the first encrypts. They
	// are optional only on loopback.
	Keys [][]byte

	Seeds []string // HOST[:PORT]; unreachable ones are retried
	// Expect is --bootstrap-expect, the number of brokers that create a cluster together. One of
	// them creates it as soon as it sees exactly the brokers in Seeds, which must include itself.
	// If Expect is 0, this broker never creates a cluster.
	Expect int
	// Adopt durably stores the id and the epoch of the cluster that this broker has met. They are
	// gossiped only after it has returned. It is required if Self.Cluster is 0. After an error it
	// is retried with the same values.
	Adopt func(id.Cluster, id.Epoch) error
	// Found creates a cluster and makes its id durable. It is required only with Expect. It
	// receives the founding brokers, including this one. It is called once, and retried after an
	// error.
	Found func([]Member) (id.Cluster, error)

	// Problem is called for each problem that gossip encounters, at most once an hour for each.
	// Problems are also logged. Like Adopt and Found it may block, and must not call Leave or
	// Close. It may be nil.
	Problem func(Problem)

	// CheckStart returns an error for a start of another broker that runs on an outdated data directory.
	// Reservation and MissingBroker receive the notices of other brokers. None of the three may block
	// or call the Cluster, and each may be nil.
	CheckStart    func(node id.Node, incarnation, nonce uint64) error
	Reservation   func(Reservation)
	MissingBroker func(MissingBroker)
	// Outdated is called, under the same rules, for a broker that has called AnnounceOutdated.
	Outdated func(id.Node)

	Timing Timing
	Log    *slog.Logger // nil: none

	// Tests inject faults of DNS and of the network through these.
	lookup lookupFunc
	wrap   func(*transport) memberlist.Transport
}

func (o Options) resolver() lookupFunc {
	if o.lookup != nil {
		return o.lookup
	}
	return net.DefaultResolver.LookupNetIP
}

// Timing sets how fast gossip detects failures and spreads news. The zero value suits a local
// network. A dead broker is then detected in about six seconds, or in up to twenty in a cluster of
// two, where no third broker can confirm it. Shorter times cost traffic, and may mistake a busy
// broker for a dead one.
type Timing struct {
	Probe        time.Duration // between two probes of a broker
	ProbeTimeout time.Duration // of a direct probe; other brokers then probe on this one's behalf
	Suspicion    int           // min number of probe intervals before a silent broker is declared dead
	Gossip       time.Duration // between two packets of news
	Exchange     time.Duration // between two exchanges of the full state, which make up for lost packets
	Rejoin       time.Duration // max time between two attempts to join a missing broker
	// Patience is how long gossip may report an earlier start of this node at another address
	// before that start counts as alive. It must be longer than the others can take to detect a
	// dead broker.
	Patience time.Duration
}

func (p Timing) withDefaults() Timing {
	return Timing{
		Probe:        cmp.Or(p.Probe, time.Second),
		ProbeTimeout: cmp.Or(p.ProbeTimeout, 500*time.Millisecond),
		Suspicion:    cmp.Or(p.Suspicion, 4),
		Gossip:       cmp.Or(p.Gossip, 100*time.Millisecond),
		Exchange:     cmp.Or(p.Exchange, 3*time.Second),
		Rejoin:       cmp.Or(p.Rejoin, 10*time.Second),
		Patience:     cmp.Or(p.Patience, time.Minute),
	}
}

// Settings that Timing does not change.
const (
	streamTimeout    = 5 * time.Second        // for an exchange over TCP
	broadcastTimeout = 2 * time.Second        // for a tag change or a leave message to reach others
	leaveDelay       = 100 * time.Millisecond // how long a leaving broker still responds to probes
	tombstoneTimeout = 24 * time.Hour         // how long a failed or departed member stays in views
	// reclaimTime is how long memberlist reserves a dead node's name for its old address. A later start may use the name from another
	// address at once, because admission has already checked it.
	reclaimTime = time.Nanosecond
	// suspicionMaxMult is the factor by which memberlist extends the wait for a silent broker while no other broker confirms the silence.
	suspicionMaxMult = 3
)

// check validates the options. Its errors unwrap to ErrOption or ErrNoSecret.
func (o Options) check() error {
	switch {
	case o.Self.Node == 0 || o.Self.Incarnation == 0:
		return fmt.Errorf("invalid broker id %v or incarnation %d: neither may be 0: %w",
			o.Self.Node, o.Self.Incarnation, ErrOption)
	case o.Self.Cluster == 0 && o.Adopt == nil:
		return fmt.Errorf("either a cluster id or Options.Adopt must be set: %w", ErrOption)
	case o.Expect != 0 && o.Self.Cluster == 0 && (o.Expect != len(o.Seeds) || o.Found == nil):
		return fmt.Errorf("--bootstrap-expect %d requires exactly that many addresses in --join, including this "+
			"broker's, but --join lists %d: %w",
			o.Expect, len(o.Seeds), ErrOption)
	}
	for _, key := range o.Keys {
		if len(key) != KeyBytes {
			return fmt.Errorf("a gossip key has %d bytes: must be %d: %w", len(key), KeyBytes, ErrOption)
		}
	}
	for _, seed := range o.Seeds {
		if _, _, err := splitSeed(seed); err != nil {
			return err
		}
	}
	return nil
}

// splitSeed parses HOST[:PORT].
func splitSeed(seed string) (host string, port uint16, err error) {
	host, text, err := net.SplitHostPort(seed)
	if err != nil { // no port
		host, text, err = net.SplitHostPort(net.JoinHostPort(seed, strconv.Itoa(DefaultGossipPort)))
	}
	number, portErr := strconv.ParseUint(text, 10, 16)
	if strings.Contains(host, ":") && net.ParseIP(host) == nil {
		host = ""
	}
	if err != nil || portErr != nil || host == "" || number == 0 {
		return "", 0, fmt.Errorf("invalid value %q for --join: must be HOST or HOST:PORT: %w", seed, ErrOption)
	}
	return host, uint16(number), nil
}

// serfConfig converts the options. It disables serf's name conflict resolution, which admission
// replaces, and its network coordinates, which are unused.
func (o Options) serfConfig(bind net.IP, port int, advertise net.IP) *serf.Config {
	timing := o.Timing.withDefaults()
	m := memberlist.DefaultLANConfig()
	m.BindAddr, m.BindPort, m.AdvertisePort = bind.String(), port, port
	if advertise != nil {
		m.AdvertiseAddr = advertise.String()
	}
	m.Label = "troupe" // keeps other programs that use serf apart, with or without a key
	m.TCPTimeout = streamTimeout
	m.ProbeInterval, m.ProbeTimeout = timing.Probe, timing.ProbeTimeout
	m.SuspicionMult = timing.Suspicion
	m.SuspicionMaxTimeoutMult = suspicionMaxMult
	m.GossipInterval, m.PushPullInterval = timing.Gossip, timing.Exchange
	m.DeadNodeReclaimTime = reclaimTime
	m.EnableCompression = false
	m.LogOutput = nil

	s := serf.DefaultConfig()
	s.Init()
	s.NodeName = nodeName(o.Self.Node)
	s.MemberlistConfig = m
	s.EnableNameConflictResolution = false
	s.DisableCoordinates = true
	s.BroadcastTimeout, s.LeavePropagateDelay = broadcastTimeout, leaveDelay
	s.ReconnectTimeout, s.TombstoneTimeout = tombstoneTimeout, tombstoneTimeout
	s.ReconnectInterval = timing.Rejoin
	return s
}
