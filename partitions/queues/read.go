package queues

import (
	"errors"
	"fmt"
	"math"

	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// ErrUndecodable means that the records of a stored batch cannot be decoded.
var ErrUndecodable = errors.New("queues: cannot decode a batch")

const (
	// smallReadBytes is the size of a read for workers that take few records, and largeReadBytes for
	// the others.
	smallReadBytes = 128 << 10
	largeReadBytes = 1 << 20
	// maxReadSpans bounds Read.spans.
	maxReadSpans = 256
	// maxReadRecords ends a Read early, because compressed batches can have very many records.
	maxReadRecords = 2 * MaxUnfinished
	// maxDecodedBytes is far above what a batch could decompress to when it was accepted.
	maxDecodedBytes = 1 << 30
)

func readSize(c *call) int {
	if c.MaxRecords < 100 {
		return smallReadBytes
	}
	return largeReadBytes
}

// Read loads batches for a queue. The host runs it in the background, because it reads the disk and
// decompresses records.
type Read struct {
	// ReadCommitted asks for aborted batches to be replaced by holes. Until is where readable batches end.
	ReadCommitted bool
	Until         id.Offset

	queue    ID
	keys     bool
	ahead    bool   // no request waits for it yet
	spans    []Span // ascending; the first offset is always read
	maxBytes int
	cached   [][]byte // the batches from the first offset on, if the host has them in memory
	chunks   []chunk  // the result

	// With timed, the chunks get their timestamps, and the fields of the records up to horizon.
	timed   bool
	horizon id.Timestamp
	load    *zoneLoad // replaces all of the above, if set
	begin   func()    // called if the read has waited for its turn; may be nil
}

// Run does the read. fetch returns batches from an offset on and below Until, as a fetch does. lend
// calls its argument with a decompressor. Errors are those of fetch, or unwrap to ErrUndecodable.
func (r *Read) Run(fetch func(from id.Offset, maxBytes int) ([][]byte, error), lend func(func(*batch.Decompressor))) error {
	if r.load != nil {
		return r.load.run(fetch, lend)
	}
	var from id.Offset
	bytes, records := 0, 0
	for _, s := range r.spans {
		for from = max(from, s.First); from < s.Next; from = r.chunks[len(r.chunks)-1].Next {
			if bytes >= r.maxBytes/2 || records >= maxReadRecords {
				return nil
			}
			batches, err := r.next(Span{from, s.Next}, bytes, fetch)
			if err != nil {
				return err
			}
			n := len(r.chunks)
			if r.chunks, err = appendChunks(r.chunks, Span{from, r.Until}, batches); err != nil {
				return err
			}
			for ; n < len(r.chunks) && records < maxReadRecords; n++ {
				c := &r.chunks[n]
				if c.needsDecoding(r.keys) {
					lend(func(d *batch.Decompressor) { err = c.decode(d) })
				}
				if r.timed && c.batch != nil && err == nil {
					lend(func(d *batch.Decompressor) { err = c.decodeTimes(d, r.horizon) })
				}
				if err != nil {
					return err
				}
				bytes, records = bytes+c.size(), records+max(len(c.records), len(c.timed))
			}
			r.chunks = r.chunks[:n]
			if s.Next == r.Until {
				return nil // the log has returned as much as one read should take
			}
		}
	}
	return nil
}

// next returns the next batches for a span, given the bytes so far.
func (r *Read) next(s Span, bytes int, fetch func(id.Offset, int) ([][]byte, error)) ([][]byte, error) {
	if cached := r.cached; cached != nil {
		r.cached = nil
		return cached, nil
	}
	if s.Next == r.Until {
		return fetch(s.First, r.maxBytes-bytes)
	}
	return fetch(s.First, int(min(int64(r.maxBytes-bytes), 1<<10*min(int64(s.Len()), 1<<10))))
}

// appendChunks appends the result of a fetch from s.First to below s.Next. Offsets between the
// batches become chunks without records.
func appendChunks(chunks []chunk, s Span, batches [][]byte) ([]chunk, error) {
	if len(batches) == 0 {
		return append(chunks, chunk{Span: s, gap: true}), nil
	}
	for _, b := range batches {
		h, err := batch.ParseHeader(b)
		if err != nil || h.NextOffset() <= s.First {
			return chunks, fmt.Errorf("invalid header of the batch for offset %d: %w", s.First, ErrUndecodable)
		}
		if s.First < h.BaseOffset {
			chunks = append(chunks, chunk{Span: Span{s.First, h.BaseOffset}, gap: true})
		}
		c := chunk{Span: Span{h.BaseOffset, h.NextOffset()}}
		if h.Records > 0 && !h.Control() {
			c.batch = b
		}
		chunks, s.First = append(chunks, c), c.Next
	}
	return chunks, nil
}

// needsDecoding reports whether the batch header does not say enough about the records.
func (c *chunk) needsDecoding(keys bool) bool {
	if c.batch == nil {
		return false
	}
	h, _ := batch.ParseHeader(c.batch)
	return keys || int(h.Records) != c.Len()
}

func (c *chunk) decode(d *batch.Decompressor) error {
	h, _ := batch.ParseHeader(c.batch)
	c.records = make([]record, 0, min(h.Records, MaxUnfinished))
	err := d.Walk(c.batch, maxDecodedBytes, math.MaxInt, func(r *batch.Record) bool {
		c.records = append(c.records, record{r.Offset, hashKey(r.Key)})
		return true
	})
	if err != nil {
		return fmt.Errorf("%w at offset %d: %v", ErrUndecodable, c.First, err)
	}
	return nil
}

// chunkAt returns the chunk with an offset below the queue's end, or nil if that takes a Read. It is
// valid until the next call.
func (q *queue) chunkAt(offset id.Offset) *chunk {
	if q.schedule != nil && !q.config.KeyOrder {
		if c := q.schedule.released.find(offset); c != nil {
			return c
		}
	}
	if c := q.window.find(offset); c != nil || q.config.KeyOrder {
		return c
	}
	batches, ok := q.leader.host.Cached(offset, q.end(), smallReadBytes, q.config.ReadCommitted)
	if !ok {
		return nil
	}
	var buffer [8]chunk
	chunks, err := appendChunks(buffer[:0], Span{offset, q.end()}, batches)
	for i := 0; err == nil && i < len(chunks) && !chunks[i].needsDecoding(false); i++ {
		q.window.insert(chunks[i])
	}
	return q.window.find(offset)
}

// missing returns the spans of the first deliverable records that are not in the window.
func (q *queue) missing(want int) (spans []Span) {
	for r := range q.candidates() {
		for c := q.window.find(r.First); c != nil && r.First < r.Next; c = q.window.find(r.First) {
			r.First = c.Next
		}
		if r.First < r.Next {
			spans = appendSpan(spans, r.Span)
			want -= r.Len()
			if want <= 0 && len(spans) >= len(q.waiting) || len(spans) == maxReadSpans {
				break
			}
		}
	}
	return spans
}

// startRead starts a Read, unless one is running.
func (q *queue) startRead(spans []Span, maxBytes int) {
	if q.reading != nil {
		return
	}
	c, l := q.config, q.leader
	q.reading = &Read{
		ReadCommitted: c.ReadCommitted, Until: q.end(), queue: q.Queue, keys: c.KeyOrder, spans: spans, maxBytes: maxBytes,
	}
	if c.Scheduled && spans[0].First >= q.Next {
		q.reading.timed, q.reading.horizon = true, later(q.schedule.cutoff(), cacheHorizon)
	}
	if spans[0].Next == q.end() {
		q.reading.cached, _ = l.host.Cached(spans[0].First, q.end(), maxBytes, c.ReadCommitted)
	}
	if q.reading.timed || q.reading.cached == nil {
		l.readInTurn(q.reading)
	} else {
		l.output.Reads = append(l.output.Reads, q.reading)
	}
}

// readAhead reads the next new records before they are needed, so that a busy consumer's
// acknowledgements and its next lock share one write.
func (q *queue) readAhead() {
	w := &q.window
	if q.reading == nil && w.ahead.First <= q.Next && q.Next <= w.ahead.Next && w.ahead.Next < q.end() && w.aheadBytes > 0 {
		q.startRead([]Span{{w.ahead.Next, q.end()}}, w.aheadBytes)
		q.reading.ahead, w.ahead, w.aheadBytes = true, Span{}, 0
	}
}

// Partial reports whether a Run that failed has read anything before.
func (r *Read) Partial() bool { return len(r.chunks) > 0 }

// From returns the first offset that the read asks for.
func (r *Read) From() id.Offset { return r.spans[0].First }

// ReadDone takes the outcome of a Read. An error goes to the waiting requests, unless the log start
// has passed the read or it was a read-ahead. Serve then starts the read that they need.
func (l *Leader) ReadDone(r *Read, err error, logStart id.Offset) {
	l.endTurnOf(r)
	i, ok := l.find(r.queue)
	if ok && l.queues[i].ahead.reading == r {
		l.queues[i].ahead.readDone(err, l.view.Now)
		l.due = true
	}
	if ok && r.load != nil && l.queues[i].schedule != nil {
		l.queues[i].schedule.loadDone(r.load, err, logStart)
		l.due = true
	}
	if !ok || l.queues[i].reading != r {
		return
	}
	q := l.queues[i]
	q.reading, l.due = nil, true
	if q.schedule != nil && err != nil {
		q.schedule.parkAt = l.view.Now + readRetry
	}
	switch {
	case err != nil && r.From() >= logStart && !r.ahead:
		q.endWaits(err, func(*call) bool { return true })
	case err == nil && r.keys == q.config.KeyOrder && r.ReadCommitted == q.config.ReadCommitted:
		for _, c := range r.chunks {
			q.window.insert(c)
		}
		if n := len(r.chunks); r.From() >= q.Next {
			q.window.ahead, q.window.aheadBytes = Span{r.chunks[n/2].First, r.chunks[n-1].Next}, r.maxBytes
		}
	}
}
