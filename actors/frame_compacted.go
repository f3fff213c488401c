package actors

import (
	"encoding/binary"
	"time"

	"troupe/partitions"
	"troupe/partitions/compaction"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

// Requests for a replica's compacted data, each followed by its response. A response that has an
// error ends after it.
//
//	24 manifest       (empty)
//	                  leader u8 | manifest: length u32, bytes
//	25 segment chunk  position u64 | size u32 | segment: length u32, a manifest that lists only it
//	                  length u32, bytes
//	26 record digest  from u64 | until u64, exclusive | max bytes u32
//	                  start u64 | through u64 | purged u64 | next u64 | sum u64 | records u64 | bytes u64
//
// The manifest format is drawn in partitions/compaction/manifest.go.
const (
	reqManifest     = 24
	reqSegmentChunk = 25
	reqRecordDigest = 26

	// maxChunkBytes is the largest chunk that a broker may request.
	maxChunkBytes = 1 << 20
)

var (
	manifestKind     = newCompactedKind(reqManifest, decodeManifestRequest)
	chunkKind        = newCompactedKind(reqSegmentChunk, decodeChunkRequest)
	recordDigestKind = newCompactedKind(reqRecordDigest, decodeRecordDigestRequest)
)

func newCompactedKind(number byte, decode func(inbound, frameReader) (forwarded, error)) requestKind {
	return requestKind{
		number: number, decode: decode,
		encodeError: func(head peerRequest, err error) []byte { return head.responseFrame(err, 0) },
	}
}

// replicaRequest has the methods that are the same for all of these requests. They go to one
// replica, whether or not it leads, and are never redirected.
type replicaRequest struct{ request partitions.Request }

func (q *replicaRequest) number() partitions.Request                 { return q.request }
func (q *replicaRequest) renumber(n partitions.Request)              { q.request = n }
func (q *replicaRequest) passTo(*replica.Replica, partitions.Moment) {}
func (q *replicaRequest) attach(*routedRequest)                      {}
func (q *replicaRequest) until() time.Duration                       { return 0 }

func decodeManifestRequest(in inbound, r frameReader) (forwarded, error) {
	return &manifestRequest{done: respondWith(in, appendManifestResponse)}, r.end("manifest")
}

func decodeChunkRequest(in inbound, r frameReader) (forwarded, error) {
	q := &chunkRequest{position: int64(r.u64()), length: int64(r.u32())}
	m := r.manifest()
	if m == nil || len(m.Segments) != 1 {
		return nil, r.malformed("segment chunk")
	}
	q.segment, q.done = m.Segments[0], respondWith(in, appendBytes[[]byte])
	r.short = r.short || m.Partition != id.Partition{} || m.Start != 0 || m.Purged != 0 || m.Through != q.segment.Next ||
		q.length > maxChunkBytes || q.position < 0 || q.position > q.segment.Size-q.length
	return q, r.end("segment chunk")
}

func decodeRecordDigestRequest(in inbound, r frameReader) (forwarded, error) {
	q := &recordDigestRequest{from: id.Offset(r.u64()), end: id.Offset(r.u64()), maxBytes: r.u32()}
	q.done = respondWith(in, appendRecordDigest)
	r.short = r.short || q.from < 0 || q.end < 0
	return q, r.end("record digest")
}

// respondWith returns a completion that encodes a response and sends it.
func respondWith[R any](in inbound, encode func([]byte, R) []byte) resultCompletion[R] {
	return func(result R, err error) {
		frame := in.responseFrame(err, 0)
		if err == nil {
			frame = encode(frame, result)
		}
		in.respond(frame)
	}
}

// readResponse decodes a response and completes its request.
func readResponse[R any](r *frameReader, name string, done *resultCompletion[R], decode func() R) error {
	var result R
	respErr := r.error()
	if respErr == nil {
		result = decode()
	}
	if err := r.end(name); err != nil {
		return err
	}
	done.call(result, respErr)
	return nil
}

// manifest reads a manifest. If it is invalid, it sets short and returns nil.
func (r *frameReader) manifest() *compaction.Manifest {
	m, err := compaction.ParseManifest(r.bytes())
	r.short = r.short || err != nil
	return m
}

// manifestRequest requests the current manifest of a replica.
type manifestRequest struct {
	replicaRequest
	done resultCompletion[manifestResponse]
}

type manifestResponse struct {
	manifest *compaction.Manifest
	leader   bool // the replica leads, and knows of no damage in its data
}

func (q *manifestRequest) kindNumber() byte                          { return reqManifest }
func (q *manifestRequest) size() int                                 { return 0 }
func (q *manifestRequest) appendTo(b []byte, _ time.Duration) []byte { return b }
func (q *manifestRequest) reject(err error)                          { q.done.call(manifestResponse{}, err) }

func appendManifestResponse(b []byte, resp manifestResponse) []byte {
	return appendBytes(appendBool(b, resp.leader), resp.manifest.AppendTo(nil))
}

func (q *manifestRequest) readResponse(r *frameReader, c responseContext) error {
	return readResponse(r, "manifest", &q.done, func() manifestResponse {
		resp := manifestResponse{leader: r.bool(), manifest: r.manifest()}
		if m := resp.manifest; m != nil && m.Through > 0 && m.Partition != c.partition {
			r.short = true
		}
		return resp
	})
}

// chunkRequest requests bytes of a compacted segment. With a length of 0, the replica instead
// verifies the whole segment, and starts its own repair if the segment is damaged.
//
// Errors: ErrOffsetOutOfRange if the replica does not have the segment, ErrThrottled, ErrDamaged.
type chunkRequest struct {
	replicaRequest
	segment          compaction.Segment
	position, length int64
	done             resultCompletion[[]byte]
}

func (q *chunkRequest) kindNumber() byte { return reqSegmentChunk }
func (q *chunkRequest) size() int        { return 256 }
func (q *chunkRequest) reject(err error) { q.done.call(nil, err) }

func (q *chunkRequest) appendTo(b []byte, _ time.Duration) []byte {
	only := compaction.Manifest{Through: q.segment.Next, Segments: []compaction.Segment{q.segment}}
	b = binary.LittleEndian.AppendUint32(appendNumbers(b, q.position), uint32(q.length))
	return appendBytes(b, only.AppendTo(nil))
}

func (q *chunkRequest) readResponse(r *frameReader, _ responseContext) error {
	return readResponse(r, "segment chunk", &q.done, func() []byte {
		data := r.bytes()
		r.short = r.short || int64(len(data)) != q.length
		return data
	})
}

// recordDigestRequest requests the digest of a replica's compacted records in [from, end). If
// maxBytes is not 0, the range may end early, after batches of about that size.
type recordDigestRequest struct {
	replicaRequest
	from, end id.Offset
	maxBytes  uint32
	done      resultCompletion[partitions.RecordDigest]
}

func (q *recordDigestRequest) kindNumber() byte { return reqRecordDigest }
func (q *recordDigestRequest) size() int        { return 2*8 + 4 }
func (q *recordDigestRequest) reject(err error) { q.done.call(partitions.RecordDigest{}, err) }

func (q *recordDigestRequest) appendTo(b []byte, _ time.Duration) []byte {
	return binary.LittleEndian.AppendUint32(appendNumbers(b, int64(q.from), int64(q.end)), q.maxBytes)
}

func appendRecordDigest(b []byte, d partitions.RecordDigest) []byte {
	b = appendNumbers(b, int64(d.Start), int64(d.Through), int64(d.Purged), int64(d.Next))
	return appendNumbers(b, int64(d.Sum), d.Records, d.Bytes)
}

func (q *recordDigestRequest) readResponse(r *frameReader, _ responseContext) error {
	return readResponse(r, "record digest", &q.done, func() partitions.RecordDigest {
		return partitions.RecordDigest{
			Start: id.Offset(r.u64()), Through: id.Offset(r.u64()), Purged: id.Offset(r.u64()), Next: id.Offset(r.u64()),
			Sum: r.u64(), Records: int64(r.u64()), Bytes: int64(r.u64()),
		}
	})
}
