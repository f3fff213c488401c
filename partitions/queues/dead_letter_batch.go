package queues

import (
	"errors"
	"fmt"
	"math"

	"troupe/partitions/batch"
	"troupe/partitions/id"
)

const (
	// letterBatchBytes is the size at which a batch of dead letters takes no further ones.
	letterBatchBytes = 1 << 20
	// letterReadBytes is the size of one read of originals, and letterScanBytes bounds the reads for
	// one batch.
	letterReadBytes = 64 << 10
	letterScanBytes = 16 << 20
	// maxLetterHeaders is the most headers that a record may have in the native protocol.
	maxLetterHeaders = 1024
)

// The messages of dead letters without a reason. Applications may match them, so they are Kafka's.
const (
	rejectedMessage  = "Offset rejected by client."
	exhaustedMessage = "Offset delivery count exceeded the threshold."
)

// LetterOptions describe the partition of a DeadLetters job, and the dead-letter topic.
type LetterOptions struct {
	Cluster   id.Cluster
	Topic     id.Topic
	Partition int32
	// Read is the partition's Log.ReadBatches.
	Read func(from, until id.Offset, maxBytes int) ([][]byte, error)
	// Lend calls a function with a decompressor.
	Lend func(func(*batch.Decompressor))

	Now id.Timestamp
	// MaxBatchBytes and RequireKey are settings of the dead-letter topic.
	MaxBatchBytes int
	RequireKey    bool
	// Copy includes the records even without Config.CopyRecords.
	Copy bool
	// OriginalsExpire is set if inherited retention deletes a job once it has its dead letter. The letter must then be whole.
	OriginalsExpire bool
}

// LetterPartition returns the partition of the dead-letter topic for a partition's dead letters.
// As in Kafka, they all go to the same one, which keeps the order of each key.
func LetterPartition(source int32, partitions int) int32 { return source % int32(partitions) }

// Build returns one batch with the dead letters of the job's records below through. It is uncompressed, unless it has
// one letter that fits only so. Build returns an error only if it cannot build the first dead letter.
func (j *DeadLetters) Build(o LetterOptions) (letters *batch.Builder, through id.Offset, err error) {
	b := letterBuilder{LetterOptions: o, job: j, out: batch.NewBuilder(batch.None), rest: j.Records}
	if len(j.Records) == 0 {
		return nil, 0, fmt.Errorf("no dead records: %w", ErrInvalid)
	}
	b.next = j.Records[0].First
	if j.Config.CopyRecords || o.Copy {
		err = b.addCopies()
	} else {
		err = b.addBare(math.MaxInt64, CopyDisabled)
	}
	if b.out.Count() == 0 {
		return nil, 0, err
	}
	return b.out, b.through, nil
}

// errBatchFull ends a batch that has at least one dead letter.
var errBatchFull = errors.New("the batch is full")

// letterBuilder adds dead letters to a batch in the order of their offsets.
type letterBuilder struct {
	LetterOptions
	job *DeadLetters
	out *batch.Builder
	// next is the offset of the next dead record, which lies in rest[0].
	rest []DeadRecords
	next id.Offset
	// through follows the offset of the last dead letter in out.
	through id.Offset
	headers []batch.RecordHeader
	codec   batch.Codec // of the batch that has the next original
	full    bool        // out takes no further letter
}

// pending reports whether a record below end still needs its dead letter.
func (b *letterBuilder) pending(end id.Offset) bool { return len(b.rest) > 0 && b.next < end }

// addBare adds the dead letters below end without their originals.
func (b *letterBuilder) addBare(end id.Offset, why Copy) (err error) {
	for err == nil && b.pending(end) {
		err = b.add(batch.Record{}, why)
	}
	return err
}

// addCopies reads the originals and adds their dead letters.
func (b *letterBuilder) addCopies() error {
	err := b.addBare(b.job.LogStart, CopyDeleted)
	for scanned := 0; err == nil && len(b.rest) > 0 && scanned < letterScanBytes; {
		from := b.next
		if from >= b.job.Until {
			return fmt.Errorf("the record at offset %d cannot be read yet", from)
		}
		var batches [][]byte
		if batches, err = b.Read(from, b.job.Until, letterReadBytes); err != nil {
			return fmt.Errorf("cannot read the record at offset %d: %w", from, err)
		}
		if len(batches) == 0 {
			err = b.addBare(b.job.Until, CopyDeleted)
		}
		for i := 0; err == nil && i < len(batches); i++ {
			err = b.addFromBatch(batches[i])
			scanned += len(batches[i])
		}
		if err == nil && b.through <= from {
			return fmt.Errorf("the log returned no batch at or after offset %d", from)
		}
	}
	return err
}

// addFromBatch adds the dead letters up to the end of a stored batch.
func (b *letterBuilder) addFromBatch(stored []byte) error {
	h, err := batch.ParseHeader(stored)
	if err == nil {
		err = b.addBare(h.BaseOffset, CopyDeleted)
	}
	if err != nil || !b.pending(h.NextOffset()) {
		return err
	}
	var walkErr error
	b.codec = h.Codec()
	b.Lend(func(d *batch.Decompressor) {
		// Stricter limits applied when the batch was produced.
		walkErr = d.Walk(stored, 1<<30, math.MaxInt32, func(r *batch.Record) bool {
			if err = b.addBare(r.Offset, CopyDeleted); err == nil && b.pending(r.Offset+1) {
				err = b.add(*r, CopyComplete)
			}
			return err == nil && b.pending(h.NextOffset())
		})
	})
	if err = errors.Join(err, walkErr); err != nil {
		return err
	}
	return b.addBare(h.NextOffset(), CopyDeleted)
}

// add adds the dead letter of the next record, with as much of the original as fits.
func (b *letterBuilder) add(original batch.Record, copied Copy) error {
	dead := &b.rest[0]
	letter := DeadLetter{
		Topic: b.Topic, TopicID: b.job.Config.Topic, Partition: b.Partition, Offset: b.next,
		Queue: b.job.Config.Name, Cluster: b.Cluster, QueueID: b.job.Queue,
		Count: dead.Count, Message: dead.message(), Copy: copied,
	}
	limit, size := min(b.MaxBatchBytes, batch.MaxBytes), 0
	for {
		b.headers = letter.AppendHeaders(append(b.headers[:0], original.Headers...))
		size = batch.RecordBound(original.Key, original.Value, b.headers)
		if b.full || b.out.Count() > 0 && b.out.Size()+size > min(limit, letterBatchBytes) {
			return errBatchFull
		}
		if len(b.headers) <= maxLetterHeaders && (batch.HeaderSize+size <= limit || b.compress(&original, limit)) {
			break
		}
		if b.OriginalsExpire && copied == CopyComplete {
			return fmt.Errorf("the job at offset %d of %s/%d would expire without a copy, because that needs %d bytes and %d headers; "+
				"raise the dead-letter topic's max.message.bytes of %d, or give topic %[2]s its own retention.ms", b.next, b.Topic,
				b.Partition, batch.HeaderSize+size, len(b.headers), limit)
		}
		letter.Copy = CopyTooLarge
		if !shrink(&original) {
			return fmt.Errorf("a dead letter needs %d bytes, but the topic's max.message.bytes is %d",
				batch.HeaderSize+size, limit)
		}
	}
	if b.RequireKey && original.Key == nil {
		return fmt.Errorf("the topic is compacted, but the dead letter for offset %d has no key; "+
			"set the topic's cleanup.policy to delete", b.next)
	}
	b.out.Append(b.Now, original.Key, original.Value, b.headers)
	b.next++
	b.through = b.next
	if b.next == dead.Next {
		b.rest = b.rest[1:]
		if len(b.rest) > 0 {
			b.next = b.rest[0].First
		}
	}
	return nil
}

// compress reports whether the first letter fits if it is compressed as its original was. It is then the only one.
func (b *letterBuilder) compress(original *batch.Record, limit int) bool {
	trial := batch.NewBuilder(b.codec)
	trial.Append(b.Now, original.Key, original.Value, b.headers)
	if built, err := trial.Build(0, 0, 0); err != nil || len(built) > limit {
		return false
	}
	b.out, b.full = batch.NewBuilder(b.codec), true
	return true
}

// shrink removes the value of a record, or else its headers, or else its key. It reports whether
// there was anything left to remove.
func shrink(r *batch.Record) bool {
	switch {
	case r.Value != nil:
		r.Value = nil
	case len(r.Headers) > 0:
		r.Headers = nil
	case r.Key != nil:
		r.Key = nil
	default:
		return false
	}
	return true
}

func (d *DeadRecords) message() string {
	switch {
	case d.Reason != "":
		return d.Reason
	case d.Cause == Exhausted:
		return exhaustedMessage
	}
	return rejectedMessage
}

// Below returns the job's records below an offset.
func (j *DeadLetters) Below(end id.Offset) []DeadRecords {
	var below []DeadRecords
	for _, r := range j.Records {
		if r.First >= end {
			break
		}
		r.Next = min(r.Next, end)
		below = append(below, r)
	}
	return below
}
