package migrate

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/protocol"
	"troupe/gateway/tools/mirror"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

const (
	// maxHistoryReads limits the reads of the target that look for its last record.
	maxHistoryReads = 40
	// historyFetchBytes is how much of the source is compared after that record.
	historyFetchBytes = 64 << 10
)

// divergedError reports that the target has offsets which the source has lost or rewritten. The target
// cannot take records back, so the topic has to be copied again.
type divergedError struct {
	first, next id.Offset
	cause       string
}

func (e *divergedError) Error() string {
	return fmt.Sprintf("offsets %d to %d were copied, but %s", e.first, e.next-1, e.cause)
}

func truncated(first, next id.Offset) *divergedError {
	return &divergedError{first, next, "the source was truncated and no longer has them"}
}

func divergedText(name TopicPartition, cause *divergedError) string {
	return fmt.Sprintf("%v; to copy the topic again, run `troupe migrate run --recopy %s`", cause, name.Topic)
}

// history checks that a partition of the source still continues the target's copy.
type history struct {
	*Migration
	stream    *stream // names the partition and its leader
	targetID  id.TopicID
	end       id.Offset // of the target
	compacted bool
}

// check returns the source's log start offset, or a *divergedError. epoch is the leader epoch of the
// copied batch that ends at epochEnd, or -1.
func (h *history) check(ctx context.Context, epoch int32, epochEnd id.Offset) (start id.Offset, err error) {
	if err := h.checkEpoch(ctx, epoch, epochEnd); err != nil {
		return 0, err
	}
	if start, err = h.listOffset(ctx, earliestOffset); err != nil || h.end <= start {
		return start, err
	}
	end, err := h.listOffset(ctx, latestOffset)
	if err != nil {
		return 0, err
	}
	if end >= h.end {
		return start, h.compareLastRecord(ctx, start)
	}
	// A new leader's high watermark can lag. Its log is shorter only if it rejects the offset.
	if _, err = h.fetch(ctx, h.end); errors.Is(err, kerr.OffsetOutOfRange) {
		return 0, truncated(end, h.end)
	} else if err != nil {
		return 0, err
	}
	return 0, sourceError("list offsets", kerr.OffsetNotAvailable)
}

func (h *history) request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	return h.Source.Client.Broker(int(h.stream.leader.Leader)).Request(ctx, req)
}

func (h *history) checkEpoch(ctx context.Context, epoch int32, epochEnd id.Offset) error {
	if epoch < 0 || h.stream.leader.Epoch <= epoch {
		return nil
	}
	p := kmsg.NewOffsetForLeaderEpochRequestTopicPartition()
	p.Partition, p.CurrentLeaderEpoch, p.LeaderEpoch = h.stream.name.Partition, h.stream.leader.Epoch, epoch
	req := kmsg.NewPtrOffsetForLeaderEpochRequest()
	req.ReplicaID = -1
	req.Topics = []kmsg.OffsetForLeaderEpochRequestTopic{
		{Topic: h.stream.name.Topic, Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{p}},
	}
	resp, err := h.request(ctx, req)
	if err != nil {
		return sourceError("check the leader epoch", err)
	}
	topics := resp.(*kmsg.OffsetForLeaderEpochResponse).Topics
	if len(topics) == 0 || len(topics[0].Partitions) == 0 {
		return sourceError("check the leader epoch", errNoResult)
	}
	result := topics[0].Partitions[0]
	err = kerr.ErrorForCode(result.ErrorCode)
	if errors.Is(err, kerr.ClusterAuthorizationFailed) {
		return nil // before Kafka 2.3, only brokers may ask; the records are still compared
	} else if end := id.Offset(result.EndOffset); err == nil && end >= 0 && end < epochEnd {
		return &divergedError{end, h.end, "the source was truncated by an unclean leader election"}
	}
	return sourceError("check the leader epoch", err)
}

func (h *history) listOffset(ctx context.Context, at int64) (id.Offset, error) {
	p := kmsg.NewListOffsetsRequestTopicPartition()
	p.Partition, p.CurrentLeaderEpoch, p.Timestamp = h.stream.name.Partition, h.stream.leader.Epoch, at
	req := kmsg.NewPtrListOffsetsRequest()
	req.Topics = []kmsg.ListOffsetsRequestTopic{
		{Topic: h.stream.name.Topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{p}},
	}
	resp, err := h.request(ctx, req)
	if err != nil {
		return 0, sourceError("list offsets", err)
	}
	for _, t := range resp.(*kmsg.ListOffsetsResponse).Topics {
		for _, p := range t.Partitions {
			if p.ErrorCode != 0 || p.Offset >= 0 {
				return id.Offset(p.Offset), sourceError("list offsets", kerr.ErrorForCode(p.ErrorCode))
			}
		}
	}
	return 0, sourceError("list offsets", errNoResult)
}

func (h *history) fetch(ctx context.Context, offset id.Offset) (chunk, error) {
	req := newFetchRequest(historyFetchBytes)
	addToFetch(req, h.stream, offset, historyFetchBytes)
	resp, err := fetch(ctx, h.Source.Client, h.stream.leader.Leader, req)
	if err != nil {
		return chunk{}, err
	}
	p := resp[h.stream.name]
	if p == nil {
		return chunk{}, sourceError("fetch records", errNoResult)
	} else if err := fetchError(p, offset); err != nil {
		return chunk{}, err
	}
	return new(translator).translate(p, offset, 0)
}

// compareLastRecord requires that the target's last record is in the source, and that the source has no
// other record from there to the target's end. Compaction may have removed records on either side.
func (h *history) compareLastRecord(ctx context.Context, start id.Offset) error {
	last, found, err := h.lastRecord(ctx, start)
	if err != nil || !found {
		return err
	}
	c, err := h.fetch(ctx, last.Offset)
	if err != nil {
		return err
	} else if c.next == c.from { // an open transaction or a quota holds it back
		return sourceError(fmt.Sprintf("read the last copied record, at offset %d,", last.Offset), errNoResult)
	}
	present, differs := false, false
	var absent []id.Offset // records of the source that the target has passed
	var scanner batch.Scanner
	for _, b := range c.batches {
		err := scanner.Scan(b, func(r batch.RawRecord) bool {
			if r.Offset == last.Offset {
				present, differs = true, r.Timestamp != last.Timestamp || !bytes.Equal(r.Fields, last.Fields)
			} else if r.Offset < h.end && !h.compacted {
				absent = append(absent, r.Offset)
			}
			return r.Offset < h.end
		})
		if err != nil {
			return fmt.Errorf("%w: %w", errUnreadable, err)
		}
	}
	if len(absent) > 0 && !differs { // this run or another may have skipped them
		stored, err := mirror.Read(ctx, h.Target)
		if err != nil {
			return err
		}
		differs = len(slices.DeleteFunc(absent, stored[h.stream.name.Topic][h.stream.name.Partition].Skips)) > 0
	}
	if differs || !present && !h.compacted {
		return &divergedError{last.Offset, h.end, "the source has other records there, and perhaps at earlier offsets"}
	}
	return nil
}

// lastRecord returns the target's last record below h.end, unless it lies below start.
func (h *history) lastRecord(ctx context.Context, start id.Offset) (last batch.RawRecord, found bool, err error) {
	var scanner batch.Scanner
	name, at := h.stream.name, h.end-1
	for reads := 0; !found && at >= start && reads < maxHistoryReads; reads++ {
		fetched, err := h.Target.FetchBatches(ctx, name.Topic, h.targetID, name.Partition, at, 1)
		if errors.Is(err, protocol.CodeOffsetOutOfRange) {
			break
		} else if err != nil {
			return last, false, err
		}
		for _, b := range fetched.Batches {
			base, _, _ := batch.Offsets(b)
			at = min(at, base)
			err := scanner.Scan(b, func(r batch.RawRecord) bool {
				if r.Offset >= start && r.Offset < h.end {
					fields := append(last.Fields[:0], r.Fields...)
					last, found = batch.RawRecord{Offset: r.Offset, Timestamp: r.Timestamp, Fields: fields}, true
				}
				return true
			})
			if err != nil {
				return last, false, err
			}
		}
		at--
	}
	return last, found, nil
}
