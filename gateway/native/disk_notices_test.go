package native

import (
	"strings"
	"testing"

	"troupe/partitions"
	"troupe/partitions/catalog"
)

func TestDiskNotices(t *testing.T) {
	view := partitions.ClusterView{FillingDisks: make([]partitions.FillingDisk, 100)}
	view.FillingDisks[0].Percent, view.FillingDisks[1].Deferred = 85, true
	got := diskNotices(&catalog.State{ClusterSettings: map[string]string{catalog.AutoBalanceEnable: "false"}}, view)
	for i, want := range map[int]string{0: "85%", 1: catalog.AutoBalanceEnable, 2: "add a broker", 10: "100 brokers"} {
		if len(got) != maxDiskNotices+1 || !strings.Contains(got[i], want) {
			t.Fatalf("notice %d lacks %q: %q", i, want, got)
		}
	}
}

func TestDrainNotices(t *testing.T) {
	for name, c := range map[string]struct {
		state catalog.NodeState
		disk  partitions.FillingDisk
		want  bool
	}{
		"another disk fills": {catalog.Draining, partitions.FillingDisk{Node: testNode + 1}, true},
		"its own disk fills": {catalog.Draining, partitions.FillingDisk{Node: testNode}, false},
		"moves would help":   {catalog.Draining, partitions.FillingDisk{Node: testNode + 1, Deferred: true}, false},
		"no drain":           {catalog.Active, partitions.FillingDisk{Node: testNode + 1}, false},
	} {
		state := newFakeBroker(t, topic("orders", 1)).Catalog()
		state.Nodes[testNode].State = c.state
		got := drainNotices(state, partitions.ClusterView{FillingDisks: []partitions.FillingDisk{c.disk}})
		if strings.Contains(strings.Join(got, ""), "wait for disk space") != c.want {
			t.Errorf("%s: %q", name, got)
		}
	}
}
