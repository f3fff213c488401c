package handover

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"troupe/gateway/exchange"
	"troupe/gateway/internal/fanout"
	"troupe/gateway/protocol"
	"troupe/partitions/groups"
	"troupe/partitions/id"
)

const (
	// groupsInFlight is the max number of requests that a search has pending at a coordinator.
	groupsInFlight = 64
	// maxListed and maxListedBytes bound the description of consumers, which must fit an error message.
	maxListed      = 20
	maxListedBytes = 600
)

// Consumers collects the consumers that may have a position in another topic of a name. The zero value
// is empty. Only one Find may run at a time.
type Consumers struct {
	groups  map[string]bool
	members map[client]bool          // of groups
	readers map[client]bool          // with or without a group
	closed  map[client]time.Duration // readers with a closed connection, and the time since the last one
	started map[id.Node]id.Timestamp // since when each broker knows its readers
	search
}

// search has the first reason why some results may be missing.
type search struct{ err error }

type client struct{ id, address string }

func (c client) String() string { return fmt.Sprintf("client %.100q at %s", c.id, c.address) }

// Find adds the consumers of the names, and calls done on any goroutine. After an error, some may be
// missing. Brokers that are down are no error: see CheckBrokers.
func (c *Consumers) Find(b exchange.Broker, names []Name, done func(error)) {
	if len(names) == 0 {
		done(c.err)
		return
	}
	if c.groups == nil {
		c.groups, c.members, c.readers = map[string]bool{}, map[client]bool{}, map[client]bool{}
		c.closed, c.started = map[client]time.Duration{}, map[id.Node]id.Timestamp{}
	}
	next := func() { c.Find(b, names[1:], done) }
	c.findReaders(b, names[0], func() {
		if names[0].Reused {
			c.findGroups(b, names[0].Name, next)
		} else {
			next()
		}
	})
}

// CheckRestarts returns an error if a broker has started since a deletion. It has forgotten the readers
// that have not fetched again, such as those that are busy with a batch.
func (c *Consumers) CheckRestarts(deleted id.Timestamp) error {
	for _, node := range slices.Sorted(maps.Keys(c.started)) {
		if c.started[node] > deleted {
			return fmt.Errorf("broker %v has started since the deletion, so its earlier readers are unknown; %s",
				node, restartReaders)
		}
	}
	return nil
}

// CheckRecentRestarts is CheckRestarts for brokers that have started so recently that their readers may
// yet return.
func (c *Consumers) CheckRecentRestarts(deleted, now id.Timestamp) error {
	for _, node := range slices.Sorted(maps.Keys(c.started)) {
		age := time.Duration(now-c.started[node]) * time.Millisecond
		if left := readerTimeout - age; left > 0 && c.started[node] > deleted {
			return unknownReaders(node, "started", left)
		}
	}
	return nil
}

// Groups returns the groups in order.
func (c *Consumers) Groups() []string { return slices.Sorted(maps.Keys(c.groups)) }

// String lists the groups, and then the other clients that are connected. It is empty if there are none.
func (c *Consumers) String() string {
	var all []string
	for _, name := range c.Groups() {
		all = append(all, fmt.Sprintf("group %.100q", name))
	}
	return abridge(append(all, c.connected()...))
}

// Disconnected lists the readers whose connections have closed, the latest first. A broker cannot tell
// whether they have stopped or paused.
func (c *Consumers) Disconnected() string { return abridge(c.disconnected()) }

// Readers lists the clients of String and Disconnected.
func (c *Consumers) Readers() string { return abridge(append(c.connected(), c.disconnected()...)) }

func (c *Consumers) connected() (all []string) {
	for r := range c.readers { // any order: sorted below
		if !c.members[r] {
			all = append(all, r.String())
		}
	}
	slices.Sort(all)
	return all
}

func (c *Consumers) disconnected() (all []string) {
	for _, r := range slices.SortedFunc(maps.Keys(c.closed), func(a, b client) int {
		return cmp.Or(cmp.Compare(c.closed[a], c.closed[b]), cmp.Compare(a.id, b.id), cmp.Compare(a.address, b.address))
	}) {
		if !c.readers[r] || c.members[r] { // otherwise it is listed as connected
			all = append(all, fmt.Sprintf("%v (disconnected %v ago)", r, c.closed[r].Round(time.Second)))
		}
	}
	return all
}

func abridge(all []string) string {
	n := min(len(all), maxListed)
	for n > 1 && len(strings.Join(all[:n], ", ")) > maxListedBytes {
		n--
	}
	if more := len(all) - n; more > 0 {
		all = append(all[:n], fmt.Sprintf("and %d more", more))
	}
	return strings.Join(all, ", ")
}

// then returns the completion of a step, which notes a timeout.
func (c *search) then(peer string, next func()) func(timedOut bool) {
	return func(timedOut bool) {
		if timedOut {
			c.err = cmp.Or(c.err, fmt.Errorf("a %s did not respond within %v", peer, queryTimeout))
		}
		next()
	}
}

func (c *Consumers) findReaders(b exchange.Broker, name Name, done func()) {
	type report struct {
		clients []protocol.ListedClient
		history int64
		err     error
	}
	sent := b.Now().Time // so that a slow response does not look like a restart
	f := &fanout.Batch[id.Node, report]{
		Window: 1,
		Send: func(node id.Node, done func(report)) {
			q := &protocol.UndeleteTopicRequest{Topic: string(name.Name), TopicID: name.To}
			list := new(protocol.ListClientsResponse)
			query(b, node, q, list, func(err error) { done(report{list.Clients, list.HistoryMillis, err}) })
		},
		Collect: func(node id.Node, r report) {
			c.err, c.started[node] = cmp.Or(c.err, r.err), sent-id.Timestamp(r.history)
			for _, reader := range r.clients {
				who, age := client{reader.ClientID, reader.Address}, time.Duration(reader.ClosedMillis)*time.Millisecond
				if reader.Connections > 0 {
					c.readers[who] = true
				} else if was, known := c.closed[who]; !known || age < was {
					c.closed[who] = age
				}
			}
		},
	}
	f.Run(b, running(b), queryTimeout, c.then("broker", done))
}

func (c *Consumers) findGroups(b exchange.Broker, name id.Topic, done func()) {
	c.eachGroup(b, 1, func(g *groups.Group) {
		for _, m := range positionHolders(g, name) {
			c.groups[g.Name], c.members[client{m.Client, m.Host}] = true, true
		}
	}, done)
}

// eachGroup visits the consumer groups with at least minMembers, one at a time.
func (c *search) eachGroup(b exchange.Broker, minMembers int32, visit func(*groups.Group), done func()) {
	var coordinators [][]int32
	for number := range groups.Partitions {
		coordinators = append(coordinators, []int32{number})
	}
	active := make([][]string, groups.Partitions)
	list := &fanout.Batch[int32, groups.Answer]{
		Window: 1,
		Send:   func(number int32, done func(groups.Answer)) { b.Coordinate(&groups.List{Number: number}, done) },
		Collect: func(number int32, a groups.Answer) {
			c.err = cmp.Or(c.err, a.Refused())
			for _, g := range a.(*groups.Listed).Groups {
				if g.Members >= minMembers && g.Kind != groups.Share { // a queue's position is in the topic
					active[number] = append(active[number], g.Name)
				}
			}
		},
	}
	describe := &fanout.Batch[string, groups.Answer]{
		Window: groupsInFlight,
		Send:   func(group string, done func(groups.Answer)) { b.Coordinate(&groups.Describe{Group: group}, done) },
		Collect: func(_ string, a groups.Answer) {
			if err := a.Refused(); err == nil {
				visit(&a.(*groups.Described).Group)
			} else if !errors.Is(err, groups.ErrUnknownGroup) {
				c.err = cmp.Or(c.err, err)
			}
		},
	}
	const peer = "group coordinator"
	list.Run(b, coordinators, queryTimeout, c.then(peer, func() {
		describe.Run(b, active, queryTimeout, c.then(peer, done))
	}))
}
