package view

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/display"
	"troupe/gateway/tools/mirror"
	"troupe/partitions/transactions"
)

// TransactionNotices names the oldest open transactions. They are not problems: Flink, for example,
// keeps one open from each checkpoint to the next. It returns what it could read in time.
func TransactionNotices(ctx context.Context, broker *client.Client, now time.Time) (notices []string) {
	ctx, cancel := context.WithTimeout(ctx, cli.TransactionNoticeWait)
	defer cancel()
	open, _ := broker.ListTransactions(ctx, OpenStates...) // an offline coordinator is reported as a problem
	open = slices.DeleteFunc(open, func(t protocol.Transaction) bool { return ageOf(t.Started, now) < cli.LongTransaction })
	slices.SortFunc(open, func(a, b protocol.Transaction) int {
		return cmp.Or(cmp.Compare(a.Started, b.Started), cmp.Compare(a.ID, b.ID))
	})
	for i := range open[:min(len(open), cli.MaxTransactionNotices)] {
		t, held := JSONTransactionOf(&open[i], now), ""
		if d, err := broker.DescribeTransaction(ctx, t.ID); err == nil && d.Number == t.Number && len(d.Partitions) > 0 {
			held = " and blocks read_committed consumers of " + FirstNames(partitionNames(d.Partitions), 3)
		}
		notices = append(notices, fmt.Sprintf("the transaction of %q (%s) has been open for %s%s; its timeout is %s",
			t.ID, t.State, MillisText(t.Open), held, MillisText(new(int64(t.Timeout)))))
	}
	if more := len(open) - cli.MaxTransactionNotices; more > 0 {
		notices = append(notices, fmt.Sprintf("more transactions (%d) have been open for over %v; "+
			"run `troupe transaction list --open`", more, cli.LongTransaction))
	}
	return notices
}

// mirrorWait keeps an offline coordinator from delaying the commands that show mirrors.
const mirrorWait = 3 * time.Second

// MirrorStatuses returns the status of each mirror among the topics, by name.
func MirrorStatuses(ctx context.Context, broker *client.Client, topics []protocol.MetadataTopic) map[string]*mirror.Status {
	ctx, cancel := context.WithTimeout(ctx, mirrorWait)
	defer cancel()
	read := func() ([]protocol.GroupOffset, error) { return broker.GroupOffsetsNoWait(ctx, mirror.ProgressGroup) }
	return mirror.Statuses(topics, read, time.Now())
}

// MirrorNotices returns the notices of `cluster status` about mirrors.
func MirrorNotices(ctx context.Context, broker *client.Client) []string {
	ctx, cancel := context.WithTimeout(ctx, mirrorWait)
	defer cancel()
	topics, _ := broker.ListTopics(ctx) // notices are advice, and the status shows why a request fails
	return mirror.Notices(MirrorStatuses(ctx, broker, topics))
}

// OpenStates are the states in which a transaction can hold a partition back.
var OpenStates = []string{
	transactions.Ongoing.String(), transactions.PrepareCommit.String(), transactions.PrepareAbort.String(),
}

// JSONTransaction is a transactional id with its current or last transaction.
type JSONTransaction struct {
	ID          string  `json:"transactional_id"`
	State       string  `json:"state"`
	Cause       string  `json:"cause,omitempty"`
	Producer    int64   `json:"producer"`
	Epoch       int16   `json:"epoch"`
	Number      int64   `json:"number"`
	Timeout     int32   `json:"timeout_ms"`
	Started     *string `json:"started"` // null in state Empty
	Open        *int64  `json:"open_ms"` // null unless it is open
	Updated     string  `json:"updated"`
	Coordinator string  `json:"coordinator"`
}

// JSONTransactionOf converts a transaction for output.
func JSONTransactionOf(t *protocol.Transaction, now time.Time) JSONTransaction {
	j := JSONTransaction{
		ID: t.ID, State: t.State, Cause: t.Cause, Producer: int64(t.Producer), Epoch: t.Epoch, Number: t.Number,
		Timeout: t.TimeoutMillis, Updated: display.TimeText(t.Updated), Coordinator: display.NodeText(t.Coordinator),
	}
	if t.Started != protocol.NoTimestamp {
		j.Started = new(display.TimeText(t.Started))
	}
	if slices.Contains(OpenStates, t.State) {
		j.Open = new(ageOf(t.Started, now).Milliseconds())
	}
	return j
}

// partitionNames returns each partition as TOPIC/N.
func partitionNames(topics []protocol.GroupPartitions) (names []string) {
	for _, t := range topics {
		for _, n := range t.Partitions {
			names = append(names, t.Topic+"/"+strconv.Itoa(int(n)))
		}
	}
	return names
}
