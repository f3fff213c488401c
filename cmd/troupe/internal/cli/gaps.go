package cli

import (
	"context"
	"errors"
	"fmt"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
)

// Gap is a range of offsets whose records a reader can no longer get.
type Gap struct {
	Topic     string
	Partition int32
	client.Gap
	Deleted bool // by retention or a trim; otherwise the records were lost
}

// GapIn returns the gap at which a poll has stopped in a partition.
func GapIn(f *client.Fetched) (gap Gap, ok bool) {
	gap = Gap{Topic: f.Topic, Partition: f.Partition}
	if lost, ok := errors.AsType[*client.GapError](f.Err); ok {
		gap.Gap = lost.Gap
		return gap, true
	}
	e, ok := errors.AsType[*protocol.Error](f.Err)
	if !ok || e.Code != protocol.CodeOffsetOutOfRange || e.Details.LogStart <= f.Next {
		return gap, false
	}
	gap.First, gap.Next, gap.Deleted = f.Next, e.Details.LogStart, true
	return gap, true
}

// String says what is missing. The number of lost records is unknown, because their gap is larger.
func (g Gap) String() string {
	where := fmt.Sprintf("topic %s, partition %d", g.Topic, g.Partition)
	if g.Deleted {
		return fmt.Sprintf("%s: offsets %d to %d were deleted by retention or a trim", where, g.First, g.Next-1)
	}
	return fmt.Sprintf("%s: records starting at offset %d may have been lost in a failover or a recovery",
		where, g.First)
}

// Stop returns the result of a reader that does not accept the gap.
func (g Gap) Stop() error {
	return Exitf(ExitIncomplete, "%v; to continue at offset %d without them, pass --accept-gaps", g, g.Next)
}

// OnGap returns what a reader does at a gap: it stops, unless the user has passed --accept-gaps.
func (s *Session) OnGap(accepted bool) func(Gap) error {
	if !accepted {
		return Gap.Stop
	}
	return func(g Gap) error {
		fmt.Fprintf(s.Problems, "troupe: %v; resuming at offset %d\n", g, g.Next)
		return nil
	}
}

const (
	// briefTransactionWait is how long a reader waits for open transactions without saying so.
	briefTransactionWait = 2 * time.Second
	// maxTransactionWait exceeds the default of transaction.max.timeout.ms. An orphan never ends by itself.
	maxTransactionWait = time.Hour + time.Minute
)

// AwaitTransactions waits until the transactions that are open now hide no committed record, and returns
// those that still do at the limit. With briefly, that is a few seconds. No partitions means all.
func (s *Session) AwaitTransactions(ctx context.Context, broker *client.Client, topic string, briefly bool,
	partitions []int32) ([]client.BlockedPartition, error) {
	for limit := briefTransactionWait; ; limit = maxTransactionWait {
		err := broker.AwaitTransactions(ctx, topic, limit, partitions...)
		blocked, ok := errors.AsType[*client.BlockedError](err)
		switch {
		case !ok || ctx.Err() != nil:
			return nil, err
		case briefly || limit == maxTransactionWait:
			return blocked.Partitions, nil
		}
		fmt.Fprintf(s.Hints(s.Problems), "waiting for the newest records: %s\n", describeBlocked(topic, blocked.Partitions))
	}
}

// BlockedExit returns the result of a reader that open transactions have kept from the end, or nil if
// there are none.
func BlockedExit(topic string, blocked []client.BlockedPartition) error {
	if len(blocked) == 0 {
		return nil
	}
	return Exitf(ExitIncomplete, "newer records were not read: %s", describeBlocked(topic, blocked))
}

func describeBlocked(topic string, blocked []client.BlockedPartition) string {
	text := blocked[0].String()
	if len(blocked) > 1 {
		text += fmt.Sprintf(" (%d partitions are blocked)", len(blocked))
	}
	return fmt.Sprintf("%s; see `troupe topic describe %s`", text, topic)
}
