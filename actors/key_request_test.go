package actors

import (
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/partitions/keyindex"
)

func keyFrames(p id.Partition) []namedFrame {
	request := func(q keyindex.Request) []byte {
		q.Placement, q.Key = batch.Placement{Partitioner: batch.Sarama, Partitions: 6}, []byte("k")
		frame := requestFrame(3, p, &keyRequest{req: q}, 0)
		setNumber(frame, 0x31)
		return frame
	}
	head := func(kind byte) peerRequest { return peerRequest{incarnation: 3, number: 0x31, kindNumber: kind} }
	records := []batch.Record{{Offset: 5, Timestamp: 6, Key: []byte("k"), Headers: []batch.RecordHeader{{Key: "h", Value: []byte{}}}}}
	return []namedFrame{
		{"request 66", request(keyindex.Request{Op: keyindex.OpRead, From: 1, Until: 2, NewestFirst: true, Limit: 3, MaxBytes: 4})},
		{"answer 66", head(reqKeyRead).keyResponse(keyindex.Response{
			Term: 4, Version: 5, Records: records, Current: true, More: true, Resume: 7, NextBytes: 8, Whole: true, Dense: true, GapEnd: 3, ReadBytes: 9,
		})},
		{"request 67", request(keyindex.Request{
			Op: keyindex.OpAppend, Batch: []byte("batch"), If: keyindex.IfVersion, Version: 5, ID: []byte("x"), Renamed: 6,
		})},
		{"answer 67", head(reqKeyAppend).keyResponse(keyindex.Response{Term: 4, Version: 5, Conflict: true})},
		{"answer 67 refused", head(reqKeyAppend).errorFrame(partitions.ErrNotReady)},
	}
}
