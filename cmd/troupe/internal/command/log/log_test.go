package log

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/wal/directory"
)

// catalogWith returns a catalog with these topics.
func catalogWith(topics ...*catalog.Topic) *catalog.State {
	s := &catalog.State{}
	for _, t := range topics {
		s.Topics = s.Topics.With(t.ID, t)
	}
	return s
}

// TestPeersAreAskedFirst checks that a loss is accepted only if an intact catalog shows that there
// is no other replica.
func TestPeersAreAskedFirst(t *testing.T) {
	stored := directory.Stored{Partition: id.Partition{Topic: 16}, Replica: 2}
	own, other := partitions.Placed{Replica: 2, Node: 1}, partitions.Placed{Replica: 3, Node: 2}
	state := func(a catalog.Assignment) *catalog.State {
		return catalogWith(&catalog.Topic{ID: 16, Partitions: []catalog.Assignment{a}})
	}
	alone := state(catalog.Assignment{Replicas: []partitions.Placed{own}})
	for want, l := range map[string]*logs{
		"":            {catalog: alone},
		"no readable": {},
		"repair it":   {catalog: alone, catalogDamaged: true},
		"replica 3":   {catalog: state(catalog.Assignment{Replicas: []partitions.Placed{own, other}})},
		"on broker":   {catalog: state(catalog.Assignment{Replicas: []partitions.Placed{own}, Leaving: []partitions.Placed{other}})},
		"replica 3 o": {catalog: state(catalog.Assignment{Replicas: []partitions.Placed{other}})},
		"is not in":   {catalog: &catalog.State{}},
	} {
		if got := l.peers(stored); (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// TestNamesAreUnknownWithoutCatalog checks that a directory without a catalog replica names its
// logs by topic ID.
func TestNamesAreUnknownWithoutCatalog(t *testing.T) {
	stored := []directory.Stored{{Partition: id.Partition{Topic: 16, Number: 1}, Replica: 2}, {Partition: id.Partition{Topic: 17}, Replica: 5}}
	knows := catalogWith(&catalog.Topic{ID: 16, Name: "pets"}, &catalog.Topic{ID: 17, Name: "big"})
	without := "--partition big/0: cannot resolve topic names because DIR has no readable catalog " +
		"(cluster metadata); use the topic ID from `troupe topic list`; available logs: t16/1, t17/0"
	for _, c := range []struct {
		partition string
		catalog   *catalog.State
		problem   string
	}{
		{"big/0", nil, without}, {"t17/0", nil, ""}, {"big/0", knows, ""}, {"t17/0", knows, ""},
		{"big/3", knows, "--partition big/3: no such log in DIR; available logs: pets/1, big/0"},
	} {
		l := &logs{Offline: &directory.Offline{Replicas: stored}, directory: "DIR", catalog: c.catalog}
		problem := ""
		if err := l.choose(c.partition); err != nil {
			problem = err.Error()
		} else if len(l.Replicas) != 1 || l.Replicas[0].Replica != 5 {
			t.Errorf("%s: chose %v", c.partition, l.Replicas)
		}
		if diff := cmp.Diff(c.problem, problem); diff != "" {
			t.Error(diff)
		}
	}
}
