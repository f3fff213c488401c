package cluster

import (
	"context"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// pendingInterval is the minimum time between two requests while a replica finishes a compaction pass.
const pendingInterval = 200 * time.Millisecond

// verifiedCompacted is the result of comparing a partition's compacted data.
type verifiedCompacted struct {
	End     id.Offset `json:"end"`
	Records int64     `json:"records"`
}

// compareCompacted compares the compacted records below end, and stops at the first problem. It runs
// after the log was compared, so it covers the entries that compaction removed in the meantime.
func (r *verifier) compareCompacted(ctx context.Context, v *verified, end id.Offset) error {
	v.Compacted = &verifiedCompacted{End: end}
	var pendingSince time.Time
	for from := id.Offset(0); from < end && v.ok(); {
		began := time.Now()
		resp, err := r.broker.CompareCompacted(ctx, v.Topic, v.Partition, from)
		if err != nil {
			return err
		}
		if !resp.Pending {
			pendingSince = time.Time{}
		} else if pendingSince.IsZero() {
			pendingSince = began
		}
		if resp.Pending && !anyDiffers(resp) && time.Since(pendingSince) < r.wait {
			if err := r.pause(ctx, began, resp.Bytes, pendingInterval); err != nil {
				return err
			}
			continue
		}
		v.add(resp, false)
		v.Compacted.Records += resp.Records
		r.progress.Add(resp.Records, resp.Bytes)
		if resp.NextOffset <= from {
			return nil // the replicas have no compacted data above from, or could not be compared
		}
		from = resp.NextOffset
		if err := r.pause(ctx, began, resp.Bytes, 0); err != nil {
			return err
		}
	}
	return nil
}

func anyDiffers(resp *protocol.CompareReplicasResponse) bool {
	for _, r := range resp.Replicas {
		if r.Verdict == "differs" {
			return true
		}
	}
	return false
}
