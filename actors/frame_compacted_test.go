package actors

import (
	"errors"
	"fmt"
	"testing"

	"troupe/partitions"
	"troupe/partitions/compaction"
	"troupe/partitions/id"
)

var sampleSegment = compaction.Segment{
	Summary: compaction.Summary{First: 1, Next: 9, Records: 3, Newest: 4, FirstTombstone: 5, Sum: 6},
	Size:    700, FooterSize: 108, ID: [16]byte{0xa1, 15: 0xaf},
}

// compactedFrames returns the requests for compacted data and their responses.
func compactedFrames(p id.Partition) (all []namedFrame) {
	manifest := &compaction.Manifest{Partition: p, Start: 1, Through: 9, Purged: 2, Segments: []compaction.Segment{sampleSegment}}
	digest := partitions.RecordDigest{Start: 1, Through: 9, Purged: 2, Next: 7, Sum: 8, Records: 3, Bytes: 4}
	for _, c := range []struct {
		request  forwarded
		response []byte
	}{
		{&manifestRequest{}, appendManifestResponse(nil, manifestResponse{manifest: manifest, leader: true})},
		{&chunkRequest{segment: sampleSegment, position: 0x41, length: 7}, appendBytes(nil, "a chunk")},
		{&recordDigestRequest{from: 5, end: 9, maxBytes: 1000}, appendRecordDigest(nil, digest)},
	} {
		head := peerRequest{incarnation: 3, number: 0x31, kindNumber: c.request.kindNumber()}
		frame := requestFrame(3, p, c.request, 0)
		setNumber(frame, head.number)
		all = append(all,
			namedFrame{fmt.Sprintf("request %d", head.kindNumber), frame},
			namedFrame{fmt.Sprintf("answer %d", head.kindNumber), append(head.responseFrame(nil, 0), c.response...)},
			namedFrame{fmt.Sprintf("answer %d refused", head.kindNumber), head.errorFrame(partitions.ErrThrottled)})
	}
	return all
}

// reencodeCompactedResponse decodes a response for a matching request, and encodes it again.
func reencodeCompactedResponse(head peerRequest, r frameReader) ([]byte, error) {
	var sent recordedResponses
	in, peek := inbound{peerRequest: head, responder: &sent}, r
	_ = peek.error() // the fields after it show which request the response matches
	var q forwarded = &recordDigestRequest{done: respondWith(in, appendRecordDigest)}
	var context responseContext
	switch head.kindNumber {
	case reqManifest:
		q = &manifestRequest{done: respondWith(in, appendManifestResponse)}
		peek.bool()
		if m := peek.manifest(); m != nil {
			context.partition = m.Partition
		}
	case reqSegmentChunk:
		q = &chunkRequest{length: int64(peek.u32()), done: respondWith(in, appendBytes[[]byte])}
	}
	if err := q.readResponse(&r, context); err != nil {
		return nil, err
	}
	return sent[0], nil
}

func TestInvalidCompactedFrames(t *testing.T) {
	large := sampleSegment
	large.Size = 1 << 30
	for name, q := range map[string]forwarded{
		"a chunk past the end": &chunkRequest{segment: sampleSegment, position: 699, length: 2},
		"a negative position":  &chunkRequest{segment: sampleSegment, position: -1, length: 2},
		"a large chunk":        &chunkRequest{segment: large, length: maxChunkBytes + 1},
		"an invalid segment":   &chunkRequest{},
		"a negative offset":    &recordDigestRequest{from: -1, end: 5},
	} {
		r := frameReader{rest: q.appendTo(nil, 0)}
		if _, err := requestKinds[q.kindNumber()].decode(inbound{}, r); !errors.Is(err, partitions.ErrMalformed) {
			t.Errorf("request for %s: %v", name, err)
		}
	}
	other := &compaction.Manifest{Partition: id.Partition{Topic: 17}, Through: 9}
	for q, response := range map[forwarded][]byte{
		&manifestRequest{}:       appendManifestResponse([]byte{0}, manifestResponse{manifest: other}),
		&chunkRequest{length: 6}: appendBytes([]byte{0}, "short"),
	} {
		err := q.readResponse(&frameReader{rest: response}, responseContext{partition: id.Partition{Topic: 16}})
		if !errors.Is(err, partitions.ErrMalformed) {
			t.Errorf("response to request %d: %v", q.kindNumber(), err)
		}
	}
}
