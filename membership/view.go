package membership

import (
	"fmt"
	"slices"

	"troupe/partitions/id"
)

// Member is one broker of a cluster.
type Member struct {
	Node        id.Node
	Incarnation uint64     // increases with every start; of two members with one node, the higher is current
	Nonce       uint64     // random for each start; two nonces with one incarnation mean two copies of a data directory
	Cluster     id.Cluster // 0: none yet
	Epoch       id.Epoch   // of the catalog that it follows
	Gateway     string     // host:port for clients
	Peer        string     // host:port for other brokers; empty while it has none
	Gossip      string     // ip:port of its gossip
	Rack        string     // brokers of one rack may fail together; empty: unknown
	Version     string     // of the program
	Catalog     bool       // it holds a replica of the catalog's partition
	Level       id.Level   // the highest feature level that it knows; 0 means the first
	HoldsLevel  bool       // it keeps the cluster at its current feature level
	Alive       bool
	Left        bool // it left gracefully, as opposed to failing
}

// View is the membership at one moment. It is immutable.
type View struct {
	version uint64
	members []Member // ordered by node, each node once
}

// NewView returns a view of members, given in any order. Of several with the same node it keeps the
// one with the highest incarnation.
func NewView(version uint64, members []Member) *View {
	sorted := slices.Clone(members)
	slices.SortStableFunc(sorted, func(a, b Member) int {
		switch {
		case a.Node != b.Node && a.Node < b.Node, a.Node == b.Node && a.Incarnation > b.Incarnation:
			return -1
		case a.Node == b.Node && a.Incarnation == b.Incarnation:
			return 0
		}
		return 1
	})
	sorted = slices.CompactFunc(sorted, func(a, b Member) bool { return a.Node == b.Node })
	return &View{version: version, members: sorted}
}

// Version returns the view's number, which increases within one feed.
func (v *View) Version() uint64 { return v.version }

// Members returns a copy of all members, ordered by node.
func (v *View) Members() []Member { return slices.Clone(v.members) }

// Member returns the member of a node; found is false when the view has none.
func (v *View) Member(node id.Node) (m Member, found bool) {
	i, found := slices.BinarySearchFunc(v.members, node, func(m Member, n id.Node) int {
		switch {
		case m.Node < n:
			return -1
		case m.Node > n:
			return 1
		}
		return 0
	})
	if !found {
		return Member{}, false
	}
	return v.members[i], true
}

// Admits checks whether a broker that claims to be this start of a node may be accepted as that
// node. It returns ErrTwin, which is permanent, if a later start is known, or another with the same
// incarnation. It returns ErrContested, which may be temporary, if an earlier start is still alive.
// It accepts a node that is not in the view, because gossip may lag.
func (v *View) Admits(node id.Node, incarnation, nonce uint64) error {
	known, found := v.Member(node)
	switch {
	case !found, incarnation == known.Incarnation && nonce == known.Nonce:
		return nil
	case incarnation <= known.Incarnation:
		return fmt.Errorf("broker %v has incarnation %d, but incarnation %d was already seen: %w",
			node, incarnation, known.Incarnation, ErrTwin)
	case known.Alive:
		return fmt.Errorf("broker %v has started as incarnation %d, but is still running as the earlier "+
			"incarnation %d: %w", node, incarnation, known.Incarnation, ErrContested)
	}
	return nil
}

// same reports whether two views have the same members.
func (v *View) same(w *View) bool { return slices.Equal(v.members, w.members) }

// Feed provides the newest view. View may be called from any goroutine and does not block.
type Feed interface {
	View() *View
}

// Single returns the feed of a single-broker cluster, in which m is always alive.
func Single(m Member) Feed {
	m.Alive = true
	return single{NewView(1, []Member{m})}
}

type single struct{ view *View }

// View implements Feed.
func (s single) View() *View { return s.view }
