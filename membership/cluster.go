package membership

import (
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/hashicorp/serf/serf"

	"troupe/partitions/id"
)

// Cluster runs this broker's gossip, and is the Feed of the resulting Views. It is safe for
// concurrent use.
//
// Serf's events can be late, duplicated or lost, so they only trigger a new read of serf's whole
// state. Three goroutines do the work:
//   - watch reads that state, publishes a View and calls the callbacks in Options.
//   - rejoin joins missing brokers, which can take seconds.
//   - spread gossips changes to this broker's tags.
type Cluster struct {
	options Options
	log     *slog.Logger
	keys    *memberlist.Keyring // nil without encryption
	serf    *serf.Serf
	started time.Time
	pings   pingCounter
	seeds   *seedResolver
	streams noticeStreams

	view  atomic.Pointer[View] // members of this cluster, as published
	known atomic.Pointer[View] // all members that serf has, of any cluster; used by admission

	dirty    chan struct{} // buffers one signal: serf's state must be read again
	changed  chan struct{} // buffers one signal: self has changed
	rekeyed  chan struct{} // buffers one signal: the keys have changed, so joins that were rejected may now succeed
	joined   chan struct{} // closed once the cluster's id is durable
	closing  chan struct{}
	flapping flapping       // only watch uses it
	watched  sync.WaitGroup // waits for watch; rejoin may block on an unresponsive address, and ends by itself
	closed   sync.Once

	subscribersMu sync.Mutex // held while subscribers are called
	notify        map[int]func(*View)
	next          int

	mu               sync.Mutex
	self             Member     // as gossiped to other brokers
	adopted          id.Cluster // the adopted cluster; copied to self.Cluster once it is durable
	adoptedEpoch     id.Epoch   // likewise
	bootstrapping    bool       // Found is running, so no other cluster may be adopted
	triedSeeds       bool       // every seed has been tried at least once
	waiting          string
	problems         []Problem
	reported         map[string]time.Time
	strangers        map[string]bool // hosts that problems may name by address: see hostLabel
	moved            map[id.Node]*movedBroker
	lastRejectedDial time.Time // when noteIfReachable last dialed
	lastEarlierDial  time.Time // when noteUnlessEnded last dialed
	own              ownStarts
}

// Limits on memory. Excess problems are dropped, and recorded when they recur. A persistent problem
// is reported once per reportInterval.
const (
	maxProblems    = 64
	maxReported    = 1024
	maxStrangers   = 64
	reportInterval = time.Hour
)

// Open starts gossip and begins to join the seeds. It returns ErrOption, ErrNoSecret, or a network
// error.
func Open(ctx context.Context, o Options) (*Cluster, error) {
	if err := o.check(); err != nil {
		return nil, err
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	bind, port, err := bindAddress(ctx, o.Bind, len(o.Keys) > 0)
	if err != nil {
		return nil, err
	}
	tags, err := encodeTags(o.Self)
	if err != nil {
		return nil, err
	}
	c := &Cluster{
		options: o, log: o.Log, started: time.Now(), self: o.Self, adopted: o.Self.Cluster, adoptedEpoch: o.Self.Epoch,
		dirty: make(chan struct{}, 1), changed: make(chan struct{}, 1), rekeyed: make(chan struct{}, 1), joined: make(chan struct{}), closing: make(chan struct{}),
		waiting: noSeedResponded, notify: map[int]func(*View){}, reported: map[string]time.Time{}, strangers: map[string]bool{}, moved: map[id.Node]*movedBroker{},
	}
	c.options.Timing = o.Timing.withDefaults()
	if o.Self.Incarnation == 1 { // a new directory cannot have a copy
		c.own.outcome = serves
	}
	c.self.Alive = true
	c.streams = noticeStreams{deliver: c.streamNotice, routes: map[noticeRoute]*noticeStream{}}
	c.seeds = newSeedResolver(o.Seeds, o.resolver())
	advertise, err := c.chooseAddress(ctx, bind)
	if err != nil {
		return nil, err
	}
	config := o.serfConfig(bind, port, advertise)
	if len(o.Keys) > 0 {
		if c.keys, err = memberlist.NewKeyring(nil, o.Keys[0]); err != nil {
			return nil, fmt.Errorf("%w: %w", ErrOption, err)
		}
		if err := replaceKeys(c.keys, o.Keys); err != nil {
			return nil, err
		}
		config.MemberlistConfig.Keyring = c.keys
	}
	events := make(chan serf.Event, 64)
	config.Tags, config.EventCh, config.Merge = tags, events, mergeDelegate{c}
	config.Logger = log.New(serfLog{log: o.Log, stranger: c.noteWrongSecret, tcpOnly: c.noteTCPOnly}, "", 0)
	config.MemberlistConfig.Logger = config.Logger
	config.MemberlistConfig.Ping = &c.pings // serf replaces it only if coordinates are enabled
	c.publish([]Member{c.self})
	c.known.Store(c.view.Load())
	if c.self.Cluster != 0 {
		close(c.joined)
	}
	t, err := listen(config.MemberlistConfig, c.noteFlood)
	if err == nil {
		t.notice = c.receiveNotice
		if o.wrap != nil {
			config.MemberlistConfig.Transport = o.wrap(t)
		}
		if c.serf, err = serf.Create(config); err != nil {
			err = errors.Join(err, t.Shutdown())
		}
	}
	if err != nil {
		return nil, fmt.Errorf("cannot start gossip on %s: %w", o.Bind, err)
	}
	c.start(events)
	return c, nil
}

// start records the address that serf chose, and starts the goroutines.
func (c *Cluster) start(events <-chan serf.Event) {
	own := c.serf.Memberlist().LocalNode()
	c.mu.Lock()
	c.self.Gossip = gossipAddress(own.Addr, own.Port)
	c.mu.Unlock()
	go c.listen(events)
	c.refresh()
	c.watched.Add(1)
	go c.watch()
	go c.rejoin()
	go c.spread()
}

// View implements Feed. It returns the members of this broker's cluster, this broker included. A broker without a cluster sees the others that
// have none either.
func (c *Cluster) View() *View { return c.view.Load() }

// Admits applies View.Admits to all members that gossip knows. A flapping member counts as alive
// whenever it actually is.
func (c *Cluster) Admits(node id.Node, incarnation, nonce uint64) error {
	return c.known.Load().Admits(node, incarnation, nonce)
}

// Subscribe calls notify with the current view before it returns, and then with every later view,
// in version order. notify must not block, subscribe or cancel.
func (c *Cluster) Subscribe(notify func(*View)) (cancel func()) {
	c.subscribersMu.Lock()
	defer c.subscribersMu.Unlock()
	number := c.next
	c.next++
	c.notify[number] = notify
	notify(c.view.Load())
	return func() {
		c.subscribersMu.Lock()
		defer c.subscribersMu.Unlock()
		delete(c.notify, number)
	}
}

// publish stores a view of members and passes it to the subscribers, unless it equals the current
// view.
func (c *Cluster) publish(members []Member) {
	c.subscribersMu.Lock()
	defer c.subscribersMu.Unlock()
	version := uint64(1)
	if current := c.view.Load(); current != nil {
		version = current.Version() + 1
	}
	v := NewView(version, members)
	if current := c.view.Load(); current != nil && current.same(v) {
		return
	}
	c.view.Store(v)
	for _, subscriber := range c.notify {
		subscriber(v)
	}
}

// Joined is closed once this broker belongs to a cluster and its id is durable.
func (c *Cluster) Joined() <-chan struct{} { return c.joined }

// ID returns the id of the cluster, 0 until Joined is closed.
func (c *Cluster) ID() id.Cluster {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.self.Cluster
}

// Gossip returns this broker's advertised gossip address.
func (c *Cluster) Gossip() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.self.Gossip
}

// Waiting describes, for operators, why this broker has no cluster yet. It is empty once the broker
// has one.
func (c *Cluster) Waiting() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.self.Cluster != 0 {
		return ""
	}
	return c.waiting
}

// FoundNoCluster reports whether every seed has been tried and no existing cluster was found.
func (c *Cluster) FoundNoCluster() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.triedSeeds && c.adopted == 0
}

// NewMember reports whether this broker had no cluster when it started.
func (c *Cluster) NewMember() bool { return c.options.Self.Cluster == 0 }

// SetCatalog announces whether this broker holds a replica of the catalog. Other brokers learn it
// shortly after the call returns.
func (c *Cluster) SetCatalog(holds bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.self.Catalog != holds {
		c.self.Catalog = holds
		signal(c.changed)
		signal(c.dirty)
	}
}

// SetAddresses announces this broker's addresses for clients and for other brokers. An empty one
// means none yet. It returns ErrOption if an address is malformed or too long.
func (c *Cluster) SetAddresses(gateway, peer string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	m := c.self
	m.Gateway, m.Peer = gateway, peer
	if err := checkTexts(m); err != nil {
		return fmt.Errorf("%w: %w", ErrOption, err)
	}
	if c.self != m {
		c.self = m
		signal(c.changed)
		signal(c.dirty)
	}
	return nil
}

// SetKeys replaces the gossip keys. All are accepted from now on, and the first is used to encrypt.
// To rotate a secret, first every broker accepts the new key, then every broker uses it, and then
// every broker drops the old one. Gossip that was opened without a key cannot be given one.
func (c *Cluster) SetKeys(keys [][]byte) error {
	switch {
	case c.keys == nil && len(keys) == 0:
		return nil
	case c.keys == nil:
		return fmt.Errorf("gossip was started without a cluster secret; restart the broker to use one: %w", ErrOption)
	case len(keys) == 0:
		return fmt.Errorf("cannot remove the last gossip key: %w", ErrNoSecret)
	}
	for _, key := range keys {
		if len(key) != KeyBytes {
			return fmt.Errorf("a gossip key has %d bytes: must be %d: %w", len(key), KeyBytes, ErrOption)
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	defer signal(c.rekeyed)
	return replaceKeys(c.keys, keys)
}

// Leave announces that this broker is leaving and then closes, so that the others need not detect a
// failure. It takes at most three seconds.
func (c *Cluster) Leave() error {
	select {
	case <-c.closing:
		return nil
	default:
	}
	err := c.serf.Leave()
	return errors.Join(err, c.Close())
}

// Close stops gossip without an announcement. After it returns, no subscriber or callback in
// Options is called.
func (c *Cluster) Close() error {
	var err error
	c.closed.Do(func() {
		c.streams.flush()
		err = c.serf.Shutdown()
		close(c.closing)
		c.watched.Wait()
	})
	return err
}

// signal sends on a channel with a buffer of one, unless a signal is already pending.
func signal(one chan<- struct{}) {
	select {
	case one <- struct{}{}:
	default:
	}
}
