package actors

import (
	"errors"
	"fmt"
	"io"

	"troupe/actors/internal/env"
	"troupe/actors/internal/scrub"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/compaction"
)

// A replica serves its compacted data to peers while it runs, and also in quarantine: replicas that
// are damaged in different segments repair each other.

// serve handles q if it is a request for compacted data, and reports whether it is.
func (t *segmentTransfer) serve(q request) bool {
	var serve func()
	switch q := q.(type) {
	case *manifestRequest:
		serve = func() { t.serveManifest(q) }
	case *chunkRequest:
		serve = func() { t.serveChunk(q) }
	case *recordDigestRequest:
		serve = func() { t.serveRecordDigest(q) }
	default:
		return false
	}
	switch {
	case !t.host.logOpen():
		q.reject(t.host.notServingError())
	case t.host.active().log == nil || t.host.active().log.Compacted() == nil:
		q.reject(fmt.Errorf("%s has no compacted data: %w", t.name, partitions.ErrUnavailable))
	default:
		serve()
	}
	return true
}

func (t *segmentTransfer) serveManifest(q *manifestRequest) {
	if t.host.active().quarantine != nil && !manifestUsable(t.host.active().log) {
		q.reject(fmt.Errorf("%s has lost its manifest: %w", t.name, partitions.ErrDamaged))
		return
	}
	leader := t.host.running() && !t.host.steppingAside() && t.host.active().replica.RaftStatus().Ready
	q.done.call(manifestResponse{manifest: partitions.ManifestOf(t.host.active().log), leader: leader}, nil)
}

// serveChunk reads under the same quota and throttle as entries for a follower that lags. It keeps no
// state: a peer that is throttled sends its request again.
func (t *segmentTransfer) serveChunk(q *chunkRequest) {
	cost := int(q.length)
	if q.length == 0 {
		cost = int(q.segment.Size)
	}
	if t.host.running() {
		if partitions.ManifestOf(t.host.active().log).Lists(q.segment) {
			t.host.active().replica.Compaction().Hold()
		}
		if !t.host.active().replica.ReserveCatchUp(cost) {
			q.reject(partitions.ErrThrottled)
			return
		}
	}
	var data []byte
	t.host.runJob(env.WorkBackground, "read a compacted segment for a peer", func(j env.Job) (err error) {
		if q.length == 0 {
			return scrub.CheckSegment(j.Log.Compacted(), q.segment, true)
		}
		data = make([]byte, q.length)
		return readChunk(j.Log.Compacted(), q.segment, data, q.position)
	}, func(err error) {
		if errors.Is(err, compaction.ErrReplaced) {
			err = fmt.Errorf("%s does not have that segment: %w", t.name, partitions.ErrOffsetOutOfRange)
		}
		q.done.call(data, err)
		if t.host.running() && partitions.ManifestOf(t.host.active().log).Lists(q.segment) {
			t.host.noteDamage(err)
		}
	})
}

// readChunk fills data from a segment. The receiver verifies the checksums.
func readChunk(files compaction.Files, s compaction.Segment, data []byte, position int64) error {
	file, err := files.Open(s)
	if err != nil {
		return partitions.AsDamage(err)
	}
	defer file.Close()
	n, err := file.ReadAt(data, position)
	switch {
	case n == len(data):
		return nil
	case errors.Is(err, io.EOF):
		return fmt.Errorf("%s ends at byte %d: %w", s.Name(), position+int64(n), partitions.ErrDamaged)
	}
	return err
}

func (t *segmentTransfer) serveRecordDigest(q *recordDigestRequest) {
	if t.host.running() {
		t.host.active().replica.Compaction().HoldToCompare()
	}
	var d partitions.RecordDigest
	t.host.runJob(env.WorkBackground, "compute a digest of compacted records", func(j env.Job) (err error) {
		d, err = digestRecords(j, q)
		return err
	}, func(err error) {
		q.done.call(d, err)
		t.host.noteDamage(err)
	})
}

// digestRecords returns ErrOffsetOutOfRange if the range is not, or no longer, in the manifest.
func digestRecords(j env.Job, q *recordDigestRequest) (partitions.RecordDigest, error) {
	m := partitions.ManifestOf(j.Log)
	d := partitions.RecordDigest{Start: m.Start, Through: m.Through, Purged: m.Purged, Next: q.from}
	end := min(q.end, m.Through)
	var decompressor batch.Decompressor
	for d.Next < end && (q.maxBytes == 0 || d.Bytes < int64(q.maxBytes)) {
		if err := j.Err(); err != nil {
			return d, err
		}
		batches, err := j.Log.ReadBatches(d.Next, m.Through, digestReadBytes)
		if d.Next < m.Start || partitions.ManifestOf(j.Log) != m {
			return d, fmt.Errorf("the compacted data has changed: %w", partitions.ErrOffsetOutOfRange)
		}
		if err != nil {
			return d, err
		}
		if len(batches) == 0 {
			d.Next = end // the rest is a gap
		}
		for _, b := range batches {
			if d.Next == end {
				break
			}
			if err := d.Add(b, end, &decompressor); err != nil {
				return d, err
			}
		}
	}
	return d, nil
}
