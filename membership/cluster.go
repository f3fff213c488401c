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

// Cluster takes part in the gossip of this broker's cluster, and is the feed of Views that results. All methods may be called from any
// goroutine.
//
// Serf's events can be late, doubled or lost, so they only cause another look at serf's whole state. Three goroutines work:
//   - watch reads that state, publishes a View and calls the functions of the Options.
//   - rejoin joins missing brokers, which can take seconds.
//   - spread gossips what has changed about this broker.
type Cluster struct {
	options Options
	log     *slog.Logger
	keys    *memberlist.Keyring // nil without encryption
	serf    *serf.Serf
	began   time.Time
	pings   pingCounter

	view  atomic.Pointer[View] // members of this cluster, as published
	known atomic.Pointer[View] // all members that serf has, of any cluster; admission judges by them

	look     chan struct{} // buffers one signal: there is something new to read from serf
	changed  chan struct{} // buffers one signal: self has changed
	rekeyed  chan struct{} // buffers one signal: the keys have changed, so a broker that refused the old ones may accept this one
	joined   chan struct{} // closed once the cluster's id is durable
	closing  chan struct{}
	flapping flapping       // only watch uses it
	watched  sync.WaitGroup // waits for watch; rejoin may hang on a silent address, and ends by itself
	closed   sync.Once

	telling sync.Mutex // held while subscribers are told
	told    map[int]func(*View)
	next    int

	mu            sync.Mutex
	self          Member     // as the others are to see this broker
	met           id.Cluster // the cluster that this broker has adopted; self.Cluster has it once it is durable
	metEpoch      id.Epoch   // likewise
	bootstrapping bool       // Found is running, so no other cluster may be adopted
	triedSeeds    bool       // every seed has been tried at least once
	seeds         []seed
	waiting       string
	problems      []Problem
	reported      map[string]time.Time
	strangers     map[string]bool // hosts that problems name by their address, see named
	moved         map[id.Node]*movedBroker
	doubted       time.Time // when doubt last asked a start whether it lives
	recalled      time.Time // when recall last asked an earlier start of this node
	own           ownStarts
}

// Bounds for what is kept. Problems beyond them are dropped and noted again when they recur. A problem that lasts is reported every remindTime.
const (
	mostProblems  = 64
	mostReported  = 1024
	mostStrangers = 64
	remindTime    = time.Hour
)

// Open starts to gossip and to look for seeds. It returns ErrOption, ErrNoSecret, or what the network says.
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
		options: o, log: o.Log, began: time.Now(), self: o.Self, met: o.Self.Cluster, metEpoch: o.Self.Epoch,
		look: make(chan struct{}, 1), changed: make(chan struct{}, 1), rekeyed: make(chan struct{}, 1), joined: make(chan struct{}), closing: make(chan struct{}),
		waiting: noSeedAnswers, told: map[int]func(*View){}, reported: map[string]time.Time{}, strangers: map[string]bool{}, moved: map[id.Node]*movedBroker{},
	}
	c.options.Timing = o.Timing.withDefaults()
	if o.Self.Incarnation == 1 { // no copy can exist of a directory that has just been made
		c.own.outcome = serves
	}
	c.self.Alive = true
	c.seeds, _ = resolve(ctx, o.Seeds)
	advertise, err := advertised(ctx, o.Advertise, bind, c.seeds)
	if err != nil {
		return nil, err
	}
	config := o.serfConfig(bind, port, advertise)
	if len(o.Keys) > 0 {
		if c.keys, err = memberlist.NewKeyring(nil, o.Keys[0]); err != nil {
			return nil, fmt.Errorf("%w: %w", ErrOption, err)
		}
		if err := exchangeKeys(c.keys, o.Keys); err != nil {
			return nil, err
		}
		config.MemberlistConfig.Keyring = c.keys
	}
	events := make(chan serf.Event, 64)
	config.Tags, config.EventCh, config.Merge = tags, events, mergeDelegate{c}
	config.Logger = log.New(serfLog{log: o.Log, stranger: c.stranger}, "", 0)
	config.MemberlistConfig.Logger = config.Logger
	config.MemberlistConfig.Ping = &c.pings // serf replaces it only if coordinates are enabled
	c.publish([]Member{c.self})
	c.known.Store(c.view.Load())
	if c.self.Cluster != 0 {
		close(c.joined)
	}
	t, err := listen(config.MemberlistConfig, c.crowd)
	if err == nil {
		t.notice = c.receiveNotice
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

// start reads the address that serf settled on, and starts the goroutines.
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

// Admits is View.Admits over all that gossip knows. A flapping member counts as alive while it is.
func (c *Cluster) Admits(node id.Node, incarnation, nonce uint64) error {
	return c.known.Load().Admits(node, incarnation, nonce)
}

// Subscribe calls told with the present view before it returns, and then with every later one, in the order of their versions. told must not
// block, subscribe or cancel.
func (c *Cluster) Subscribe(told func(*View)) (cancel func()) {
	c.telling.Lock()
	defer c.telling.Unlock()
	number := c.next
	c.next++
	c.told[number] = told
	told(c.view.Load())
	return func() {
		c.telling.Lock()
		defer c.telling.Unlock()
		delete(c.told, number)
	}
}

// publish stores a view of the members and hands it to the subscribers, unless it equals the present one.
func (c *Cluster) publish(members []Member) {
	c.telling.Lock()
	defer c.telling.Unlock()
	version := uint64(1)
	if present := c.view.Load(); present != nil {
		version = present.Version() + 1
	}
	v := NewView(version, members)
	if present := c.view.Load(); present != nil && present.same(v) {
		return
	}
	c.view.Store(v)
	for _, told := range c.told {
		told(v)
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

// Gossip returns the address under which others reach this broker's gossip.
func (c *Cluster) Gossip() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.self.Gossip
}

// Waiting tells people what this broker waits for before it belongs to a cluster. It is empty once it does.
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
	return c.triedSeeds && c.met == 0
}

// NewMember reports whether this broker had no cluster when it started.
func (c *Cluster) NewMember() bool { return c.options.Self.Cluster == 0 }

// SetCatalog tells the others whether this broker holds a replica of the catalog. They know soon after it returns.
func (c *Cluster) SetCatalog(holds bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.self.Catalog != holds {
		c.self.Catalog = holds
		signal(c.changed)
		signal(c.look)
	}
}

// SetAddresses tells the others where clients and brokers reach this one; empty: nowhere yet. It returns ErrOption for a text that is no
// address, or too long.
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
		signal(c.look)
	}
	return nil
}

// SetKeys exchanges the gossip keys: all are accepted from now on, and the first is used. To rotate a secret, every broker
// first accepts the new one, then every broker uses it, then every broker drops the old one. Gossip that was opened without
// a key stays without.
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
	return exchangeKeys(c.keys, keys)
}

// Leave says farewell and closes, so that the others need not find this broker dead. It takes two seconds at most.
func (c *Cluster) Leave() error {
	select {
	case <-c.closing:
		return nil
	default:
	}
	err := c.serf.Leave()
	return errors.Join(err, c.Close())
}

// Close ends gossip without a farewell. Once it has returned, no subscriber and no function of the Options is called any more.
func (c *Cluster) Close() error {
	var err error
	c.closed.Do(func() {
		err = c.serf.Shutdown()
		close(c.closing)
		c.watched.Wait()
	})
	return err
}

// signal puts a signal into a channel that buffers one, unless one is there already.
func signal(one chan<- struct{}) {
	select {
	case one <- struct{}{}:
	default:
	}
}
