package handover

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"troupe/gateway/exchange"
	"troupe/gateway/internal/activity"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
)

// cluster has three brokers, of which the last is down. Broker n gains a catalog version every n seconds.
type cluster struct {
	exchange.Broker
	clients *activity.Tracker
	silent  id.Node
	now     time.Duration
	timers  map[time.Duration][]func()
}

func newCluster() *cluster {
	c := &cluster{timers: map[time.Duration][]func(){}}
	c.clients = activity.NewTracker(func() time.Duration { return c.now })
	return c
}

func (c *cluster) Catalog() *catalog.State                       { return &catalog.State{Level: catalog.MinLevel} }
func (c *cluster) Now() partitions.Moment                        { return partitions.Moment{Elapsed: c.now} }
func (c *cluster) After(d time.Duration, f func())               { c.timers[c.now+d] = append(c.timers[c.now+d], f) }
func (*cluster) ServeClientReports(func([]byte) ([]byte, error)) {}

func (b *cluster) Brokers() partitions.ClusterView { return b.Cluster() }

func (*cluster) Cluster() partitions.ClusterView {
	return partitions.ClusterView{Nodes: []partitions.NodeView{{Node: 1, Alive: true}, {Node: 2, Alive: true}, {Node: 3}}}
}

func (c *cluster) ClientReport(node id.Node, query []byte, done func([]byte, error)) {
	if header, body, _ := protocol.ParseRequest(query); node != c.silent && node != 3 {
		done(Respond(header.API, body, c.clients, &catalog.State{Version: id.Offset(c.now/time.Second) / id.Offset(node)}))
	}
}

func (c *cluster) run() {
	for ; len(c.timers) > 0; c.now += time.Millisecond {
		for _, f := range c.timers[c.now] {
			f()
		}
		delete(c.timers, c.now)
	}
}

func TestAwaitBrokersWaitsForTheSlowest(t *testing.T) {
	for version, want := range map[id.Offset]string{0: "0 after 0s", 2: "0 after 4s", 3: "1 after 5s"} {
		c, got := newCluster(), ""
		AwaitBrokers(c, version, func(n int) { got += fmt.Sprintf("%d after %v", n, c.now) })
		if c.run(); got != want {
			t.Errorf("version %d: unconfirmed %s, want %s", version, got, want)
		}
	}
}

func TestReadersOfAnotherTopicAreFound(t *testing.T) {
	c := newCluster()
	fetch := func(client string, name id.Topic, topics ...id.TopicID) *activity.Conn {
		conn := c.clients.NewConn("host")
		conn.Identify("kafka", "", client, false)
		for _, topic := range topics {
			conn.Fetched(&catalog.Topic{Name: name, ID: topic})
		}
		return conn
	}
	find := func() (string, error) {
		consumers, result := new(Consumers), errors.New("no result")
		consumers.Find(c, []Name{{Name: "orders", To: 16}}, func(err error) { result = err })
		c.run()
		return consumers.String(), result
	}
	fetch("paused", "orders", 16)
	fetch("moved on", "orders", 16, 17)
	fetch("unrelated", "other", 18)
	fetch("stopped", "orders", 17).Close()
	if got, err := find(); got != `client "moved on" at host` || err != nil {
		t.Errorf("got %s (%v)", got, err)
	}
	c.now += 20 * time.Hour
	disconnected := func() string {
		consumers := new(Consumers)
		consumers.Find(c, []Name{{Name: "orders", To: 16}}, func(error) {})
		return consumers.Disconnected()
	}
	fetch("finished", "orders", 16).Close()
	if got := disconnected(); got != `client "stopped" at host (disconnected 20h0m0s ago)` {
		t.Errorf("disconnected: %s", got)
	}
	for n := range 1 << 15 {
		fetch("brief", "other", id.TopicID(20+n)).Close()
	}
	if got := disconnected(); got != "" {
		t.Errorf("beyond the limit: %s", got)
	}
	for n := range 100 {
		fetch(fmt.Sprint(n, strings.Repeat("x", 300)), "orders", 17)
	}
	c.silent = 2
	if got, err := find(); !strings.HasSuffix(got, "and 96 more") || err == nil {
		t.Errorf("with many readers and a silent broker: %s (%v)", got, err)
	}
}

func TestBrokerThatIsDownIsReported(t *testing.T) {
	if CheckBrokers(newCluster()) == nil {
		t.Error("no error")
	}
}

// oneBroker is a cluster at time 0.
type oneBroker struct {
	*cluster
	node partitions.NodeView
}

func (c oneBroker) Brokers() partitions.ClusterView { return c.Cluster() }

func (c oneBroker) Cluster() partitions.ClusterView {
	return partitions.ClusterView{Nodes: []partitions.NodeView{c.node}}
}

func TestOnlyARecentFailureHidesReaders(t *testing.T) {
	for name, c := range map[string]struct {
		node    partitions.NodeView
		deleted id.Timestamp
		hides   bool
	}{
		"just down":                {partitions.NodeView{AgeMillis: 6000}, -600_000, true},
		"alive":                    {partitions.NodeView{AgeMillis: 6000, Alive: true}, -600_000, false},
		"its readers have moved":   {partitions.NodeView{AgeMillis: 91_000}, -600_000, false},
		"down before the deletion": {partitions.NodeView{AgeMillis: 6000}, -5000, false},
		"never seen":               {partitions.NodeView{AgeMillis: -1}, -600_000, false},
	} {
		if err := CheckRecentFailures(oneBroker{newCluster(), c.node}, c.deleted); (err != nil) != c.hides {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestStreamsHoldsPositionsInItsChangelogs(t *testing.T) {
	g := &groups.Group{Name: "app", Protocol: "stream", Members: make([]groups.Member, 2)}
	for name, want := range map[id.Topic]int{"app-counts-changelog": 2, "apple-counts-changelog": 0, "app-output": 0} {
		if got := len(positionHolders(g, name)); got != want {
			t.Errorf("%s: got %d members, want %d", name, got, want)
		}
	}
}

func TestABrokerThatStartedSinceTheDeletionIsReported(t *testing.T) {
	c, consumers := newCluster(), new(Consumers)
	c.now = 10 * time.Second
	consumers.Find(c, []Name{{Name: "orders", To: 16}}, func(error) {})
	c.run()
	for age, want := range map[id.Timestamp]bool{9000: false, 11_000: true} {
		if err := consumers.CheckRestarts(-age); (err != nil) != want {
			t.Errorf("%d ms after the deletion: got %v", age, err)
		}
		for now, recent := range map[id.Timestamp]bool{79_000: true, 80_000: false} {
			if err := consumers.CheckRecentRestarts(-age, now); (err != nil) != (want && recent) {
				t.Errorf("deleted at %d, checked at %d: got %v", -age, now, err)
			}
		}
	}
}
