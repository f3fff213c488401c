package kafka

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// sizedBroker reports 100 bytes plus the partition number for its own replicas, and 500 for
// leaders.
type sizedBroker struct{ *scripted }

func (sizedBroker) Describe(p id.Partition, done func(partitions.Status)) {
	done(partitions.Status{Log: partitions.LogSize{Bytes: 500 + int64(p.Number)}})
}

func (sizedBroker) DescribeHere(p id.Partition, done func(partitions.Status)) {
	done(partitions.Status{Log: partitions.LogSize{Bytes: 100 + int64(p.Number)}})
}

// A broker reports the sizes of its own replicas. In single-address mode it reports every
// partition.
func TestLogDirsAreTheBrokersOwn(t *testing.T) {
	b := sizedBroker{newScripted(t, nil)}
	b.change(t, catalog.Enlist{Node: 2, Level: catalog.NewestLevel})
	b.change(t, catalog.CreateTopic{Name: "two", Partitions: 3, Placements: [][]id.Node{{2}, {1}, {2}}, At: 1})
	for name, c := range map[string]struct {
		numbers Numbers
		want    map[int32]int64
	}{
		"one by one":  {twoBrokers{}, map[int32]int64{1: 101}},
		"one address": {OneAddress{Host: "here", Port: 1}, map[int32]int64{0: 500, 1: 501, 2: 502}},
	} {
		s, shared, frames := newTestSession(b)
		s.numbers = c.numbers
		r := kmsg.NewPtrDescribeLogDirsRequest()
		r.Topics = []kmsg.DescribeLogDirsRequestTopic{{Topic: "two", Partitions: []int32{0, 1, 2}}}
		submit(t, s, shared, r)
		got := map[int32]int64{}
		for _, p := range read[*kmsg.DescribeLogDirsResponse](t, r, (*frames)[0]).Dirs[0].Topics[0].Partitions {
			got[p.Partition] = p.Size
		}
		if d := cmp.Diff(c.want, got); d != "" {
			t.Errorf("%s (-want +got):\n%s", name, d)
		}
	}
}
