package cluster

import (
	"bytes"
	"strings"
	"testing"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// TestVerifyShows checks that each partition's result and its location are printed.
func TestVerifyShows(t *testing.T) {
	one := func(verdict string, offset int) protocol.ComparedReplica {
		return protocol.ComparedReplica{Node: 0xa1, Verdict: verdict, Index: 7, Offset: id.Offset(offset), Reason: "its broker cannot be reached"}
	}
	var all []verified
	for _, replicas := range [][]protocol.ComparedReplica{
		{one("equal", 0), one("equal", 0), one("equal", 0)},
		{one("equal", 0), one("differs", 42), one("equal", 0)},
		{one("equal", 0), one("differs", -1), one("uncompared", 0)},
		{one("uncompared", 0)},
	} {
		v := verified{Topic: "pets"}
		v.add(&protocol.CompareReplicasResponse{LogStart: 5, HighWatermark: 50, Replicas: replicas}, true)
		v.add(&protocol.CompareReplicasResponse{LogStart: 6, HighWatermark: 60, Replicas: replicas}, false)
		all = append(all, v)
	}
	var out, problems bytes.Buffer
	s := &cli.Session{Session: terminal.Session{Output: "table", Out: &out, Problems: &problems}}
	if err := showVerified(s, all, "everything"); err != nil {
		t.Fatal(err)
	}
	for _, w := range []string{
		"3 of 3    5 to 50  equal", "differs at offset 42 on broker 00000000000000a1",
		"2 of 3    5 to 50  differs at entry 7 on broker 00000000000000a1; broker 00000000000000a1 not compared: its broker cannot be reached",
		"0 of 1    5 to 50  one replica, nothing to compare",
	} {
		if !strings.Contains(out.String(), w) {
			t.Errorf("%q is not in\n%s", w, &out)
		}
	}
	if !all[0].ok() || all[1].ok() || all[2].ok() || !all[3].ok() {
		t.Errorf("%+v", all)
	}
	if err := differingError(2, 4); err.Error() != "2 of 4 partitions differ or could not be compared" {
		t.Error(err)
	}
}
