package catalog

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"troupe/partitions"
	"troupe/partitions/id"
)

// Node is a broker as the catalog knows it: whether it may hold replicas, not whether it is alive.
type Node struct {
	State NodeState
	Rack  string // where it stands; replicas of one partition go to different racks if they can. Empty: nobody said
	// Level is the highest feature level that it was last heard to know. 0 while the cluster is below NodeLevels, which remembers it.
	Level id.Level
	// Number is a small one that no other node ever has: Kafka's clients know brokers by such. 0 while the cluster is below NodeLevels.
	Number int32
	Kafka  Listener
}

// Listener is where a broker serves clients that speak Kafka's protocol. They are told addresses, and go where they are told to.
type Listener struct {
	Host string
	Port uint16 // 0: it serves none
	// Advertised tells that its operator has said so: clients reach this broker there, and no other. Else it is where the broker listens,
	// perhaps an address that means another machine elsewhere.
	Advertised bool
}

// String returns host:port; "" where there is none.
func (l Listener) String() string {
	switch {
	case l.Port == 0:
		return ""
	case strings.Contains(l.Host, ":"): // an address of IPv6
		return fmt.Sprintf("[%s]:%d", l.Host, l.Port)
	}
	return fmt.Sprintf("%s:%d", l.Host, l.Port)
}

// MostNumber is the highest number of a node: far below 2^30, above which Kafka's clients count connections of other kinds.
const MostNumber = 1<<24 - 1

// NodeState is stored: never change a value.
type NodeState uint8

// The states of a node.
const (
	Active   NodeState = 1 // takes replicas
	Draining NodeState = 2 // keeps those it has until they have moved; whoever places new ones passes it by
	Gone     NodeState = 3 // was dismissed: its id never comes back
)

// String returns the word that people read.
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

// maxNodes bounds the brokers that were ever in the cluster: far more than can be, and what a snapshot can hold.
const maxNodes = 10_000

// Enlist is a command: a broker is in the cluster, in this rack. One that drains goes on draining.
type Enlist struct {
	Node id.Node
	Rack string
	// Level is the highest feature level that it knows, and at least the cluster's; 0 while the cluster is below NodeLevels.
	Level id.Level
}

// Advertise is a command: where a broker serves clients that speak Kafka's protocol. Each broker proposes its own.
type Advertise struct {
	Node  id.Node
	Kafka Listener
}

// maxHostBytes is the longest name of a host that there can be.
const maxHostBytes = 255

// Drain is a command: a broker is to take no more replicas, and those it has are to move away; or, with On false, it takes
// replicas again.
type Drain struct {
	Node id.Node
	On   bool
}

// Dismiss is a command: a broker without replicas leaves the cluster for ever. What bytes it still had to remove are
// forgotten with it.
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

// number gives a node the next number, from NodeLevels on.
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

// Spares returns ErrNodeInUse, with the topics, where some have more replicas than the brokers that are left to take them when one
// goes.
func (s *State) Spares(left int) error {
	topics := s.wider(left)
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
	now := *node
	now.State, now.Kafka = Gone, Listener{}
	next.Nodes[c.Node] = &now
	next.forgetKafkaSetup(c.Node)
	next.Doomed = slices.DeleteFunc(next.Doomed, func(d Doomed) bool { return d.Node == c.Node })
	if len(next.Doomed) == 0 {
		next.Doomed = nil
	}
	return Result{}, nil
}

// wider lists the topics that have, or want, more replicas than n. The catalog's own shrinks with the cluster.
func (s *State) wider(n int) []string {
	return s.pick(func(t *Topic) bool {
		return t.ID >= FirstUserTopic && (wantedReplicas(t.Settings) > n ||
			slices.ContainsFunc(t.Partitions, func(a Assignment) bool { return len(a.Replicas) > n }))
	})
}

// Holding lists the topics with replicas on a node, those that leave included.
func (s *State) Holding(n id.Node) []string {
	return s.pick(func(t *Topic) bool {
		return slices.ContainsFunc(t.Partitions, func(a Assignment) bool {
			return slices.ContainsFunc(a.All(), func(p partitions.Placed) bool { return p.Node == n })
		})
	})
}

// pick lists the names of the topics that f holds for, oldest first.
func (s *State) pick(f func(*Topic) bool) (names []string) {
	for t := range s.Topics.Values() {
		if f(t) {
			names = append(names, string(t.Name))
		}
	}
	return names
}

// sample names the first few.
func sample(names []string) string {
	const few = 5
	if len(names) <= few {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:few], ", "), len(names)-few)
}
