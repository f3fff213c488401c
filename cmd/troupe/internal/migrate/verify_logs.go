package migrate

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/cmd/troupe/internal/migrate/compare"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/task"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

const (
	verifyFetchBytes = 1 << 20
	// verifyTimeout is how long a read of the source is retried, for example during a failover.
	verifyTimeout = time.Minute
	// verifyDecompressedBytes limits one decompressed batch of the target.
	verifyDecompressedBytes = 1 << 30
)

// verifiedSource reads a partition of the source. It leaves decoding and the removal of aborted
// records to the code of franz-go's consumer, so that it shares neither with the copy. It sends the
// requests itself, because that consumer does not report its position after offsets without records.
type verifiedSource struct {
	source       *Source
	topic        Topic
	partition    int32
	leader       int32
	decompressor kgo.Decompressor
}

func (s *verifiedSource) read(ctx context.Context, offset id.Offset) (compare.Chunk, error) {
	const emptyTries = 3
	deadline := time.Now().Add(verifyTimeout)
	for try := 1; ; try++ {
		chunk, err := s.fetch(ctx, offset)
		code, isCode := errors.AsType[*kerr.Error](err)
		switch {
		case err == nil && (max(chunk.Next, chunk.Start) > offset || chunk.End == offset):
			return chunk, nil
		// A tiered topic returns nothing while the source downloads its records.
		case err == nil && chunk.End > offset && try >= emptyTries && !s.source.isTiered(ctx, s.topic.Name):
			chunk.Next = chunk.End // compaction has removed the last batches
			return chunk, nil
		case isCode && !code.Retriable, errors.Is(err, errUndecodable), time.Now().After(deadline):
			if err == nil && chunk.End > offset {
				err = errNoResult
			}
			return chunk, sourceError("read "+TopicPartition{s.topic.Name, s.partition}.String(), err)
		}
		if err := task.Sleep(ctx, min(time.Duration(try)*50*time.Millisecond, time.Second)); err != nil {
			return chunk, err
		}
		if err != nil {
			s.findLeader(ctx)
		}
	}
}

// findLeader keeps the old leader after an error, which the next fetch then reports.
func (s *verifiedSource) findLeader(ctx context.Context) {
	c, err := s.source.Describe(ctx, Selection{Topics: []string{s.topic.Name}})
	if err == nil && len(c.Topics) == 1 && int(s.partition) < len(c.Topics[0].Partitions) {
		s.leader = c.Topics[0].Partitions[s.partition].Leader
	}
}

var errUndecodable = errors.New("cannot decode a batch")

func (s *verifiedSource) fetch(ctx context.Context, offset id.Offset) (chunk compare.Chunk, err error) {
	if s.leader < 0 {
		return chunk, kerr.LeaderNotAvailable
	}
	p, t, req := kmsg.NewFetchRequestTopicPartition(), kmsg.NewFetchRequestTopic(), kmsg.NewPtrFetchRequest()
	p.Partition, p.FetchOffset, p.PartitionMaxBytes = s.partition, int64(offset), verifyFetchBytes
	t.Topic, t.TopicID, t.Partitions = s.topic.Name, s.topic.ID, append(t.Partitions, p)
	req.IsolationLevel, req.MaxBytes, req.Topics = readCommitted, verifyFetchBytes, append(req.Topics, t)
	resp, err := req.RequestWith(ctx, s.source.Client.Broker(int(s.leader)))
	if err != nil {
		return chunk, err
	} else if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 { // a quota empties the response
		return chunk, cmp.Or(kerr.ErrorForCode(resp.ErrorCode), errNoResult)
	}
	raw := &resp.Topics[0].Partitions[0]
	if raw.ErrorCode == kerr.OffsetOutOfRange.Code {
		bounds := s.source.Offsets(ctx, []Topic{s.topic})[TopicPartition{s.topic.Name, s.partition}]
		return compare.Chunk{Start: id.Offset(bounds.Start), End: id.Offset(bounds.Stable)}, bounds.Err
	} else if raw.ErrorCode != 0 {
		return chunk, kerr.ErrorForCode(raw.ErrorCode)
	}
	return s.decode(raw, offset)
}

func (s *verifiedSource) decode(raw *kmsg.FetchResponseTopicPartition, offset id.Offset) (chunk compare.Chunk, _ error) {
	options := kgo.ProcessFetchPartitionOpts{Offset: int64(offset), IsolationLevel: kgo.ReadCommitted()}
	fetched, next := kgo.ProcessFetchPartition(options, raw, s.decompressor, nil)
	if fetched.Err != nil {
		return chunk, errors.Join(errUndecodable, fetched.Err)
	}
	chunk = compare.Chunk{
		Next: id.Offset(next), Start: id.Offset(raw.LogStartOffset), End: id.Offset(raw.LastStableOffset),
		Records: make([]batch.Record, len(fetched.Records)),
	}
	for i, r := range fetched.Records {
		chunk.Records[i] = comparableRecord(r)
	}
	applyAppendTimes(chunk.Records, raw.RecordBatches)
	return chunk, nil
}

// applyAppendTimes gives the records of each LogAppendTime message in format 1 that message's timestamp, as
// Kafka's consumers do. franz-go returns the producer's if the message is compressed.
func applyAppendTimes(records []batch.Record, data []byte) {
	for size := entrySize(data); size > entryMagicAt && size <= len(data); size = entrySize(data) {
		var m kmsg.MessageV1
		stamped := data[entryMagicAt] == 1 && m.ReadFrom(data[:size]) == nil && m.Attributes&attributeAppendTime != 0
		next := id.Offset(binary.BigEndian.Uint64(data)) + 1 // a compressed message has its last record's offset
		if data[entryMagicAt] >= batchMagic {
			_, next, _ = batch.Offsets(data)
		}
		for ; len(records) > 0 && records[0].Offset < next; records = records[1:] {
			if stamped {
				records[0].Timestamp = id.Timestamp(m.Timestamp)
			}
		}
		data = data[size:]
	}
}

func comparableRecord(r *kgo.Record) batch.Record {
	record := batch.Record{Offset: id.Offset(r.Offset), Timestamp: protocol.NoTimestamp, Key: r.Key, Value: r.Value}
	if !r.Timestamp.IsZero() { // message format 0 has none
		record.Timestamp = id.Timestamp(r.Timestamp.UnixNano() / 1e6)
	}
	for _, h := range r.Headers {
		record.Headers = append(record.Headers, batch.RecordHeader{Key: h.Key, Value: h.Value})
	}
	return record
}

// verifiedTarget reads a partition of the target.
type verifiedTarget struct {
	target       *client.Client
	topic        client.ExportedTopic
	partition    int32
	decompressor batch.Decompressor
}

func (t *verifiedTarget) read(ctx context.Context, offset id.Offset) (chunk compare.Chunk, err error) {
	fetched, err := t.target.FetchBatches(ctx, t.topic.Topic, t.topic.TopicID, t.partition, offset, verifyFetchBytes)
	if errors.Is(err, protocol.CodeOffsetOutOfRange) {
		listed, err := t.target.ListOffsets(ctx, t.topic.Topic, client.FromEnd(), t.partition)
		if err != nil {
			return chunk, err
		}
		return compare.Chunk{Start: listed[0].LogStart, End: listed[0].HighWatermark}, nil
	} else if err != nil {
		return chunk, err
	}
	chunk = compare.Chunk{Next: fetched.NextOffset, Start: fetched.LogStart, End: fetched.HighWatermark}
	for _, b := range fetched.Batches {
		h, err := batch.ParseHeader(b)
		if err == nil && !h.Control() {
			chunk.Records, err = t.decompressor.Decode(chunk.Records, b, verifyDecompressedBytes)
		}
		if err != nil {
			return chunk, err
		}
		chunk.Next = max(chunk.Next, h.NextOffset())
	}
	// franz-go converts timestamps to nanoseconds, which overflow after the year 2262. Producers that
	// mistake the unit write such timestamps, so they must overflow on this side too.
	for i := range chunk.Records {
		r := &chunk.Records[i]
		r.Timestamp = r.Timestamp * 1e6 / 1e6
	}
	return chunk, nil
}
