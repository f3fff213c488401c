package topic

import (
	"encoding/json"
	"strings"
	"testing"

	"troupe/gateway/protocol"
)

func TestKeyIndexShowsOnlyKnownFigures(t *testing.T) {
	type partition = protocol.KeyIndexPartition
	ready, misplaced, building := partition{Bytes: 100}, partition{Bytes: 100, Misplaced: 2}, partition{Bytes: 10, Missing: 1500, Misplaced: 7}
	down := partition{Err: protocol.NewError(protocol.CodeNotLeader, "partition 1 has no leader")}
	for _, c := range []struct {
		partitions []partition
		text, json string
	}{
		{[]partition{ready, ready}, "ready, 200 B on disk\nmisplaced keys: none\n", `"bytes":200,"unindexed_offsets":0,"misplaced_records":0,`},
		{[]partition{ready, misplaced}, "misplaced keys: 2 records in the wrong partition", `"misplaced_records":2,"misplaced_records_so_far":2,"remedy":"set`},
		{[]partition{ready, building}, "1,500 offsets to go, 110 B on disk so far\nmisplaced keys: not counted yet\n", `"unindexed_offsets":1500,"misplaced_records":null`},
		{[]partition{ready, down}, "state unknown: partition 1 has no leader\nmisplaced keys: not counted yet\n", `"bytes":null,"unindexed_offsets":null,"misplaced_records":null`},
		{[]partition{misplaced, down}, "misplaced keys: at least 2 records", `"misplaced_records":null,"misplaced_records_so_far":2`},
	} {
		x := sumKeyIndex(&protocol.DescribeKeyIndexResponse{Partitioner: "java", Partitions: c.partitions})
		encoded, err := json.Marshal(x)
		if err != nil || !strings.Contains(x.text(), c.text) || !strings.Contains(string(encoded), c.json) {
			t.Errorf("%+v:%s%s, %v\nwant %q and %s", c.partitions, x.text(), encoded, err, c.text, c.json)
		}
	}
}
