package handover

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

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
	maxListedBytes = 700
)

// Name is a topic name that is about to pass to a topic.
type Name struct {
	Name id.Topic
	To   id.TopicID
	// Reused is set if another topic is known to have had the name. Then a subscription suffices to count
	// as its consumer. Otherwise only a fetch does.
	Reused bool
}

// Consumers collects the consumers that may have a position in another topic of a name. The zero value
// is empty. Only one Find may run at a time.
type Consumers struct {
	groups  map[string]bool
	members map[client]bool // of groups
	readers map[client]bool // with or without a group
	err     error           // the first reason why some may be missing
}

type client struct{ id, address string }

// Find adds the consumers of the names, and calls done on any goroutine. After an error, some may be
// missing. Brokers that are down have no connections, and are no error.
func (c *Consumers) Find(b exchange.Broker, names []Name, done func(error)) {
	if len(names) == 0 {
		done(c.err)
		return
	}
	if c.groups == nil {
		c.groups, c.members, c.readers = map[string]bool{}, map[client]bool{}, map[client]bool{}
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

// String lists the groups, and then the other clients. It is empty if there are none.
func (c *Consumers) String() string {
	var all, others []string
	for _, name := range slices.Sorted(maps.Keys(c.groups)) {
		all = append(all, fmt.Sprintf("group %.100q", name))
	}
	for r := range c.readers { // any order: sorted below
		if !c.members[r] {
			others = append(others, fmt.Sprintf("client %.100q at %s", r.id, r.address))
		}
	}
	slices.Sort(others)
	all = append(all, others...)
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
func (c *Consumers) then(peer string, next func()) func(timedOut bool) {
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
		err     error
	}
	f := &fanout.Batch[id.Node, report]{
		Window: 1,
		Send: func(node id.Node, done func(report)) {
			q := &protocol.UndeleteTopicRequest{Topic: string(name.Name), TopicID: name.To}
			list := new(protocol.ListClientsResponse)
			query(b, node, q, list, func(err error) { done(report{list.Clients, err}) })
		},
		Collect: func(_ id.Node, r report) {
			c.err = cmp.Or(c.err, r.err)
			for _, reader := range r.clients {
				c.readers[client{reader.ClientID, reader.Address}] = true
			}
		},
	}
	f.Run(b, running(b), queryTimeout, c.then("broker", done))
}

func (c *Consumers) findGroups(b exchange.Broker, name id.Topic, done func()) {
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
				if g.Members > 0 && g.Kind != groups.Share { // a queue's position is in the topic
					active[number] = append(active[number], g.Name)
				}
			}
		},
	}
	describe := &fanout.Batch[string, groups.Answer]{
		Window: groupsInFlight,
		Send:   func(group string, done func(groups.Answer)) { b.Coordinate(&groups.Describe{Group: group}, done) },
		Collect: func(group string, a groups.Answer) {
			if err := a.Refused(); !errors.Is(err, groups.ErrUnknownGroup) {
				c.err = cmp.Or(c.err, err)
			}
			for _, m := range a.(*groups.Described).Group.Consumers(name) {
				c.groups[group], c.members[client{m.Client, m.Host}] = true, true
			}
		},
	}
	const peer = "group coordinator"
	list.Run(b, coordinators, queryTimeout, c.then(peer, func() {
		describe.Run(b, active, queryTimeout, c.then(peer, done))
	}))
}
