package mirror

import (
	"errors"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

var now = time.UnixMilli(1_700_000_000_000)

// stored returns the commit of p as a broker returns it after some time.
func stored(p Progress, partition int32, age time.Duration) protocol.GroupOffset {
	c := p.Commit("orders", 17, partition)
	return protocol.GroupOffset{
		Topic: c.Topic, Partition: c.Partition, Offset: c.Offset, Metadata: c.Metadata,
		Time: id.Timestamp(now.Add(-age).UnixMilli()),
	}
}

func TestProgressEncoding(t *testing.T) {
	p := Progress{Copied: 7, SourceEnd: 9, Oldest: 5, Blocked: true, Gaps: []Gap{{1, 3}}, Error: "e", Updated: now}
	commit := stored(p, 2, 0)
	const want = `{"source_end":9,"oldest":5,"blocked":true,"gaps":[{"first":1,"next":3}],"error":"e"}`
	if commit.Offset != 7 || commit.Metadata != want {
		t.Errorf("got %+v", commit)
	}
	if diff := cmp.Diff(p, Decode([]protocol.GroupOffset{commit})["orders"][2]); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
	commit.Metadata = "" // as after `troupe group reset`
	if got := Decode([]protocol.GroupOffset{commit})["orders"][2]; got.Error == "" {
		t.Errorf("an overwritten commit decodes to %+v", got)
	}
}

func TestLargestProgressFitsInACommit(t *testing.T) {
	const far = math.MaxInt64 - 1000
	p := Progress{SourceEnd: far, Oldest: far, Blocked: true, Error: strings.Repeat("<", 5000)}
	for i := range id.Offset(100) {
		p.AddGap(far+2*i, far+2*i+1)
		p.AddGap(far+2*i, far+2*i+1)
	}
	if first, last := p.Gaps[0], p.Gaps[len(p.Gaps)-1]; first != (Gap{far, far + 1}) || last != (Gap{far + 30, far + 199}) {
		t.Errorf("got the gaps %v", p.Gaps)
	}
	if n := len(p.Commit("orders", 17, 0).Metadata); n > 4096 {
		t.Errorf("the metadata has %d bytes", n)
	}
}

func TestStatus(t *testing.T) {
	behind := Progress{Copied: 200, SourceEnd: 1400}
	for _, c := range []struct {
		phase   string
		second  Progress
		age     time.Duration
		err     error
		summary string
		notices []string // parts, one for each notice
	}{
		{phase: "loading", second: behind, age: StaleAfter, summary: "lag 2,400",
			notices: []string{"1 topic (orders) with a total lag of 2,400"}},
		{phase: "loading", second: Progress{Copied: 5, SourceEnd: 3, Blocked: true}, summary: "lag 1,200 (blocked)",
			notices: []string{"lag of 1,200"}},
		{phase: "loading", age: 5 * time.Minute, summary: "stale (lag 1,200 as of 5m0s ago)",
			notices: []string{"at least 1,200", "is stale"}},
		{phase: "loading", second: Progress{Error: "truncated", Gaps: []Gap{{2, 5}}}, age: time.Hour,
			summary: "lag 1,200 (stopped), 3 lost", notices: []string{"at least", "an error", "deleted records"}},
		{phase: "loading", err: errors.New("denied"), summary: "lag unknown", notices: []string{"at least 0", "is unknown"}},
		{phase: "loaded", age: time.Hour, summary: "cut over"},
		{phase: "loaded", second: Progress{Error: "late write"}, summary: "cut over", notices: []string{"an error"}},
	} {
		topics := []protocol.MetadataTopic{
			{Topic: "plain"}, {Topic: "orders", Mirror: c.phase, Partitions: make([]protocol.MetadataPartition, 2)},
		}
		all := Statuses(topics, func() ([]protocol.GroupOffset, error) {
			return []protocol.GroupOffset{stored(behind, 0, 0), stored(c.second, 1, c.age)}, c.err
		}, now)
		if got := all["orders"].Summary(); len(all) != 1 || got != c.summary {
			t.Errorf("got %d mirrors and %q, want %q", len(all), got, c.summary)
		}
		if got := Notices(all); !slices.EqualFunc(got, c.notices, strings.Contains) {
			t.Errorf("%s: got the notices %q, want %q", c.summary, got, c.notices)
		}
	}
}
