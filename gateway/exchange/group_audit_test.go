package exchange

import (
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"troupe/gateway/access"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
)

// offsetBroker stores one offset of one group. Commits apply as they arrive, and responses wait for flush.
type offsetBroker struct {
	Broker
	state              catalog.State
	now                time.Duration
	commits            []id.Offset
	others             []groups.Commit // also returned by reads
	reads              int
	readErr, commitErr error
	responses          []func()
	log                strings.Builder
}

var auditedPartition = id.Partition{Topic: 16}

func newOffsetBroker(topic id.Topic) (*offsetBroker, Broker) {
	b := &offsetBroker{commits: []id.Offset{5}}
	b.state.Topics = b.state.Topics.With(16, &catalog.Topic{ID: 16, Name: topic})
	policy := &access.Policy{Audit: access.NewAudit(slog.New(slog.NewJSONHandler(&b.log, nil)))}
	return b, Audited(b, policy.Begin(access.Peer{}))
}

func (b *offsetBroker) Catalog() *catalog.State { return &b.state }
func (b *offsetBroker) Now() partitions.Moment  { return partitions.Moment{Elapsed: b.now} }

func (b *offsetBroker) DeleteRecords(_ id.Partition, _ partitions.DeleteRecords, done func(partitions.DeleteAnswer)) {
	done(partitions.DeleteAnswer{})
}

func (b *offsetBroker) Coordinate(q groups.Request, done func(groups.Answer)) func() {
	resp := q.Refuse(b.commitErr)
	switch q := q.(type) {
	case *groups.FetchOffsets:
		b.reads++
		resp = &groups.Fetched{Outcome: groups.Outcome{Err: b.readErr},
			Offsets: append(commitAt(0, b.commits[len(b.commits)-1]).Offsets, b.others...)}
	case *groups.CommitOffsets:
		b.commits = append(b.commits, q.Offsets[0].Offset)
	}
	b.responses = append(b.responses, func() { done(resp) })
	return func() {}
}

func (b *offsetBroker) flush() {
	for ; len(b.responses) > 0; b.responses = b.responses[1:] {
		b.responses[0]()
	}
}

func commitAt(epoch int32, offset id.Offset) *groups.CommitOffsets {
	return &groups.CommitOffsets{Group: "g", Epoch: epoch,
		Offsets: []groups.Commit{{Partition: auditedPartition, Offset: offset}}}
}

// commitSeries sends twenty commits that are step apart, and returns how many were logged.
func (b *offsetBroker) commitSeries(conn Broker, first, step id.Offset) int {
	b.log.Reset()
	for i := range id.Offset(20) {
		conn.Coordinate(commitAt(-1, first+i*step), func(groups.Answer) {})
		b.flush()
	}
	return strings.Count(b.log.String(), "group offsets set")
}

func TestRepeatedForwardResetsAreAudited(t *testing.T) {
	b, conn := newOffsetBroker("t")
	for i, step := range []struct {
		before groups.Request
		after  time.Duration
		want   int
	}{
		{commitAt(1, 6), 0, 10},
		{&groups.FetchOffsets{Group: "g"}, time.Hour, 0},
		{&groups.Describe{Group: "g"}, 0, 10},
		{&groups.FetchOffsets{Group: "g", All: true}, 0, 10},
		{commitAt(1, 450), time.Hour, 10},
		{commitAt(-1, 0), 0, 9},
	} {
		conn.Coordinate(step.before, func(groups.Answer) {})
		b.flush()
		b.now += step.after
		if got := b.commitSeries(conn, id.Offset(100*(i+1)), 1); got != step.want {
			t.Errorf("series %d: %d events, want %d", i, got, step.want)
		}
	}
}

func TestOffsetsInDeletedTopicsAreAudited(t *testing.T) {
	b, conn := newOffsetBroker("t")
	b.state.Deleted = b.state.Deleted.With(16, &catalog.DeletedTopic{Topic: b.state.Topics.At(16)})
	b.state.Topics = b.state.Topics.Without(16).With(17, &catalog.Topic{ID: 17, Name: "t"})
	b.others = []groups.Commit{{Partition: id.Partition{Topic: 17}, Offset: 2}}
	conn.Coordinate(&groups.Delete{Group: "g"}, func(groups.Answer) {})
	b.flush()
	for _, want := range []string{`"group":"g","before":"others=start,t@t17:0=2"`, `"deleted_topic_id":"t16","before":"t@t16:0=5"`} {
		if !strings.Contains(b.log.String(), want) {
			t.Errorf("no event has %s:\n%s", want, &b.log)
		}
	}
}

func TestResetsAreAuditedButProgressIsNot(t *testing.T) {
	b, conn := newOffsetBroker("t")
	leave := &groups.Leave{Group: "g", Members: []groups.Leaving{{Member: "m"}}}
	b.commitSeries(conn, 5, 0)
	for _, step := range []struct {
		name   string
		after  time.Duration
		q      groups.Request
		err    error
		reads  int
		logged string
	}{
		{"a member commits", 0, commitAt(1, 6), nil, 0, ""},
		{"a member leaves", 0, leave, nil, 0, ""},
		{"progress", time.Minute, commitAt(-1, 8), nil, 0, ""},
		{"more progress", time.Minute, commitAt(-1, 9), nil, 0, ""},
		{"slow progress", time.Hour, commitAt(-1, 10), nil, 1, ""},
		{"a rewind", 0, commitAt(-1, 2), nil, 1, `"before":"t@t16:0=10"`},
		{"a member moves on", 0, commitAt(1, 3), nil, 0, ""},
		{"a later reset", time.Hour, commitAt(-1, 20), nil, 1, `"before":"t@t16:0=3"`},
		{"a tool looks", 0, &groups.Describe{Group: "g"}, nil, 0, ""},
		{"and resets", 0, commitAt(-1, 25), nil, 1, `"before":"t@t16:0=20"`},
		{"and lists offsets", 0, &groups.FetchOffsets{Group: "g", All: true}, nil, 1, ""},
		{"and resets again", 0, commitAt(-1, 30), nil, 1, `"before":"t@t16:0=25"`},
		{"and removes a member", 0, leave, nil, 0, "group member removed"},
		{"a refused deletion", 0, &groups.Delete{Group: "g"}, groups.ErrUnknownGroup, 1, ""},
		{"a lost response", 0, &groups.Delete{Group: "g"}, partitions.ErrOutcomeUnknown, 1, `"unknown","before":"others=start,t@t16:0=30"`},
	} {
		b.log.Reset()
		b.now, b.reads, b.commitErr = b.now+step.after, 0, step.err
		conn.Coordinate(step.q, func(groups.Answer) {})
		b.flush()
		if got := b.log.String(); b.reads != step.reads || (got == "") != (step.logged == "") ||
			!strings.Contains(got, step.logged) {
			t.Errorf("%s: %d reads and event %q, want %d and %q", step.name, b.reads, got, step.reads, step.logged)
		}
	}
}

func TestCommitsWaitForAnAuditedOne(t *testing.T) {
	for readErr, want := range map[error][]id.Offset{nil: {5, 6, 7, 8, 1, 9}, partitions.ErrNotReady: {5}} {
		b, conn := newOffsetBroker("t")
		b.readErr = readErr
		responses := 0
		for _, q := range []groups.Request{commitAt(-1, 6), commitAt(-1, 7), commitAt(1, 8), commitAt(-1, 1),
			commitAt(-1, 9)} {
			conn.Coordinate(q, func(resp groups.Answer) {
				if errors.Is(resp.(*groups.Committed).Err, readErr) {
					responses++
				}
			})
		}
		b.flush()
		if !slices.Equal(b.commits, want) || responses != 5 || len(conn.(*audited).groups.waiting) > 0 {
			t.Errorf("read error %v: commits %v, want %v; %d responses", readErr, b.commits, want, responses)
		}
	}
}

func TestCommitHistoryIsBounded(t *testing.T) {
	var h commitHistory
	for n := range int32(3 * maxCommitHistory) {
		h.add("g", []offsetMove{{partition: id.Partition{Number: n}}}, 0)
	}
	if n := len(h.groups["g"]); n != h.size || n > maxCommitHistory+1 {
		t.Errorf("%d offsets, counted as %d", n, h.size)
	}
}

func TestRoutineTrimsAreCounted(t *testing.T) {
	for topic, want := range map[id.Topic]int{"orders": 3, "app-count-repartition": 1} {
		b, conn := newOffsetBroker(topic)
		for range 3 {
			conn.DeleteRecords(auditedPartition, partitions.DeleteRecords{}, func(partitions.DeleteAnswer) {})
		}
		if got := strings.Count(b.log.String(), "records deleted"); got != want {
			t.Errorf("%s: %d events, want %d", topic, got, want)
		}
	}
}
