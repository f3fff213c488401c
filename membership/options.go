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

// DefaultGossipPort is the port of a seed that names none.
const DefaultGossipPort = 9644

// KeyBytes is the length of a gossip key.
const KeyBytes = 32

// Options describe this broker and say how it finds the others.
type Options struct {
	// Self is what gossip tells the others of this broker: everything but Gossip and the state. The incarnation must be on disk by now. The
	// nonce is new at every start. Cluster is 0 while the data directory belongs to no cluster.
	Self Member

	Bind string // host:port of gossip, UDP and TCP; no host: all interfaces; port 0: the kernel's choice
	// Advertise is the host under which others reach this one. Empty: Bind's host, or, if that means all interfaces, the
	// address from which this machine reaches the first seed.
	Advertise string
	// Keys encrypt gossip. Each has KeyBytes. All are accepted, and the first encrypts. Only gossip on loopback can do without.
	Keys [][]byte

	Seeds []string // HOST[:PORT]; the broker goes on trying those that are not there
	// Expect is --bootstrap-expect, the number of brokers that create a cluster together. One of them creates it as soon as each broker in
	// Seeds is seen, this one included, and no other. 0: this broker never creates one.
	Expect int
	// Adopt makes the id and the epoch of the cluster that this broker has met durable. The others hear of them after it has returned. A
	// broker without Self.Cluster needs it. After an error it is called again with the same values.
	Adopt func(id.Cluster, id.Epoch) error
	// Found creates a cluster and makes its id durable. Only a broker with Expect needs it. It gets the brokers that begin the cluster, this
	// one included. It is called once, and again after each error.
	Found func([]Member) (id.Cluster, error)

	// Problem is called with what gossip meets and refuses, once an hour for each. The log has it, too. Like Adopt and Found it may
	// block, and must not call Leave or Close. It may be nil.
	Problem func(Problem)

	// CheckStart returns an error for a start of another broker that runs on an outdated data directory.
	// Reservation and MissingBroker receive the notices of other brokers. None of the three may block
	// or call the Cluster, and each may be nil.
	CheckStart    func(node id.Node, incarnation, nonce uint64) error
	Reservation   func(Reservation)
	MissingBroker func(MissingBroker)

	Timing Timing
	Log    *slog.Logger // nil: none
}

// Timing says how fast gossip notices and spreads. The zero value suits a local network: the others notice a dead broker in about six
// seconds, and a cluster of two in up to twenty, because nobody can confirm it. Shorter times cost traffic and take a busy broker for a dead one.
type Timing struct {
	Probe        time.Duration // between two probes of a broker
	ProbeTimeout time.Duration // of a direct probe; other brokers then probe on this one's behalf
	Suspicion    int           // a silent broker is dead after this many probes at least
	Gossip       time.Duration // between two packets of news
	Exchange     time.Duration // between two exchanges of the whole state, which make up for lost packets
	Rejoin       time.Duration // at most, between two attempts to join a missing broker
	// Patience is how long gossip may speak of an earlier start of this node at another address before that start counts as alive. It must
	// be longer than the others can take to notice a dead broker.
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

// The times and counts that no Timing changes.
const (
	streamTime   = 5 * time.Second        // limit of an exchange over TCP
	spreadTime   = 2 * time.Second        // limit for a change of tags, or a farewell, to reach others
	farewellTime = 100 * time.Millisecond // for which a broker that leaves still answers probes
	forgetTime   = 24 * time.Hour         // after which a view no longer has a member that is gone
	// reclaimTime is how long memberlist reserves a dead node's name for its old address. A later start may use the name from another
	// address at once, because admission has already checked it.
	reclaimTime = time.Nanosecond
	// mostSuspicion is the factor by which memberlist extends the wait for a silent broker while no other broker confirms the silence.
	mostSuspicion = 3
)

// check refuses what cannot work. Its errors unwrap to ErrOption or ErrNoSecret.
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

// splitSeed reads HOST[:PORT].
func splitSeed(seed string) (host string, port uint16, err error) {
	host, text, err := net.SplitHostPort(seed)
	if err != nil { // no port
		host, text, err = net.SplitHostPort(net.JoinHostPort(seed, strconv.Itoa(DefaultGossipPort)))
	}
	number, bad := strconv.ParseUint(text, 10, 16)
	if strings.Contains(host, ":") && net.ParseIP(host) == nil {
		host = ""
	}
	if err != nil || bad != nil || host == "" || number == 0 {
		return "", 0, fmt.Errorf("invalid value %q for --join: must be HOST or HOST:PORT: %w", seed, ErrOption)
	}
	return host, uint16(number), nil
}

// serfConfig translates the options. It turns off two parts of serf: admission resolves conflicts of names, and nothing reads coordinates.
func (o Options) serfConfig(bind net.IP, port int, advertise net.IP) *serf.Config {
	timing := o.Timing.withDefaults()
	m := memberlist.DefaultLANConfig()
	m.BindAddr, m.BindPort, m.AdvertisePort = bind.String(), port, port
	if advertise != nil {
		m.AdvertiseAddr = advertise.String()
	}
	m.Label = "troupe" // keeps other programs that use serf apart, with or without a key
	m.TCPTimeout = streamTime
	m.ProbeInterval, m.ProbeTimeout = timing.Probe, timing.ProbeTimeout
	m.SuspicionMult = timing.Suspicion
	m.SuspicionMaxTimeoutMult = mostSuspicion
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
	s.BroadcastTimeout, s.LeavePropagateDelay = spreadTime, farewellTime
	s.ReconnectTimeout, s.TombstoneTimeout = forgetTime, forgetTime
	s.ReconnectInterval = timing.Rejoin
	return s
}
