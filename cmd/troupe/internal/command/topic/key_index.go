package topic

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/display"
	"troupe/partitions/catalog"
)

// keyIndex is the state of a topic's index by key. A total is null unless every partition has reported its part.
type keyIndex struct {
	Partitioner string `json:"partitioner"`
	State       string `json:"state"` // ready, building or unknown
	Bytes       *int64 `json:"bytes"` // on the leaders' disks
	Missing     *int64 `json:"unindexed_offsets"`
	Misplaced   *int64 `json:"misplaced_records"`
	// MisplacedSoFar counts those of the partitions whose index is ready.
	MisplacedSoFar int64  `json:"misplaced_records_so_far"`
	Problem        string `json:"problem,omitempty"` // why the state is unknown
	Remedy         string `json:"remedy,omitempty"`  // for misplaced records
}

const misplacedRemedy = "set key.index to the partitioner that wrote them, or copy the records to a new indexed topic"

// keyIndexOf returns nil if the topic has no index.
func keyIndexOf(ctx context.Context, broker *client.Client, topic *protocol.DescribeTopicResponse) *keyIndex {
	partitioner := settingsOf(topic).KeyPartitioner()
	if topic.SettingsHidden {
		placement, _ := broker.KeyPlacement(ctx, topic.Topic) // after an error, the index is hidden like the setting
		partitioner = placement.Partitioner
	}
	if partitioner == 0 {
		return nil
	}
	resp, err := broker.DescribeKeyIndex(ctx, topic.Topic)
	if err != nil {
		return &keyIndex{Partitioner: partitioner.String(), State: "unknown", Problem: cli.OneLine(err)}
	}
	return sumKeyIndex(resp)
}

func sumKeyIndex(resp *protocol.DescribeKeyIndexResponse) *keyIndex {
	x := &keyIndex{Partitioner: resp.Partitioner}
	var bytes, missing int64
	for _, p := range resp.Partitions {
		if p.Err != nil {
			x.Problem = cmp.Or(x.Problem, p.Err.Message, p.Err.Name)
			continue
		}
		if bytes, missing = bytes+p.Bytes, missing+p.Missing; p.Missing == 0 {
			x.MisplacedSoFar += p.Misplaced
		}
	}
	switch {
	case x.Problem != "":
		x.State = "unknown"
	case missing > 0:
		x.State, x.Bytes, x.Missing = "building", &bytes, &missing
	default:
		x.State, x.Bytes, x.Missing, x.Misplaced = "ready", &bytes, &missing, new(x.MisplacedSoFar)
	}
	if x.MisplacedSoFar > 0 {
		x.Remedy = misplacedRemedy
	}
	return x
}

// text describes the index in a paragraph. x may be nil.
func (x *keyIndex) text() string {
	if x == nil {
		return ""
	}
	var b strings.Builder
	fmt.Fprintf(&b, "\nindex by key: partitioner %s, ", view.Printable(x.Partitioner))
	switch x.State {
	case "unknown":
		fmt.Fprintf(&b, "state unknown: %s\n", x.Problem)
	case "building":
		fmt.Fprintf(&b, "building, %s to go, %s on disk so far\n", display.Plural(*x.Missing, "offset"), display.BytesText(*x.Bytes))
	default:
		fmt.Fprintf(&b, "ready, %s on disk\n", display.BytesText(*x.Bytes))
	}
	count := display.Plural(x.MisplacedSoFar, "record")
	switch {
	case x.Misplaced == nil && x.MisplacedSoFar == 0:
		count = "not counted yet"
	case x.Misplaced == nil:
		count = "at least " + count
	case x.MisplacedSoFar == 0:
		count = "none"
	}
	if x.Remedy != "" {
		count += " in the wrong partition, which reads by key do not find; " + x.Remedy
	}
	return b.String() + "misplaced keys: " + count + "\n"
}

// noteKeyIndexChange says what a change of key.index means beyond the table of settings.
func noteKeyIndexChange(s *cli.Session, described *protocol.DescribeTopicResponse, after *catalog.Topic, dryRun bool) {
	_, hasOwnAge := after.Settings[catalog.RetentionMillis]
	switch was, now := settingsOf(described).KeyPartitioner(), after.KeyPartitioner(); {
	case was == now || described.SettingsHidden:
	case now != 0:
		fmt.Fprintf(s.Hints(s.Problems), "note: an indexed topic accepts only keys that the %v partitioner has placed, keeps its "+
			"partition count, and inherits no retention; `troupe topic describe %s` shows the index and any misplaced older keys\n",
			now, described.Topic)
	case dryRun && !hasOwnAge: // a broker does not describe what an indexed topic would inherit
		fmt.Fprintf(s.Problems, "note: if a Kafka client has created the topic, it would inherit the cluster's retention again, so "+
			"the broker refuses this change until the topic has its own; add --set %s=-1 to keep all records\n", catalog.RetentionMillis)
	}
}
