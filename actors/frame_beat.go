package actors

import (
	"encoding/binary"
	"time"

	"troupe/actors/internal/beats"
	"troupe/partitions/id"
)

// Brokers that share partitions send each other a beats.Beat with every heartbeat interval.
//
//	18 beat   incarnation u64 | clock i64 | heard u64 | echo i64 | received u64 | missing u8
//	          | first u64 | oldest u8 | more u8 | pace i64
//	          | count u32, count × { partition | term u64 | round u64 }
//
// The incarnation is not 0, and pace is not negative. It is in nanoseconds, like the monotonic times
// clock and echo.
const (
	beatHeadBytes   = 7*8 + 3 + 4
	beatNoticeBytes = partitionBytes + 2*8
)

func beatFrame(beat *beats.Beat) []byte {
	b := startFrame(frameBeat, beatHeadBytes+len(beat.Notices)*beatNoticeBytes)
	b = appendNumbers(b, int64(beat.Incarnation), int64(beat.Clock), int64(beat.Heard), int64(beat.Echo))
	b = appendBool(appendNumbers(b, int64(beat.Received)), beat.Missing)
	b = appendBool(appendBool(appendNumbers(b, int64(beat.First)), beat.Oldest), beat.More)
	b = binary.LittleEndian.AppendUint32(appendNumbers(b, int64(beat.Pace)), uint32(len(beat.Notices)))
	for _, n := range beat.Notices {
		b = appendNumbers(appendPartition(b, n.Partition), int64(n.Term), int64(n.Round))
	}
	return b
}

func (r *frameReader) beat() (beats.Beat, error) {
	beat := beats.Beat{
		Incarnation: r.u64(), Clock: time.Duration(r.u64()), Heard: r.u64(), Echo: time.Duration(r.u64()),
		Received: r.u64(), Missing: r.bool(), First: r.u64(), Oldest: r.bool(), More: r.bool(),
		Pace: time.Duration(r.u64()),
	}
	for range r.count(beatNoticeBytes) {
		beat.Notices = append(beat.Notices, beats.Notice{Partition: r.partition(), Term: id.Term(r.u64()), Round: r.u64()})
	}
	r.short = r.short || beat.Incarnation == 0 || beat.Pace < 0
	return beat, r.end("beat")
}
