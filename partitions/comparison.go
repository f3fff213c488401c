package partitions

import (
	"encoding/binary"
	"hash/crc32"
	"hash/crc64"

	"troupe/partitions/id"
)

// Compare is a request to compare the replicas of a partition, one range of their logs at a time.
type Compare struct {
	From id.Index // where this range starts; entries that some replica no longer has are skipped
	// End is the last entry to compare, taken from the first response. 0 means the last entry that
	// all replicas have applied.
	End        id.Index
	Scope      CompareScope
	FromOffset id.Offset // where the range starts, for CompareCompacted
}

// CompareScope selects the data that a Compare covers.
type CompareScope uint8

const (
	// CompareDefault compares the log, for a client that does not know about compacted data. The
	// last range of a compacted partition is reported as uncompared.
	CompareDefault CompareScope = iota
	// CompareLog compares the log. The client then compares the compacted data, if there is any.
	CompareLog
	// CompareCompacted compares the compacted data.
	CompareCompacted
)

// Comparison is the result of comparing one range.
type Comparison struct {
	Err error
	// Entries From to Through were compared. The comparison is complete when Through equals End.
	From, Through, End id.Index
	// LogStart and HighWatermark bound the records that all compared replicas have.
	LogStart, HighWatermark id.Offset
	Offset                  id.Offset // of the last batch in the range, or -1
	Bytes                   int64     // payload that each replica has read
	Replicas                []Compared
	// CompactedEnd is the highest compacted end among the replicas, or 0 if none has compacted data.
	CompactedEnd id.Offset
	// The remaining fields are set only for CompareCompacted.
	NextOffset id.Offset // the end of the compared range, exclusive
	Records    int64     // the number of records in the range
	Pending    bool      // a replica is at another compaction point; a retry may succeed
}

// Compared is one replica in a comparison.
type Compared struct {
	Placed
	Verdict Verdict
	// Index is the first entry that differs. Offset is the base offset of its batch, or -1 if this
	// replica has no batch there.
	Index  id.Index
	Offset id.Offset
	Reason string // why it was not compared, as a sentence
}

// Verdict is the result of a comparison for one replica.
type Verdict uint8

// The verdicts. A replica differs if it disagrees with the majority. Without a majority all differ,
// because the correct content is unknown.
const (
	VerdictUncompared Verdict = iota
	VerdictEqual
	VerdictDiffers
)

// String returns the verdict's name, as shown in output.
func (v Verdict) String() string { return [...]string{"uncompared", "equal", "differs"}[v] }

// Digest is a checksum of a range of one replica's log. Equal entries give equal sums. It covers
// each entry's index, term, type, append time and payload checksum.
type Digest struct {
	Err     error
	Through id.Index  // the last entry that was added
	Sum     uint64    // of all of them
	Bytes   int64     // of payload
	Offset  id.Offset // the base offset of the last batch, or -1
}

var (
	crc64ECMA  = crc64.MakeTable(crc64.ECMA)
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
)

// Add adds the next entry to the digest.
func (d *Digest) Add(e Entry) {
	le := binary.LittleEndian
	var b [29]byte
	le.PutUint64(b[:], uint64(e.Index))
	le.PutUint64(b[8:], uint64(e.Term))
	b[16] = byte(e.Type)
	le.PutUint64(b[17:], uint64(e.AppendTime))
	le.PutUint32(b[25:], crc32.Checksum(e.Payload, castagnoli))
	d.Sum = crc64.Update(d.Sum, crc64ECMA, b[:])
	d.Through, d.Bytes = e.Index, d.Bytes+int64(len(e.Payload))
	if s, ok, _ := e.Span(); ok && e.Type == EntryBatch {
		d.Offset = s.First
	}
}

// Judge compares the replicas' digests of one range. It reports which differ from the majority, and
// whether all are the same.
func Judge(digests []Digest) (differs []bool, same bool) {
	differs, same = make([]bool, len(digests)), true
	for i, d := range digests {
		equals := 0
		for _, other := range digests {
			if other.Sum == d.Sum {
				equals++
			}
		}
		differs[i] = 2*equals <= len(digests)
		same = same && equals == len(digests)
	}
	return differs, same
}

// Common returns the range that the logs of all replicas share: the entries from first to applied,
// and the bounds of their records.
func Common(replicas []Status) (first, applied id.Index, start, watermark id.Offset) {
	for i, s := range replicas {
		first, start = max(first, s.First), max(start, s.LogStart)
		if i == 0 || s.Applied < applied {
			applied = s.Applied
		}
		if i == 0 || s.HighWatermark < watermark {
			watermark = s.HighWatermark
		}
	}
	return first, applied, start, watermark
}
