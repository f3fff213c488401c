package real

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"troupe/gateway/client"
	"troupe/partitions/catalog"
)

// needsCompaction is the prerequisite of faults that damage the compacted topic.
const needsCompaction = "compaction"

// Compaction is the part of a report that covers the compacted topic.
type Compaction struct {
	Acknowledged, Tombstones int // writes, and the tombstones among them
	Passes                   int // a lower bound, summed over partitions but not over replicas
	Purged                   int // tombstones that a scan found to be purged
	Scans, TimelyScans       int // a timely scan took less than delete.retention.ms
	Remaining                int // records in the topic at the end
	Damaged                  int // compacted segments and manifests that were corrupted or deleted
}

func (c *Compaction) print(line func(name, format string, arguments ...any)) {
	line("compaction", "%d writes acknowledged, %d of them tombstones; %d records remain after at least %d passes; "+
		"%d tombstones removed; %d full scans checked, %d of them finished within delete.retention.ms; "+
		"%d files damaged",
		c.Acknowledged, c.Tombstones, c.Remaining, c.Passes, c.Purged, c.Scans, c.TimelyScans, c.Damaged)
}

// errNotCompacted means that the compacted topic did not shrink, so the run did not test compaction.
var errNotCompacted = errors.New("not compacted")

// checkCoverage returns an error if a run of the given length exercised too little of compaction.
func (c *Compaction) checkCoverage(length time.Duration) error {
	switch {
	case c.Passes == 0:
		return fmt.Errorf("%w: no compaction pass was observed", errNotCompacted)
	case c.Remaining >= c.Acknowledged:
		return fmt.Errorf("%w: %d records remain, and %d were acknowledged", errNotCompacted, c.Remaining, c.Acknowledged)
	case c.Purged == 0 && length >= 15*deleteRetention:
		return fmt.Errorf("%w: none of %d tombstones was purged", errNotCompacted, c.Tombstones)
	}
	return nil
}

// createCompacted creates the compacted topic, once the cluster has its brokers' feature level.
func (r *run) createCompacted(ctx context.Context, c *client.Client) error {
	if err := r.awaitLevel(ctx, cmp.Or(r.config.ReleasedLevel, catalog.NewestLevel)); err != nil {
		return err
	}
	if _, err := c.CreateTopic(ctx, compactedTopic, compactedPartitions, r.topicSettings(compactedSettings)); err != nil {
		return err
	}
	r.report.Compaction = new(Compaction)
	return nil
}

// checkCompacted waits until each partition has at most one record per key, and then has `cluster
// verify` compare the replicas. stopWriting must have been called.
func (r *run) checkCompacted(ctx context.Context) error {
	if r.keyed == nil {
		return nil
	}
	r.keyed.writing.Wait()
	for partition := range int32(compactedPartitions) {
		err := r.until(ctx, settleTimeout, errNotCompacted, func(ctx context.Context, c *client.Client) string {
			s, err := r.keyed.scan(ctx, c, partition, 0)
			if err == nil {
				err = r.keyed.history.checkEnd(s)
			}
			switch {
			case err != nil:
				return err.Error()
			case !s.timely():
				return fmt.Sprintf("a scan of partition %d took %v", partition, s.Ended-s.Began)
			case s.Records > s.Keys:
				return fmt.Sprintf("partition %d has %d records for %d keys", partition, s.Records, s.Keys)
			}
			r.report.Compaction.Remaining += s.Records
			return ""
		})
		if err != nil {
			return err
		}
	}
	if _, err := r.command(ctx, program{path: r.config.Binary}, "", r.gateways(), "cluster verify "+compactedTopic); err != nil {
		return err
	}
	return nil
}

// finishCompacted stops the clients of the compacted topic and checks their tables. If the run was
// complete, it must also have exercised compaction.
func (r *run) finishCompacted(ctx context.Context) {
	if r.keyed == nil {
		return
	}
	r.keyed.stop()
	report := r.report.Compaction
	report.Passes = r.keyed.passes
	r.keyed.history.checkTables(report)
	if err := report.checkCoverage(r.config.Length); err != nil {
		r.fail(ctx, "checking compaction", err)
	}
}

// damageCompacted flips a bit in a compacted segment or a manifest, or deletes the file, while the
// broker is down. The broker must replace a corrupt file without an operator's help.
func (r *run) damageCompacted(ctx context.Context, b *broker) error {
	if r.random.IntN(2) == 0 {
		b.kill()
	} else if err := b.stop(); err != nil {
		return err
	}
	pattern := []string{"compacted-*", "compacted-*", "manifest"}[r.random.IntN(3)]
	paths, err := filepath.Glob(filepath.Join(b.data(), "replicas", "*", pattern))
	if err != nil || len(paths) == 0 { // No pass has finished yet.
		return errors.Join(err, b.start(ctx))
	}
	path := paths[r.random.IntN(len(paths))]
	damaged, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	r.report.Compaction.Damaged++
	if len(damaged) == 0 || r.random.IntN(4) == 0 {
		r.tracef(b.name, "deleted %s", path)
		return errors.Join(os.Remove(path), b.start(ctx))
	}
	at := r.random.IntN(len(damaged))
	damaged[at] ^= 1 << r.random.IntN(8)
	r.tracef(b.name, "flipped byte %d of %s", at, path)
	if err := os.WriteFile(path, damaged, 0o644); err != nil {
		return err
	}
	return r.startDamaged(ctx, b, path, damaged)
}

// keyedHistoryName is the file that holds the history of the compacted topic after a failed run.
const keyedHistoryName = "compacted-history.jsonl"

// save writes the history as JSON, one write or scan per line.
func (h *keyedHistory) save(path string) (err error) {
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	buffer := bufio.NewWriter(file)
	encoder := json.NewEncoder(buffer)
	for _, w := range h.writes {
		err = errors.Join(err, encoder.Encode(map[string]any{"write": w}))
	}
	for _, s := range h.scans {
		err = errors.Join(err, encoder.Encode(map[string]any{"scan": s}))
	}
	return errors.Join(err, buffer.Flush())
}
