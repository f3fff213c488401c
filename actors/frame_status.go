package actors

import (
	"encoding/binary"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/tier"
)

// The body of the response to a description:
//
//	+------+---------------------------+------------+----------------+--------------------+---------+
//	| role | flags, u8 each            | n × number | places         | peers              | problem |   u8, -, u64 each
//	+------+---------------------------+------------+----------------+--------------------+---------+
//
//	flags        ready, joint, settled, forgotten
//	numbers      partition, then those of statusNumbers, in its order
//	places       voters: count u32, count × placed; learners, incoming and outgoing likewise
//	peers        count u32, count × { placed, learner u8, active u8, match u64, next i64, state: length u32, bytes }
//	placed       replica u64 | node u64
//	problem      length u32, bytes
//
// This follows for a replica that has anything to report about compaction:
//
//	+-----------------------------------+------------+--------------+-------------+----------------------------+
//	| compactionNumbers, u64 each       | running u8 | segments u64 | percent u64 | waiting: length u32, bytes |
//	+-----------------------------------+------------+--------------+-------------+----------------------------+
//
// A replica with transactions to report always sends that part, and then that of frame_isolation.go.
// A replica with gaps always sends both, and then the part that appendGaps writes.
// A tiered replica always sends all three, and then the part of appendTierStatus.
const (
	placedBytes     = 2 * 8
	peerStatusBytes = placedBytes + 2 + 2*8 + 4
)

// statusNumbers lists the 64-bit fields of a status, in wire order. Add new ones at the end.
func statusNumbers(s *partitions.Status) (unsigned []*uint64, signed []*int64) {
	unsigned = []*uint64{
		(*uint64)(&s.Replica), (*uint64)(&s.Term), (*uint64)(&s.Node), (*uint64)(&s.Leader), (*uint64)(&s.LeaderNode),
		(*uint64)(&s.Applied), (*uint64)(&s.Last), (*uint64)(&s.First), (*uint64)(&s.LastTerm),
	}
	c := &s.Counts
	signed = []*int64{
		(*int64)(&s.LogStart), (*int64)(&s.HighWatermark), (*int64)(&s.Assignment), &s.Log.Bytes,
		&c.Batches, &c.Records, &c.Bytes, &c.Duplicates, &c.Fetches, &c.TailFetches, &c.Checkpoints, &c.Elections,
		&c.SnapshotsSent, &c.SnapshotsInstalled, &c.Reconfigurations, &c.Strays,
	}
	return unsigned, signed
}

// statusCounts lists the int fields of a status, in wire order.
func statusCounts(s *partitions.Status) []*int {
	return []*int{&s.Parked, &s.Uncommitted, &s.Producers, &s.Log.Segments}
}

// compactionNumbers lists the 64-bit fields that describe compaction, in wire order.
func compactionNumbers(s *partitions.Status) []*int64 {
	c := &s.Compaction
	return []*int64{
		(*int64)(&c.Through), (*int64)(&c.Purged), (*int64)(&c.Settled), (*int64)(&c.End), &c.Records, &c.Bytes,
		(*int64)(&c.LastPass), &c.LastMillis, &c.LogBytes,
		&s.Counts.CompactionPasses, &s.Counts.CompactionBytesRead, &s.Counts.CompactionBytesWritten,
	}
}

func (q peerRequest) described(s partitions.Status) []byte {
	b := append(q.responseFrame(nil, 512), byte(s.Role))
	b = appendPartition(appendBool(appendBool(appendBool(appendBool(b, s.Ready), s.Joint), s.Settled), s.Forgotten), s.Partition)
	unsigned, signed := statusNumbers(&s)
	for _, v := range unsigned {
		b = binary.LittleEndian.AppendUint64(b, *v)
	}
	for _, v := range signed {
		b = appendNumbers(b, *v)
	}
	for _, v := range statusCounts(&s) {
		b = appendNumbers(b, int64(*v))
	}
	for _, places := range [][]partitions.Placed{s.Voters, s.Learners, s.Incoming, s.Outgoing} {
		b = appendPlaces(b, places)
	}
	b = binary.LittleEndian.AppendUint32(b, uint32(len(s.Peers)))
	for _, p := range s.Peers {
		b = appendBool(appendBool(appendPlaced(b, p.Placed), p.Learner), p.Active)
		b = appendBytes(appendNumbers(b, int64(p.Match), int64(p.Next)), p.State)
	}
	b = appendBytes(b, s.Problem)
	tiered := s.Tier != partitions.TierStatus{}
	hasGaps := tiered || len(s.Gaps) > 0
	if !hasGaps && !hasTransactions(&s) && s.Compaction == (partitions.CompactionStatus{}) {
		return b
	}
	for _, v := range compactionNumbers(&s) {
		b = appendNumbers(b, *v)
	}
	c := &s.Compaction
	b = appendBytes(appendNumbers(appendBool(b, c.Running), int64(c.Segments), int64(c.Percent)), c.Waiting)
	if hasGaps || hasTransactions(&s) {
		b = appendTransactionStatus(b, &s)
	}
	if hasGaps {
		b = appendGaps(b, s.Gaps)
	}
	if tiered {
		b = appendTierStatus(b, &s.Tier)
	}
	return b
}

// describeError encodes the response of a broker that has no replica to describe.
func (q peerRequest) describeError(err error) []byte { return q.responseFrame(err, 0) }

// status decodes a status. A response with an error has none.
func (r *frameReader) status() (s partitions.Status, err error) {
	if role := r.u8(); role <= byte(partitions.RoleStopped) {
		s.Role = partitions.Role(role)
	} else {
		r.short = true
	}
	s.Ready, s.Joint, s.Settled, s.Forgotten, s.Partition = r.bool(), r.bool(), r.bool(), r.bool(), r.partition()
	unsigned, signed := statusNumbers(&s)
	for _, v := range unsigned {
		*v = r.u64()
	}
	for _, v := range signed {
		*v = int64(r.u64())
	}
	for _, v := range statusCounts(&s) {
		*v = int(r.u64())
	}
	s.Voters, s.Learners, s.Incoming, s.Outgoing = r.places(), r.places(), r.places(), r.places()
	for n := r.count(peerStatusBytes); n > 0 && !r.short; n-- {
		p := partitions.PeerStatus{Placed: r.placed(), Learner: r.bool(), Active: r.bool(), Match: id.Index(r.u64()), Next: id.Offset(r.u64()), State: string(r.bytes())}
		s.Peers = append(s.Peers, p)
	}
	s.Problem = string(r.bytes())
	if c := &s.Compaction; len(r.rest) > 0 {
		for _, v := range compactionNumbers(&s) {
			*v = int64(r.u64())
		}
		c.Running, c.Segments, c.Percent, c.Waiting = r.bool(), int(r.u64()), int(r.u64()), string(r.bytes())
	}
	if len(r.rest) > 0 {
		r.transactionStatus(&s)
	}
	if len(r.rest) > 0 {
		s.Gaps = r.gaps()
	}
	if len(r.rest) > 0 {
		s.Tier = r.tierStatus()
	}
	return s, r.end("status")
}

func appendPlaced(b []byte, p partitions.Placed) []byte {
	return appendNumbers(b, int64(p.Replica), int64(p.Node))
}

func (r *frameReader) placed() partitions.Placed {
	return partitions.Placed{Replica: id.Replica(r.u64()), Node: id.Node(r.u64())}
}

func appendPlaces(b []byte, all []partitions.Placed) []byte {
	b = binary.LittleEndian.AppendUint32(b, uint32(len(all)))
	for _, p := range all {
		b = appendPlaced(b, p)
	}
	return b
}

func (r *frameReader) places() (all []partitions.Placed) {
	for n := r.count(placedBytes); n > 0; n-- {
		all = append(all, r.placed())
	}
	return all
}

// appendGaps appends the part of a status that lists its gaps. It is omitted without any,
// unless another part follows.
//
//	+-----------+---------------------------------+
//	| count u32 | count × { first i64, next i64 } |
//	+-----------+---------------------------------+
func appendGaps(b []byte, gaps id.Gaps) []byte {
	b = binary.LittleEndian.AppendUint32(b, uint32(len(gaps)))
	for _, g := range gaps {
		b = appendNumbers(b, int64(g.First), int64(g.Next))
	}
	return b
}

func (r *frameReader) gaps() (gaps id.Gaps) {
	for range r.count(2 * 8) {
		gaps = append(gaps, id.Gap{First: id.Offset(r.u64()), Next: id.Offset(r.u64())})
	}
	r.short = r.short || len(gaps) == 0 && len(r.rest) == 0 || !gaps.Valid()
	return gaps
}

// appendTierStatus appends the part of a status about tiered storage. It is omitted if it is zero.
//
//	+---------+-----------+--------------+-------------+
//	| end i64 | bytes i64 | segments i64 | backlog i64 |
//	+---------+---------+-+-----------+--+-------------+-----------+
//	| manifest term u64 | attempt u64 | problem: length u32, bytes |
//	+-------------------+-------------+----------------------------+
//
// The number of orphans follows as an i64, unless it is 0.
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
