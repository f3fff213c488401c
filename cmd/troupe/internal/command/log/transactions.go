package log

import (
	"slices"

	"troupe/cmd/troupe/internal/cli/view"
	"troupe/partitions/schemas"
	"troupe/partitions/transactions"
	"troupe/wal"
)

// transactionWarning returns what a loss of records in a log means for transactions or schemas, or "".
func (l *logs) transactionWarning(i *wal.Inspection) string {
	if i.Stored.Partition.Topic == schemas.TopicID {
		return view.SchemaLossWarning
	}
	if i.Stored.Partition.Topic == transactions.TopicID {
		return view.CoordinatorLossWarning
	}
	used := slices.ContainsFunc(i.Checkpoints, func(f wal.CheckpointFound) bool {
		return f.Checkpoint != nil && f.Checkpoint.Transactions != nil
	})
	// The inspection has read these frames, and the repair reports any error in reading them again.
	_ = l.Frames(i.Stored, 0, func(f wal.Stretch) (bool, error) {
		used = used || describeFrame(f).Transaction != nil
		return !used, nil
	})
	if used {
		return view.TransactionLossWarning
	}
	return ""
}
