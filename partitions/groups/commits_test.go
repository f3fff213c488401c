package groups

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

var (
	first  = id.Partition{Topic: 16, Number: 0}
	second = id.Partition{Topic: 16, Number: 1}
	other  = id.Partition{Topic: 17, Number: 0}
)

func committing(group string, all ...Commit) *CommitOffsets {
	return &CommitOffsets{Group: group, Epoch: -1, Offsets: all}
}

func (h *host) committed(group string, p id.Partition) id.Offset {
	h.t.Helper()
	a := ask[*Fetched](h, &FetchOffsets{Group: group, Partitions: []id.Partition{p}})
	if len(a.Offsets) == 0 {
		return -1
	}
	return a.Offsets[0].Offset
}

// topics makes a catalog of topics with two partitions each.
func topics(next id.TopicID, all ...id.TopicID) *catalog.State {
	s := &catalog.State{NextTopic: next}
	for _, t := range all {
		name := id.Topic("topic-" + t.String())
		s.Topics = s.Topics.With(t, &catalog.Topic{ID: t, Name: name, Partitions: make([]catalog.Assignment, 2)})
		s.ByName = s.ByName.With(name, t)
	}
	return s
}

func TestCommitsOfToolsOutliveTheLeader(t *testing.T) {
	h := newHost(t, Limits{})
	a := ask[*Committed](h, committing("g", Commit{Partition: second, Offset: 7, LeaderEpoch: 2, Metadata: "m"}, Commit{Partition: first, Offset: 5}))
	if a.Err != nil || a.Errors != nil {
		t.Fatalf("%+v", a)
	}
	h.failOver()
	want := []Commit{{Partition: first, Offset: 5, At: h.now.Time}, {Partition: second, Offset: 7, LeaderEpoch: 2, Metadata: "m", At: h.now.Time}}
	if diff := cmp.Diff(want, ask[*Fetched](h, &FetchOffsets{Group: "g", All: true}).Offsets); diff != "" {
		t.Error(diff)
	}
	if got := ask[*Fetched](h, &FetchOffsets{Group: "unknown", All: true}); got.Err != nil || got.Offsets != nil {
		t.Errorf("a group that is not there has committed nothing, got %+v", got)
	}
	if a := ask[*Committed](h, &DeleteOffsets{Group: "g", Partitions: []id.Partition{second}}); a.Err != nil || h.committed("g", second) != -1 {
		t.Errorf("%+v", a)
	}
	if got := ask[*Listed](h, &List{}).Groups; !cmp.Equal(got, []Summary{{Name: "g"}}) {
		t.Errorf("%+v", got)
	}
	if a := ask[*Done](h, &Delete{Group: "g"}); a.Err != nil || len(h.machine.groups) != 0 {
		t.Errorf("%+v", a)
	}
	if a := ask[*Done](h, &Delete{Group: "g"}); !errors.Is(a.Err, ErrUnknownGroup) {
		t.Errorf("%+v", a)
	}
}

func TestBadCommits(t *testing.T) {
	h := newHost(t, Limits{Groups: 2, GroupBytes: 10_000})
	h.c.Know(topics(17, 16))
	a := ask[*Committed](h, committing("g", Commit{Partition: first, Offset: 5}, Commit{Partition: other},
		Commit{Partition: second, Metadata: strings.Repeat("x", 4097)}, Commit{Partition: id.Partition{Topic: 16, Number: 2}}))
	for i, want := range []error{nil, partitions.ErrUnknownTopic, ErrMetadataTooLong, partitions.ErrUnknownTopic} {
		if !errors.Is(a.Errors[i], want) {
			t.Errorf("commit %d: %v, want %v", i, a.Errors[i], want)
		}
	}
	if h.committed("g", first) != 5 || h.committed("g", second) != -1 {
		t.Error("one bad commit decides about the others")
	}
	ask[*Committed](h, committing("h", Commit{Partition: first}))
	for _, c := range []struct {
		q    *CommitOffsets
		want error
	}{
		{committing(""), ErrInvalidGroup},
		{committing(strings.Repeat("g", 10_000)), ErrInvalidGroup},
		{committing("a\nb"), ErrInvalidGroup},
		{committing("a\xff"), ErrInvalidGroup},
		{committing("third"), ErrTooManyGroups},
		{&CommitOffsets{Group: "g", Member: "m", Epoch: 3}, ErrUnknownMember},
	} {
		if a := ask[*Committed](h, c.q); !errors.Is(a.Err, c.want) {
			t.Errorf("%.20q: %v, want %v", c.q.Group, a.Err, c.want)
		}
	}
	long := strings.Repeat("x", 4096)
	ask[*Committed](h, committing("g", Commit{Partition: first, Metadata: long}))
	ask[*Committed](h, committing("g", Commit{Partition: second, Metadata: long}))
	if a := ask[*Committed](h, committing("h", Commit{Partition: first, Metadata: long}, Commit{Partition: second, Metadata: long}, Commit{Partition: first, Metadata: long})); !errors.Is(a.Err, ErrGroupFull) {
		t.Errorf("%v", a.Err)
	}
}

func TestAllGroupsTogetherHaveALimit(t *testing.T) {
	h := newHost(t, Limits{Bytes: 20_000})
	large := committing("", Commit{Partition: first, Metadata: strings.Repeat("x", 4000)})
	for n := range 6 {
		large.Group = fmt.Sprint("group ", n)
		want := error(nil)
		if n > 3 {
			want = ErrTooManyGroups
			h.pass(remeasureAfter)
		}
		expect(t, large.Group, ask[*Committed](h, large).Err, want)
	}
	expect(t, "the same again", ask[*Committed](h, committing("group 0", large.Offsets...)).Err, nil)
	ask[*Done](h, &Delete{Group: "group 1"})
	h.pass(remeasureAfter)
	expect(t, "after a deletion", ask[*Committed](h, large).Err, nil)
}

// TestClocksBehindMakeNothingOld has a leader whose clock is a month behind take a commit.
func TestClocksBehindMakeNothingOld(t *testing.T) {
	h := newHost(t, Limits{})
	ask[*Committed](h, committing("a"))
	h.now.Time -= 30 * 24 * 3600 * 1000
	ask[*Committed](h, committing("b"))
	h.now.Time += 30 * 24 * 3600 * 1000
	h.failOver()
	h.pass(2 * sweepInterval)
	if got := h.machine.names(); !cmp.Equal(got, []string{"a", "b"}) {
		t.Errorf("there are %q", got)
	}
}

func TestWhatNobodyNeedsGoes(t *testing.T) {
	h := newHost(t, Limits{Kept: time.Hour, IdleGroups: 1})
	h.logStart = 9
	h.c.Know(topics(18, 16, 17))
	ask[*Committed](h, committing("a", Commit{Partition: first, Offset: 5}, Commit{Partition: other, Offset: 6}))
	h.pass(30 * time.Minute)
	ask[*Committed](h, committing("b", Commit{Partition: first, Offset: 5}, Commit{Partition: id.Partition{Topic: 17, Number: 1}, Offset: 6}))
	h.c.Know(topics(18, 16))
	h.run()
	if h.committed("a", other) != -1 || h.committed("a", first) != 5 {
		t.Error("offsets of a deleted topic stay, or others go")
	}
	h.pass(31 * time.Minute)
	if got := h.machine.names(); !cmp.Equal(got, []string{"b"}) {
		t.Errorf("after an hour there are %q", got)
	}
	h.c.Know(topics(16))
	h.run()
	if h.committed("b", first) != 5 {
		t.Error("a topic that is not known yet counts as deleted")
	}
	h.c.Know(topics(18, 16))
	h.pass(30 * time.Minute)
	if !h.c.Idle() {
		t.Error("there is nothing, and no rest")
	}
}
