package catalog

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"troupe/partitions"
	"troupe/partitions/id"
)

// Node is a broker's entry in the catalog. It says whether the broker may hold replicas, not
// whether it is alive.
type Node struct {
	State NodeState
	Rack  string // a partition's replicas go to different racks if possible; empty if not configured
	// Level is the highest feature level that the broker last reported. It is 0 while the cluster
	// is below NodeLevels.
	Level id.Level
	// Number is the broker ID that Kafka clients see: a small integer that is never reused. It is 0
	// while the cluster is below NodeLevels.
	Number int32
	Kafka  Listener
	// Demotion is zero below Demotions, and for a node that is Gone.
	Demotion Demotion
}

// Listener is the address at which a broker serves Kafka clients. They connect to the addresses
// that the cluster reports.
type Listener struct {
	Host string
	Port uint16 // 0 if the broker serves none
	// Advertised is set if the operator configured the address, so that it is known to lead to this
	// broker. Otherwise it is the listen address, which may mean a different machine to a client.
	Advertised bool
}

// String returns host:port, or "" if there is no listener.
func (l Listener) String() string {
	switch {
	case l.Port == 0:
		return ""
	case strings.Contains(l.Host, ":"): // an IPv6 address
		return fmt.Sprintf("[%s]:%d", l.Host, l.Port)
	}
	return fmt.Sprintf("%s:%d", l.Host, l.Port)
}

// MostNumber is the highest Node.Number. It is far below 2^30, above which Kafka clients number
// other kinds of connections.
const MostNumber = 1<<24 - 1

// NodeState says whether a broker may hold replicas. It is stored on disk. Never change a value.
type NodeState uint8

// The states of a node.
const (
	Active   NodeState = 1 // accepts replicas
	Draining NodeState = 2 // keeps its replicas until they have moved, and gets no new ones
	Gone     NodeState = 3 // was dismissed; its ID can never rejoin
)

// String returns the state's name.
func (s NodeState) String() string {
	switch s {
	case Active:
		return "active"
	case Draining:
		return "draining"
	case Gone:
		return "gone"
	}
	return fmt.Sprintf("state %d", uint8(s))
}

// MaxRackBytes bounds the name of a rack.
const MaxRackBytes = 249

// maxNodes bounds the brokers that were ever in the cluster. It is far above any real number, and a
// snapshot can still hold them.
const maxNodes = 10_000

// Enlist is the command that registers a broker, or updates its rack and level. A draining broker
// keeps draining.
type Enlist struct {
	Node id.Node
	Rack string
	// Level is the highest feature level that the broker supports, and must be at least the
	// cluster's. It is 0 while the cluster is below NodeLevels.
	Level id.Level
}

// Advertise is the command that sets a broker's address for Kafka clients. Each broker proposes its
// own.
type Advertise struct {
	Node  id.Node
	Kafka Listener
}

// maxHostBytes is the maximum length of a host name.
const maxHostBytes = 255

// Drain is the command that stops new replicas on a broker and has its replicas moved away. With On
// false, the broker accepts replicas again.
type Drain struct {
	Node id.Node
	On   bool
}

// Dismiss is the command that permanently removes a broker that has no replicas. Its Doomed
// replicas are forgotten too.
type Dismiss struct {
	Node id.Node
}

// NodeIDs returns every node's id in ascending order, those that are gone included.
func (s *State) NodeIDs() []id.Node { return slices.Sorted(maps.Keys(s.Nodes)) }

// count returns how many nodes are in a state.
func (s *State) count(state NodeState) (n int) {
	for _, node := range s.Nodes { // any order: only sums
		if node.State == state {
			n++
		}
	}
	return n
}

// known returns a node that is not gone.
func (s *State) known(n id.Node) (*Node, error) {
	node := s.Nodes[n]
	switch {
	case node == nil:
		return nil, fmt.Errorf("broker %v: %w", n, ErrUnknownNode)
	case node.State == Gone:
		return nil, fmt.Errorf("broker %v was permanently removed from the cluster; "+
			"start it with an empty data directory to give it a new id: %w", n, ErrUnknownNode)
	}
	return node, nil
}

func (c Enlist) apply(next *State) (Result, error) {
	switch {
	case c.Node == 0 || len(c.Rack) > MaxRackBytes:
		return Result{}, fmt.Errorf("cannot register broker %v: either its id is 0, or its rack name (%d bytes) "+
			"exceeds the limit of %d bytes: %w", c.Node, len(c.Rack), MaxRackBytes,
			ErrInvalidCommand)
	case next.Nodes[c.Node] == nil && len(next.Nodes) >= maxNodes:
		return Result{}, fmt.Errorf("the cluster has reached its limit of %d brokers, including removed ones: %w",
			len(next.Nodes), ErrTooMany)
	case next.Level >= NodeLevels && c.Level < next.Level:
		return Result{}, fmt.Errorf("broker %v only supports feature levels up to %d, but the cluster is at %d; "+
			"upgrade that broker: %w",
			c.Node, max(c.Level, FirstLevel), next.Level, ErrLevel)
	}
	now := Node{State: Active}
	if next.Nodes[c.Node] != nil {
		node, err := next.known(c.Node)
		if err != nil {
			return Result{}, err
		}
		now = *node
	} else if err := next.number(&now); err != nil {
		return Result{}, err
	}
	now.Rack, now.Level = c.Rack, c.Level
	next.Nodes[c.Node] = &now
	return Result{}, nil
}

// number assigns the next number to a node, from NodeLevels on.
func (s *State) number(n *Node) error {
	if s.Level < NodeLevels {
		return nil
	}
	if s.NextNumber > MostNumber {
		return fmt.Errorf("all %d Kafka broker IDs have been used: %w", s.NextNumber, ErrTooMany)
	}
	n.Number = s.NextNumber
	s.NextNumber++
	return nil
}

func (c Advertise) apply(next *State) (Result, error) {
	node, err := next.known(c.Node)
	if err != nil {
		return Result{}, err
	}
	if k := c.Kafka; len(k.Host) > maxHostBytes || (k.Host == "") != (k.Port == 0) || k.Advertised && k.Port == 0 {
		return Result{}, fmt.Errorf("invalid Kafka address for broker %v: host %q, port %d: %w",
			c.Node, k.Host, k.Port, ErrInvalidCommand)
	}
	now := *node
	now.Kafka = c.Kafka
	next.Nodes[c.Node] = &now
	return Result{}, nil
}

func (c Drain) apply(next *State) (Result, error) {
	node, err := next.known(c.Node)
	if err != nil {
		return Result{}, err
	}
	now := *node
	now.State = Active
	if c.On {
		now.State = Draining
	}
	next.Nodes[c.Node] = &now
	if c.On && node.State == Active {
		return Result{}, next.Spares(next.count(Active))
	}
	return Result{}, nil
}

// Spares checks that a broker can be removed, given that left brokers remain. It returns
// ErrNodeInUse, naming the topics, if some have more replicas than that.
func (s *State) Spares(left int) error {
	topics := s.topicsWiderThan(left)
	if len(topics) == 0 {
		return nil
	}
	return fmt.Errorf("only %d brokers would remain, which is too few for the replication factor of %s; "+
		"start another broker first: %w",
		left, sample(topics), ErrNodeInUse)
}

func (c Dismiss) apply(next *State) (Result, error) {
	node, err := next.known(c.Node)
	if err != nil {
		return Result{}, err
	}
	if topics := next.Holding(c.Node); len(topics) > 0 {
		return Result{}, fmt.Errorf("broker %v still has replicas of %s; drain it and wait until they have moved: %w",
			c.Node, sample(topics), ErrNodeInUse)
	}
	for _, d := range next.DeletedOn(c.Node) {
		next.purgeDeleted(d, "broker "+c.Node.String()+" was decommissioned")
	}
	now := *node
	now.State, now.Kafka, now.Demotion = Gone, Listener{}, Demotion{}
	next.Nodes[c.Node] = &now
	next.forgetKafkaSetup(c.Node)
	next.Doomed = slices.DeleteFunc(next.Doomed, func(d Doomed) bool { return d.Node == c.Node })
	if len(next.Doomed) == 0 {
		next.Doomed = nil
	}
	return Result{}, nil
}

// topicsWiderThan lists the user topics that have, or are configured for, more than n replicas. The
// catalog's own topic shrinks with the cluster.
func (s *State) topicsWiderThan(n int) []string {
	return s.topicNames(func(t *Topic) bool {
		return t.ID >= FirstUserTopic && (wantedReplicas(t.Settings) > n ||
			slices.ContainsFunc(t.Partitions, func(a Assignment) bool { return len(a.Replicas) > n }))
	})
}

// Holding lists the live topics with replicas on a node, including leaving replicas.
func (s *State) Holding(n id.Node) []string {
	return s.topicNames(func(t *Topic) bool { return t.isOn(n) })
}

func (t *Topic) isOn(n id.Node) bool {
	return slices.ContainsFunc(t.Partitions, func(a Assignment) bool {
		return slices.ContainsFunc(a.All(), func(p partitions.Placed) bool { return p.Node == n })
	})
}

// topicNames lists the names of the topics that satisfy f, oldest first.
func (s *State) topicNames(f func(*Topic) bool) (names []string) {
	for t := range s.Topics.Values() {
		if f(t) {
			names = append(names, string(t.Name))
		}
	}
	return names
}

// sample formats the first few names, and counts the rest.
func sample(names []string) string {
	const few = 5
	if len(names) <= few {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:few], ", "), len(names)-few)
}
