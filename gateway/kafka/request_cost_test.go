package kafka

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"troupe/partitions"
)

// listingBroker counts the calls of Cluster, which visits every replica of a real broker.
type listingBroker struct {
	stubBroker
	scans *int
}

func (b listingBroker) Brokers() partitions.ClusterView { return b.stubBroker.Cluster() }

func (b listingBroker) Cluster() partitions.ClusterView {
	*b.scans++
	return b.Brokers()
}

func TestNoRequestBuildsTheHealthView(t *testing.T) {
	for _, numbers := range []Numbers{OneAddress{Host: "here", Port: 1}, Advertised{}} {
		for i := range apis {
			a, b := &apis[i], listingBroker{newStubBroker(t, partitions.ErrNotReady), new(int)}
			s, shared, _ := newTestSession(b)
			s.numbers = numbers
			_, err := s.Take(encodeFullRequest(a, a.maxVersion), shared.Bytes.Hold(), time.Time{})
			if err != nil || *b.scans > 0 {
				t.Errorf("%s called Cluster %d times: %v", a.name, *b.scans, err)
			}
		}
	}
}

func TestSelectionOmitsUnknownAndRepeatedPartitions(t *testing.T) {
	s := newSelection(newStubBroker(t, nil).state, false)
	s.add("ab", []int32{1, 2, -1})
	s.add("unknown", []int32{0})
	s.add("ab", []int32{1, 0})
	got := map[string][]int32{}
	for topic, numbers := range s.topics() {
		got[string(topic.Name)] = numbers
	}
	if diff := cmp.Diff(map[string][]int32{"ab": {0, 1}}, got); diff != "" {
		t.Error(diff)
	}
}
