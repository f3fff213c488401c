package actors

import (
	"errors"
	"fmt"
	"slices"

	"troupe/actors/internal/env"
	"troupe/partitions"
	"troupe/partitions/compaction"
	"troupe/partitions/id"
)

const (
	// downloadChunks is how many chunks of one download may be in flight or waiting for the disk.
	downloadChunks = 8
	// smallChunkBytes is all that a download may have while those of the broker together exceed
	// Limits.CatchUpInFlightBytes. None waits for another, because a quorum may need it.
	smallChunkBytes = 32 << 10
	// downloadRetries is how often in a row a download retries after a timeout or a lost connection.
	downloadRetries = 3
)

// download copies compacted segments from one peer, and verifies and commits each. It uses the pool
// only to write chunks that have arrived, so a slow peer occupies no worker. Committed segments stay
// when a download fails, and a later one does not need them again.
//
// All fields belong to the partition's actor, except that file belongs to the job while writing is set.
type download struct {
	t    *segmentTransfer
	node id.Node
	// useReserve allows writes to the disk reserve, for segments that replace files of the same size.
	useReserve bool
	done       func(error)

	segments []compaction.Segment // those with chunks that were not added to chunks yet
	position int64                // of the next such chunk in segments[0]
	chunks   []*segmentChunk      // in file order; at most downloadChunks

	inFlight int
	window   int  // the limit of inFlight; grows with each chunk, and is halved by each error
	paused   bool // a timer resumes the requests
	failures int  // since the last chunk arrived

	file    compaction.TempFile // the segment that is being written, or nil
	writing bool
	ended   bool
	err     error // why the download ended
}

type segmentChunk struct {
	segment          compaction.Segment
	position, length int64
	requested        bool
	data             []byte // nil until it has arrived
}

// startDownload starts the partition's only download. It calls done once, even if the instance ends.
func (t *segmentTransfer) startDownload(node id.Node, segments []compaction.Segment, useReserve bool, done func(error)) {
	d := &download{t: t, node: node, segments: segments, useReserve: useReserve, done: done, window: 1}
	t.download = d
	d.advance()
}

// advance starts the writes and requests that are possible now.
func (d *download) advance() {
	if d.ended {
		return
	}
	for len(d.segments) > 0 && len(d.chunks) < downloadChunks {
		s := d.segments[0]
		length := min(s.Size-d.position, d.t.limits.PullChunkBytes, maxChunkBytes)
		if d.t.downloading.Load()+length > int64(d.t.limits.CatchUpInFlightBytes) {
			if len(d.chunks) > 0 {
				break
			}
			length = min(length, smallChunkBytes)
		}
		d.t.downloading.Add(length)
		d.chunks = append(d.chunks, &segmentChunk{segment: s, position: d.position, length: length})
		d.position += length
		if d.position == s.Size {
			d.segments, d.position = d.segments[1:], 0
		}
	}
	if len(d.chunks) == 0 {
		d.end(nil)
		return
	}
	for _, c := range d.chunks {
		if !c.requested && !d.paused && d.inFlight < d.window {
			d.request(c)
		}
	}
	if !d.writing && d.chunks[0].data != nil {
		d.write()
	}
}

func (d *download) request(c *segmentChunk) {
	c.requested = true
	d.inFlight++
	d.t.peers.to(d.node).request(d.t.partition, &chunkRequest{segment: c.segment, position: c.position, length: c.length,
		done: inActor(d.t.host, func(data []byte, err error) { d.received(c, data, err) })})
}

func (d *download) received(c *segmentChunk, data []byte, err error) {
	d.inFlight--
	throttled := errors.Is(err, partitions.ErrThrottled)
	switch {
	case err == nil:
		c.data, d.failures, d.window = data, 0, min(d.window+1, downloadChunks)
	case !throttled && (!errors.Is(err, partitions.ErrNotReady) || d.failures == downloadRetries && !d.paused):
		d.end(fmt.Errorf("cannot fetch %s from broker %v: %w", c.segment.Name(), d.node, err))
	default:
		c.requested, d.window = false, max(d.window/2, 1)
		d.pause(throttled)
	}
	d.advance()
}

// pause delays further requests. The quota of the peer is renewed with each of its ticks.
func (d *download) pause(throttled bool) {
	if d.paused || d.ended {
		return
	}
	delay := tickTime / 2
	if !throttled {
		d.failures++
		delay = d.t.limits.delay(d.failures)
	}
	d.paused = true
	d.t.host.after(delay, func() {
		d.paused = false
		d.advance()
	})
}

// write appends the leading chunks of one segment that have arrived.
func (d *download) write() {
	if err := d.t.space.err(); err != nil && !d.useReserve {
		d.end(err)
		return
	}
	n := 1
	for n < len(d.chunks) && d.chunks[n].data != nil && d.chunks[n].position > 0 {
		n++
	}
	chunks, s := slices.Clone(d.chunks[:n]), d.t.shared
	d.writing = true
	d.t.host.runJob(env.WorkBackground, "write a compacted segment", func(j env.Job) error {
		return d.appendChunks(s, j.Log.Compacted(), chunks)
	}, func(err error) {
		d.writing = false
		d.dropChunks(n)
		switch {
		case d.ended:
			d.release()
		case errors.Is(err, compaction.ErrCorrupt):
			// The peer serves chunks without verifying them. This request makes it verify the
			// segment and start its own repair.
			d.t.peers.to(d.node).request(d.t.partition, &chunkRequest{segment: chunks[0].segment})
			d.end(fmt.Errorf("broker %v sent a damaged segment: %w", d.node, err))
		case err != nil:
			d.end(err)
		default:
			d.advance()
		}
	})
}

// dropChunks removes the first n chunks.
func (d *download) dropChunks(n int) {
	for _, c := range d.chunks[:n] {
		d.t.downloading.Add(-c.length)
	}
	d.chunks = slices.Delete(d.chunks, 0, n)
}

// appendChunks runs on the pool.
func (d *download) appendChunks(s *shared, files compaction.Files, chunks []*segmentChunk) (err error) {
	if d.file == nil {
		if d.file, err = files.Create(); err != nil {
			d.file = nil
			return err
		}
	}
	for _, c := range chunks {
		if err := d.file.Append(c.data); err != nil {
			return err
		}
		if s.space.spent(c.length) {
			s.send(s.diskMonitor, reserveReached{})
		}
	}
	last := chunks[len(chunks)-1]
	if last.position+last.length < last.segment.Size {
		return nil
	}
	if err := commitVerified(d.file, last.segment); err != nil {
		return err
	}
	d.file = nil
	return nil
}

// commitVerified commits a copy of a segment if all its checksums match.
func commitVerified(file compaction.TempFile, s compaction.Segment) error {
	if err := compaction.Verify(file, s); err != nil {
		return err
	}
	return file.Commit(s)
}

// end ends the download. It does nothing if d is nil or has ended.
func (d *download) end(err error) {
	if d == nil || d.ended {
		return
	}
	d.ended, d.err = true, err
	if !d.writing {
		d.release()
	}
}

// release discards the unfinished file, and then calls done.
func (d *download) release() {
	if d.file != nil {
		d.file.Discard()
	}
	d.dropChunks(len(d.chunks))
	d.t.download = nil
	d.done(d.err)
}
