package kafka

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The frame, which connections pass to writev, must refer to the broker's own batches.
func TestFetchedBatchesAreNotCopied(t *testing.T) {
	batches := [][]byte{batchOf(t, 1), batchOf(t, 1000), batchOf(t, 10)}
	s, shared, frames := newTestSession(instantBroker{stubBroker: newStubBroker(t, nil), batches: batches})
	for version := int16(4); version <= 12; version++ {
		r := kmsg.NewPtrFetchRequest()
		r.Version, r.MaxBytes = version, 1<<20
		r.Topics = []kmsg.FetchRequestTopic{{Topic: "ab", Partitions: []kmsg.FetchRequestTopicPartition{{PartitionMaxBytes: 1 << 20, CurrentLeaderEpoch: anyEpoch}}}}
		if _, err := s.Take(kmsg.NewRequestFormatter().AppendRequest(nil, r, 1)[4:], shared.Bytes.Hold(), time.Time{}); err != nil {
			t.Fatal(err)
		}
		found := 0
		for _, part := range (*frames)[len(*frames)-1] {
			if found < len(batches) && len(part) == len(batches[found]) && &part[0] == &batches[found][0] {
				found++
			}
		}
		if found != len(batches) {
			t.Errorf("version %d: %d of %d batches are sent from where they are", version, found, len(batches))
		}
	}
}

func TestPutMergesOnlyPartsThatAdjoin(t *testing.T) {
	b := []byte("abcdefghij")
	var w writer
	w.put([][]byte{b[0:2], b[2:3], b[3:4], b[5:6:7], b[6:8], b[8:10], nil, b[0:1]})
	if got, want := fmt.Sprintf("%s", w.frame[1:]), "[abcd f ghij  a]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
