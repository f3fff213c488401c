package actors

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"troupe/actors/internal/bucket"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/sorted"
)

// routingTable is the state that the catalog actor publishes. Reading it never blocks.
type routingTable struct {
	// published is never nil. Only the catalog actor writes it.
	published atomic.Pointer[routingView]
	// latest is the newest catalog state known here, from the local replica or from the catalog's
	// leader. It may be newer than published.state. It is nil until the catalog has opened.
	latest atomic.Pointer[catalog.State]
	// problem says why the catalog does not advance, or is nil.
	problem atomic.Pointer[string]
	// strays lists the replicas on this disk that the catalog does not know, or is nil.
	strays atomic.Pointer[string]
	bucket *bucket.Access // nil in tests without a node
	// disk receives the feature level of every newer state. It is nil in tests without a node.
	disk Disk
}

// table holds the addresses of a topic's replicas here, by partition number; nil for partitions without one.
type table = sorted.Map[id.TopicID, []*address]

// routingView is an immutable routing table, with the catalog state that it was built from.
type routingView struct {
	state *catalog.State
	table table

	listed sync.Once
	list   []*address // the result of addresses
	live   []*address // the result of liveAddresses
}

func newRoutingTable() *routingTable {
	b := &routingTable{}
	b.published.Store(newRoutingView(catalog.NewStateMachine().State(), table{}))
	return b
}

func newRoutingView(state *catalog.State, t table) *routingView {
	return &routingView{state: state, table: t}
}

// find returns the address of a partition's replica here, or nil.
func (v *routingView) find(p id.Partition) *address {
	if numbered := v.table.At(p.Topic); p.Number >= 0 && int(p.Number) < len(numbered) {
		return numbered[p.Number]
	}
	return nil
}

// addresses returns all addresses, ordered by partition. It builds the list on the first call,
// because most views are replaced unread while topics are created.
func (v *routingView) addresses() []*address {
	v.listed.Do(func() {
		for numbered := range v.table.Values() {
			for _, a := range numbered {
				if a != nil {
					v.list = append(v.list, a)
				}
			}
		}
		if v.live = v.list; v.state != nil && v.state.Deleted.Len() > 0 {
			v.live = slices.DeleteFunc(slices.Clone(v.list), func(a *address) bool {
				return v.state.Deleted.At(a.partition.Topic) != nil
			})
		}
	})
	return v.list
}

// liveAddresses is addresses without those of deleted topics, which do not count for the broker's health.
func (v *routingView) liveAddresses() []*address {
	v.addresses()
	return v.live
}

// tableEdits collects the changes to the table until they are published.
type tableEdits struct {
	table table                     // as last published
	edits map[id.TopicID][]*address // copies, of the topics that have changed
}

// set routes a partition's requests to an address. nil means that this broker has no replica of it.
func (r *tableEdits) set(p id.Partition, a *address) {
	numbered, copied := r.edits[p.Topic]
	if !copied {
		numbered = slices.Clone(r.table.At(p.Topic))
	}
	for int(p.Number) >= len(numbered) {
		numbered = append(numbered, nil)
	}
	numbered[p.Number] = a
	if r.edits == nil {
		r.edits = map[id.TopicID][]*address{}
	}
	r.edits[p.Topic] = numbered
}

// unset undoes set, unless the partition has another address by now.
func (r *tableEdits) unset(a *address) {
	numbered, copied := r.edits[a.partition.Topic]
	if !copied {
		numbered = r.table.At(a.partition.Topic)
	}
	if at := int(a.partition.Number); at < len(numbered) && numbered[at] == a {
		r.set(a.partition, nil)
	}
}

// publish returns the table with all changes.
func (r *tableEdits) publish() table {
	for _, topic := range slices.Sorted(maps.Keys(r.edits)) {
		if numbered := r.edits[topic]; slices.ContainsFunc(numbered, func(a *address) bool { return a != nil }) {
			r.table = r.table.With(topic, numbered)
		} else {
			r.table = r.table.Without(topic)
		}
	}
	clear(r.edits)
	return r.table
}

// noteState stores a catalog state if it is newer than the known one, and reports whether it was.
// After a restart the catalog's replica replays old entries, whose states are not newer.
func (b *routingTable) noteState(state *catalog.State) bool {
	for {
		last := b.latest.Load()
		if last != nil && last.Version >= state.Version {
			return false
		}
		if b.latest.CompareAndSwap(last, state) {
			if b.disk != nil {
				b.disk.SetFeatureLevel(state.Level)
			}
			return true
		}
	}
}

// problems returns messages about why partitions of this broker do not serve, in partition order.
func (b *routingTable) problems() []string {
	var all []string
	if p := b.problem.Load(); p != nil {
		all = append(all, "catalog: "+*p)
	}
	if p := b.strays.Load(); p != nil {
		all = append(all, *p)
	}
	v := b.published.Load()
	for _, a := range v.liveAddresses() {
		if p := a.readProblem(); p != "" && !isQuarantined(p) { // see damageProblems
			all = append(all, v.title(a)+": "+p)
		}
	}
	if p := v.compactionProblem(); p != "" {
		all = append(all, p)
	}
	denial, purge := b.bucket.Problems()
	if denial != nil { // all tiered partitions report the same
		all = append(all, *denial)
	} else if p := v.tierProblem(); p != "" {
		all = append(all, p)
	}
	if purge != nil {
		all = append(all, *purge)
	}
	return append(all, v.deadLetterProblems()...)
}

// title names a partition by its topic's name.
func (v *routingView) title(a *address) string {
	if t := v.state.Topics.At(a.partition.Topic); t != nil {
		return fmt.Sprintf("topic %s, partition %d", t.Name, a.partition.Number)
	}
	return a.name
}
