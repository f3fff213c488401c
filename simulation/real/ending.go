package real

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"time"

	"troupe/gateway/client"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/simulation/oracle"
	"troupe/wal/directory"
)

// end waits for the cluster to heal, checks that it serves and has all data, and checks the
// history.
func (r *run) end(ctx context.Context) {
	r.tracef("all", "fault injection finished")
	early := ctx.Err() != nil // interrupted or failed; a fault may be half done, and cannot be healed
	if r.keyed != nil {
		r.keyed.stopWriting() // now, so that the last passes run during the next steps
	}
	if r.queues != nil {
		r.queues.writing.cancel() // likewise, so that the queues drain
	}
	var ends map[int32]id.Offset
	for _, step := range []struct {
		name string
		do   func() error
	}{
		{"healing", func() error { return r.awaitHealthy(ctx) }},
		{"writing", func() error { return r.load.writable(ctx) }},
		{"writing to the tiered topic", func() error { return r.tieredWritable(ctx) }},
		{"reading all partitions", func() (err error) { ends, err = r.readAll(ctx, r.load); return err }},
		{"checking transactions", func() error { return r.checkTransactions(ctx) }},
		{"checking the compacted topic", func() error { return r.checkCompacted(ctx) }},
		{"checking the queues", func() error { return r.checkQueues(ctx) }},
		{"checking the tiered topic", func() error { return r.checkTiered(ctx) }},
		{"checking retention", func() error { return r.checkExpiring(ctx) }},
		{"checking the scenarios", func() error { return r.checkScenarios(ctx) }},
		{"checking the resizes", r.report.Resizes.checkCoverage},
		{"stopping", r.stopAll},
		{"comparing the replicas", func() error { return r.compare(ends) }},
		{"checking the logs for secrets", r.checkSecrets},
	} {
		if ctx.Err() != nil || step.name == "stopping" && len(r.shape.gateways) > 0 {
			break // the remaining steps need brokers that this run owns
		}
		if err := step.do(); err != nil {
			r.fail(ctx, step.name, err)
		}
	}
	r.load.finish()
	r.finishCompacted(ctx)
	r.finishTiered()
	for _, t := range r.expiring {
		t.finish()
	}
	for _, s := range r.scenarios {
		s.finish()
	}
	r.countTransactions()
	r.countQueues()
	r.countDevices()
	if r.verifiable != nil {
		stats := r.verifiable.account(r.chronicle)
		r.report.Verifiable = &stats
	}
	r.sum(early)
	if r.report.Violation == nil || r.report.Violation == r.broken() {
		if v := checkHistory(&r.chronicle.history, ends != nil); v != nil {
			r.report.Violation = v // the oracle's verdict is more precise than a violation seen during the run
		}
	}
}

func (r *run) broken() *oracle.Violation {
	r.chronicle.mu.Lock()
	defer r.chronicle.mu.Unlock()
	return r.chronicle.broken
}

// writable waits until every partition acknowledges a new write, and then stops the producers.
func (w *workload) writable(ctx context.Context) error {
	since := w.chronicle.now()
	deadline := time.Now().Add(settleTimeout)
	for {
		silent := w.silent(since)
		if len(silent) == 0 {
			break
		}
		if time.Now().After(deadline) || ctx.Err() != nil {
			return fmt.Errorf("partitions %v did not acknowledge any write within %v of the last fault",
				silent, settleTimeout)
		}
		sleep(ctx, 50*time.Millisecond)
	}
	w.stopProducing()
	w.producing.Wait()
	return nil
}

// silent lists the partitions that have acknowledged nothing that was sent since the given time.
func (w *workload) silent(since time.Duration) (all []int32) {
	w.chronicle.mu.Lock()
	defer w.chronicle.mu.Unlock()
	acknowledged := make([]bool, w.shape.partitions)
	for i := len(w.chronicle.history.Sends) - 1; i >= 0; i-- {
		s := w.chronicle.history.Sends[i]
		if s.Invoked < since {
			break
		}
		acknowledged[s.Partition.Number] = acknowledged[s.Partition.Number] || s.Outcome == oracle.OutcomeAcknowledged
	}
	for number := range acknowledged {
		if !acknowledged[number] {
			all = append(all, int32(number))
		}
	}
	return all
}

// readAll reads every partition from its start to its current end, and returns the ends.
func (r *run) readAll(ctx context.Context, w *workload) (map[int32]id.Offset, error) {
	w.stop()
	w.reading.Wait()
	c, err := client.New(client.WithBroker(r.brokers[r.random.IntN(len(r.brokers))].gateway))
	if err != nil {
		return nil, err
	}
	defer c.Close()
	listed, err := c.ListOffsets(ctx, w.topic, client.FromEnd())
	if err != nil {
		return nil, err
	}
	ends := map[int32]id.Offset{}
	for _, l := range listed {
		ends[l.Partition] = l.Offset
	}
	last := w.newReader(c, producers+consumers+listers+1)
	for deadline := time.Now().Add(settleTimeout); ; {
		left := 0
		for number, end := range ends {
			if last.next[number] < end {
				left++
			}
		}
		switch {
		case left == 0:
			return ends, nil
		case time.Now().After(deadline):
			return nil, fmt.Errorf("%d of %d partitions were not read to the end (end offsets: %v) within %v; "+
				"the consumer reached offsets %v",
				left, len(ends), ends, settleTimeout, last.next)
		}
		last.poll(ctx)
	}
}

// stopAll stops all brokers gracefully.
func (r *run) stopAll() error {
	var errs []error
	for _, b := range r.brokers {
		errs = append(errs, b.stop())
	}
	return errors.Join(errs...)
}

// compare checks that the logs of the stopped brokers are intact, and that all replicas of a
// partition are identical up to its end.
func (r *run) compare(ends map[int32]id.Offset) error {
	var first *holdings
	for _, b := range r.brokers {
		held, err := r.holdings(b, ends)
		switch {
		case err != nil:
			return fmt.Errorf("%s: %w", b.name, err)
		case first == nil:
			first = held
		default:
			if err := differ(first, held); err != nil {
				return fmt.Errorf("%s and %s: %w", r.brokers[0].name, b.name, err)
			}
		}
	}
	return nil
}

// stored is what a replica holds at an offset.
type stored struct {
	index id.Index
	term  id.Term
	sum   uint32
	next  id.Offset
}

// holdings holds one broker's batches on disk, by partition and offset.
type holdings map[int32]map[id.Offset]stored

// holdings verifies a broker's logs, and reads those of the test topic up to ends.
func (r *run) holdings(b *broker, ends map[int32]id.Offset) (*holdings, error) {
	o, err := directory.OpenOffline(b.data(), fmt.Sprintf("torture, process %d", os.Getpid()))
	if err != nil {
		return nil, err
	}
	defer o.Close()
	held, reached := holdings{}, map[int32]id.Offset{}
	for _, s := range o.Replicas {
		i, err := o.Inspect(s)
		if err != nil {
			return nil, err
		}
		if i.Health() > directory.HealthTorn {
			return nil, fmt.Errorf("%v is %v: %v", s, i.Health(), i.Findings)
		}
		if number := s.Partition.Number; s.Partition.Topic == r.chronicle.topic {
			reached[number] = max(reached[number], i.Next)
			if held[number], err = holds(o, i, ends[number]); err != nil {
				return nil, err
			}
		}
	}
	for number, end := range ends {
		if reached[number] < end {
			return nil, fmt.Errorf("partition %d ends at offset %d on disk, but at %d for consumers",
				number, reached[number], end)
		}
	}
	return &held, nil
}

// holds reads a replica's batches, up to an offset.
func holds(o *directory.Offline, i *directory.Inspection, end id.Offset) (map[id.Offset]stored, error) {
	held := map[id.Offset]stored{}
	err := o.Frames(i.Stored, i.First, func(f directory.Stretch) (bool, error) {
		e := f.Frame.Entry
		if f.Bad || e.Type != partitions.EntryBatch {
			return true, nil
		}
		h, err := batch.ParseHeader(e.Payload)
		if err != nil {
			return false, err
		}
		if h.NextOffset() <= end {
			held[h.BaseOffset] = stored{e.Index, e.Term, crc32.ChecksumIEEE(e.Payload), h.NextOffset()}
		}
		return true, nil
	})
	return held, err
}

// differ finds an offset at which two brokers hold different entries. A replica that started from a
// snapshot may lack the earliest ones.
func differ(a, b *holdings) error {
	for number, held := range *a {
		for at, x := range held {
			if y, both := (*b)[number][at]; both && x != y {
				return fmt.Errorf("replicas differ at offset %d of partition %d: one has %+v, the other has %+v",
					at, number, x, y)
			}
		}
	}
	return nil
}
