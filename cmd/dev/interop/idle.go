package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// idleTime is how long the consumers stay at the end of the idle topic before it gets a new record.
const idleTime = 3 * time.Second

// readIdle returns a scenario in which each client reads, in a group, the topic that prepare writes.
func readIdle(prepare func(context.Context, *idleLog) error) func(context.Context, *trial) ([]outcome, error) {
	return func(ctx context.Context, t *trial) ([]outcome, error) {
		log, err := t.newIdleLog()
		if err != nil {
			return nil, err
		}
		if err := prepare(ctx, log); err != nil {
			return nil, err
		}
		return log.readWithEachClient(ctx)
	}
}

// idleReader is one client that reads the idle topic.
type idleReader struct {
	*session
	*reading
	fetches *fetchMonitor
}

// readWithEachClient has each client read to the end, commit and wait there. It then appends a
// record, which a client misses if its position is beyond the end.
func (l *idleLog) readWithEachClient(ctx context.Context) ([]outcome, error) {
	end, err := l.end(ctx)
	if err != nil {
		return nil, err
	}
	afterRecords := l.records[len(l.records)-1].offset + 1
	l.logf("the topic has %d records below offset %d, and ends at offset %d", len(l.records), afterRecords, end)
	readers := map[*session]idleReader{}
	for _, c := range l.clients {
		r := idleReader{newSession(c), newReading(), &l.cluster.fetches}
		r.onEvent, readers[r.session] = r.apply, r
		if err := l.cluster.commit(ctx, c.name, idleTopic, []int64{0}, -1); err != nil {
			return nil, err
		}
		if err := l.startSession(ctx, r.session, idleTopic, 0); err != nil {
			return nil, err
		}
		r.command("set client.id " + c.name)
		r.command("set isolation.level read_committed")
		r.command("join " + groupMember)
	}
	await := func(step string, condition func(idleReader) error) {
		l.step(step, func(s *session) {
			s.await(ctx, l.timeout, step, func() error {
				readers[s].checkLoops()
				return condition(readers[s])
			})
		})
	}
	await("reading to the end", func(r idleReader) error { return r.checkIdleAt(end) })
	commits := map[*session]*int64{}
	for s := range readers {
		commits[s] = new(int64)
	}
	await("committing", func(r idleReader) error {
		committed, err := l.cluster.committedOffsets(ctx, r.name, idleTopic)
		*commits[r.session] = committed[0]
		return errors.Join(err, r.checkCommit(committed[0], afterRecords, end))
	})
	last := &kgo.Record{Topic: idleTopic, Key: []byte("last"), Value: []byte("written after the idle time")}
	if err := l.cluster.produce(ctx, []*kgo.Record{last}, sourceOptions...); err != nil {
		return nil, err
	}
	l.records = append(l.records, entryOf(last))
	ends := []int64{last.Offset + 1}
	await("reading a new record", func(r idleReader) error { return r.checkReached(groupMember, ends) })
	var outcomes []outcome
	for _, s := range l.sessions {
		detail := fmt.Sprintf("%d records; committed offset %d of %d", len(l.records), *commits[s], end)
		outcomes = append(outcomes, readers[s].judge(l.records, detail))
	}
	return outcomes, nil
}

// checkLoops fails the client if it spins or has received an offset twice.
func (r idleReader) checkLoops() {
	entries := r.entries(stream{groupMember, 0})
	for i := 1; i < len(entries); i++ {
		if entries[i].offset <= entries[i-1].offset {
			r.fail(rewound, fmt.Sprintf("offset %d was received after offset %d", entries[i].offset, entries[i-1].offset))
			return
		}
	}
	if p, _ := r.fetches.position(r.name); p.spins() {
		r.fail(spins, p.String())
	}
}

// checkIdleAt returns an error unless the client has fetched nothing but offset end for idleTime.
func (r idleReader) checkIdleAt(end int64) error {
	switch p, ok := r.fetches.position(r.name); {
	case !ok:
		return errors.New("the client has not fetched")
	case p.offset != end || time.Since(p.since) < idleTime:
		return fmt.Errorf("%v; the topic ends at offset %d", p, end)
	}
	return nil
}

// checkCommit returns an error unless the group's offset is where the library should leave it:
// at the end, or at least after the last record if the library does not commit its position.
func (r idleReader) checkCommit(committed, afterRecords, end int64) error {
	want := end
	if r.commitsRecords {
		want = afterRecords
	}
	if committed < want || committed > end {
		return fmt.Errorf("the group has committed offset %d, not %d", committed, want)
	}
	return nil
}

// judge returns the client's outcome. It passes with the given detail if it received exactly want.
func (r idleReader) judge(want []entry, detail string) outcome {
	r.checkLoops()
	if o := r.failed(); o != nil {
		return *o
	}
	s := stream{groupMember, 0}
	got := r.entries(s)
	if r.noTransactions {
		got = slices.DeleteFunc(got, func(e entry) bool { return e.key == abortedKey })
	}
	filtered := reading{received: map[stream][]entry{s: got}}
	if o := filtered.compare(groupMember, keyedLog{want}, []int64{0}); o != nil {
		return *o
	}
	return outcome{pass, detail}
}
