package backup

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
	"troupe/partitions/id"
	"troupe/simulation/testenv"
)

// restoreNew restores a backup into a new cluster.
func restoreNew(t *testing.T, dir string, m *Manifest) (*client.Client, *recorder) {
	c, r := troupetest.Start(t).Client(t), new(recorder)
	must(must(Open(dir)).Restore(t.Context(), c, m, RestoreOptions{Observer: r}))
	return c, r
}

// continuesAt checks the offset of the next record in topic "t", and the gaps that a consumer sees
// before that record.
func continuesAt(t *testing.T, c *client.Client, want id.Offset, wantGaps int) {
	t.Helper()
	next := &client.Record{Topic: "t", Key: []byte("next"), Value: []byte("next")}
	check(c.ProduceSync(t.Context(), next))
	if next.Offset != want {
		t.Fatalf("the next record has offset %d, want %d", next.Offset, want)
	}
	check(c.Consume(t.Context(), "t", client.FromStart()))
	var gaps []client.Gap
	for at := id.Offset(0); at <= want; {
		fetches := c.Poll(t.Context())
		if _, lost := errors.AsType[*client.GapError](fetches.Err()); !lost {
			check(fetches.Err())
		}
		for _, f := range fetches.Partitions {
			at, gaps = f.Next, append(gaps, f.Gaps...)
		}
	}
	if len(gaps) != wantGaps {
		t.Errorf("a consumer sees the gaps %v, want %d", gaps, wantGaps)
	}
}

// abortedTail returns a cluster whose topic "t" has one committed record and ends at offset 4.
func abortedTail(t *testing.T) (c *client.Client, dir string) {
	c, dir = source(t, 0)
	transact(t, c, "k", "committed", commit)
	transact(t, c, "k", "aborted", abort)
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); {
		if must(c.ListOffsets(t.Context(), "t", client.FromEnd()))[0].StableOffset == 4 {
			return c, dir
		}
	}
	t.Fatal("the markers were not written")
	return nil, ""
}

func TestRestoreReusesNoOffset(t *testing.T) {
	testenv.Long(t)
	from, dir := abortedTail(t)
	ctx := t.Context()
	must(from.SetGroupOffsets(ctx, "g", map[string]map[int32]id.Offset{"t": {0: 1}}))
	m, _ := create(t, from, dir)
	if m.Format != tailFormat || m.Omissions() != nil {
		t.Errorf("format %d, omissions %v", m.Format, m.Omissions())
	}
	to, _ := restoreNew(t, dir, m)
	if got := offsetsOf(t, to, "g"); !slices.Equal(got, []string{`t/0 4 ""`}) {
		t.Errorf("a group that had read every record is at %v", got)
	}

	second := t.TempDir()
	m, r := create(t, to, second)
	if len(r.warnings) > 0 || m.Omissions() != nil {
		t.Errorf("the backup of the restored cluster has warnings %q and omissions %v", r.warnings, m.Omissions())
	}
	continuesAt(t, to, 4, 0)
	to, _ = restoreNew(t, second, m)
	continuesAt(t, to, 4, 0)
}

func TestRestoreOfATailWithoutRecords(t *testing.T) {
	from, dir := abortedTail(t)
	must(from.DeleteRecords(t.Context(), "t", map[int32]id.Offset{0: 2}))
	m, _ := create(t, from, dir)
	to, _ := restoreNew(t, dir, m)
	continuesAt(t, to, 4, 0)
}

func TestRestoreOfACompactedTail(t *testing.T) {
	testenv.Long(t)
	x := newTable(t)
	x.write("ab")
	transact(t, x.c, "a", "aborted", abort)
	x.end = 4
	x.compact()
	x.backUp(nil)
	to := x.restores()
	table := must(to.Table(t.Context(), "t"))
	defer table.Close()
	check(table.Sync(t.Context()))
	must(Confirm(t.Context(), to, nil))
	check(to.CompactAndWait(t.Context(), "t", nil))
	x.matches(to)
	continuesAt(t, to, 4, 0)
}

// The tail needs several empty batches, and the restore is interrupted after it has written them.
func TestResumedRestoreKeepsTheTail(t *testing.T) {
	from, dir := source(t, 1)
	m, _ := create(t, from, dir)
	logEnd := id.Offset(1) << 33
	m.Topics[0].Partitions[0].LogEnd = &logEnd
	short := *m
	short.Topics = []Topic{m.Topics[0]}
	short.Topics[0].Partitions = []Partition{{End: 10, Segments: m.Topics[0].Partitions[0].Segments}}

	d, to := must(Open(dir)), troupetest.Start(t).Client(t)
	for _, run := range []struct {
		m       *Manifest
		records int64
	}{{&short, 10}, {m, 0}} {
		ctx, r := interruptAt(t, "restoring", run.records)
		if _, err := d.Restore(ctx, to, run.m, RestoreOptions{Observer: r}); !errors.Is(err, context.Canceled) {
			t.Fatal(err)
		}
	}
	must(d.Restore(t.Context(), to, m, RestoreOptions{Observer: silent{}}))
	continuesAt(t, to, logEnd, 0)
}

func TestTailOfAnOlderManifestIsEstimated(t *testing.T) {
	from, dir := abortedTail(t)
	m, _ := create(t, from, dir)
	p := &m.Topics[0].Partitions[0]
	m.Format, p.LogEnd = firstFormat, nil
	to, _ := restoreNew(t, dir, m)
	continuesAt(t, to, 2, 0) // only the commit marker is known
	if p.LogEnd != nil {
		t.Error("the restore changed the manifest")
	}

	known := id.Offset(5)
	m = &Manifest{
		Topics: []Topic{{Name: "t", Partitions: []Partition{
			{End: 5}, {End: 5}, {End: 5, Generation: 8}, {End: 5}, {End: 5, LogEnd: &known},
		}}},
		Groups: []Group{{Offsets: []GroupOffset{{"t", 0, 6, nil}, {"t", 3, far, nil}, {"t", 4, 9, nil}, {"u", 9, 9, nil}}}},
		Queues: []Queue{{Topics: []QueueTopic{{"t", []QueuePosition{{Next: 2}, {Next: 7}, {}, {}, {}}}}}},
	}
	newTailEstimator(m, m.Topics)
	for i, want := range []id.Offset{6, 7, 8, 5, 5} {
		if got := m.Topics[0].Partitions[i].logEnd(); got != want {
			t.Errorf("partition %d ends at %d, want %d", i, got, want)
		}
	}
}

func TestOpenTransactionOmitsOnlyAcknowledgedRecords(t *testing.T) {
	from, dir := source(t, 1)
	backUp := func() *Manifest {
		return must(Create(t.Context(), from, dir, CreateOptions{Observer: silent{}, transactionWait: time.Nanosecond}))
	}
	transact(t, from, "k", "open", func() error { // 10
		m := backUp()
		if m.Omissions() != nil {
			t.Errorf("with only uncommitted records left out: %v", m.Omissions())
		}
		to, _ := restoreNew(t, dir, m)
		continuesAt(t, to, 11, 0)

		produce(t, from, "t", 0, 1)
		backUp()
		m = must(must(Open(dir)).Manifest(0))
		want := []Omission{{"t", 0, OmittedRange{10, 21, OmittedOpenTransaction}}}
		if diff := cmp.Diff(want, m.Omissions()); diff != "" || m.Format != tailFormat {
			t.Errorf("format %d; omissions (-want +got):\n%s", m.Format, diff)
		}
		to, r := restoreNew(t, dir, m)
		if !r.warned("backup 2 is incomplete: t/0 lacks offsets 10 to 20") {
			t.Errorf("warnings: %q", r.warnings)
		}
		continuesAt(t, to, 21, 1)
		return nil
	})
	if m, _ := create(t, from, dir); m.Omissions() != nil {
		t.Errorf("after the commit: %v", m.Omissions())
	}
}

func TestCommitAfterAnOpenTransactionIsAnOmission(t *testing.T) {
	t.Parallel()
	broker := troupetest.Start(t, troupetest.WithTopic("t", 1))
	c := broker.Client(t)
	transact(t, c, "k", "open", func() error {
		transact(t, broker.Client(t), "k", "committed", commit)
		for must(c.ListOffsets(t.Context(), "t", client.FromEnd()))[0].LogEnd < 3 { // until the marker is written
		}
		m := must(Create(t.Context(), c, t.TempDir(), CreateOptions{Observer: silent{}, transactionWait: time.Nanosecond}))
		if got := m.Omissions(); !slices.Equal(got, []Omission{{"t", 0, OmittedRange{0, 3, OmittedOpenTransaction}}}) {
			t.Errorf("omissions: %v", got)
		}
		return nil
	})
}

const tailManifest = `{"format":3,"id":"1","topics":[{"name":"t","partitions":[{"start":2,"end":2,"log_end":9,` +
	`"omitted":[{"first":4,"next":9,"cause":"open_transaction"}]}]}]}`

func TestTailFormat(t *testing.T) {
	p := must(decodeManifest("m", []byte(tailManifest))).Topics[0].Partitions[0]
	for offset, want := range map[id.Offset]id.Offset{0: 4, 3: 4, 6: 6, 20: 9} {
		if got := p.position(offset); got != want {
			t.Errorf("offset %d is restored as %d, want %d", offset, got, want)
		}
	}
	for _, edit := range [][2]string{{`"log_end":9`, `"log_end":1`}, {`"next":9`, `"next":10`}, {`"next":9`, `"next":4`},
		{`"first":4`, `"first":1`}} {
		_, err := decodeManifest("m", []byte(strings.Replace(tailManifest, edit[0], edit[1], 1)))
		wantError(t, err, "t/0 has an invalid")
	}
}
