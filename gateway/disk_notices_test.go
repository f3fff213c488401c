package gateway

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
