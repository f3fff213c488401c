package actors

import (
	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/tier"
)

// appendTierStatus appends the part of a status that needs feature level 15. It is omitted if it is zero.
//
//	+---------+-----------+--------------+-------------+
//	| end i64 | bytes i64 | segments i64 | backlog i64 |
//	+---------+---------+-+-----------+--+-------------+-----------+
//	| manifest term u64 | attempt u64 | problem: length u32, bytes |
//	+-------------------+-------------+----------------------------+
//
// From level 16 on, the number of orphans follows as an i64, unless it is 0.
func appendTierStatus(b []byte, s *partitions.TierStatus) []byte {
	b = appendNumbers(b, int64(s.End), s.Bytes, s.Segments, s.Backlog, int64(s.Manifest.Term), int64(s.Manifest.Attempt))
	if b = appendBytes(b, s.Problem); s.Orphans != 0 {
		b = appendNumbers(b, s.Orphans)
	}
	return b
}

func (r *frameReader) tierStatus() partitions.TierStatus {
	s := partitions.TierStatus{
		End: id.Offset(r.u64()), Bytes: int64(r.u64()), Segments: int64(r.u64()), Backlog: int64(r.u64()),
		Manifest: tier.Name{Term: id.Term(r.u64()), Attempt: r.u64()}, Problem: string(r.bytes()),
	}
	if len(r.rest) > 0 {
		s.Orphans = int64(r.u64())
		r.short = r.short || s.Orphans == 0
	}
	r.short = r.short || s == partitions.TierStatus{}
	return s
}
