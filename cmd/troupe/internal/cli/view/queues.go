package view

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/dustin/go-humanize"

	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/client"
	"troupe/gateway/tools/display"
	"troupe/partitions/id"
)

// QueueCounts are the records of a queue in some partitions, as --output json shows them.
type QueueCounts struct {
	Waiting  int64 `json:"waiting"`
	InFlight int64 `json:"in_flight"`
	Delayed  int64 `json:"delayed"`
	// Dead counts the records that have failed permanently since the queue started. DeadPending
	// counts those whose dead letter is not written yet, and Kept those that the queue keeps for a redrive.
	Dead        int64 `json:"dead"`
	DeadPending int64 `json:"dead_pending"`
	Kept        int64 `json:"kept"`
	Lag         int64 `json:"lag"`           // the unfinished records that are due
	OldestAge   int64 `json:"oldest_age_ms"` // of the oldest unfinished record; -1 without one

	Delivered    int64 `json:"delivered"`
	Accepted     int64 `json:"accepted"`
	Released     int64 `json:"released"`
	Expired      int64 `json:"expired"`
	Rejected     int64 `json:"rejected"`
	Exhausted    int64 `json:"exhausted"`
	DeadLettered int64 `json:"dead_lettered"`
	Redriven     int64 `json:"redriven"`
	Trimmed      int64 `json:"trimmed"`

	Unknown int `json:"unknown_partitions"` // not counted, because their leaders did not respond
	// Unstarted is the most records that are not counted because no worker has asked their partitions yet.
	Unstarted int64 `json:"unstarted_records"`

	// These describe the records that a scheduled queue holds back; see protocol.QueueSchedule.
	Scheduled int64        `json:"scheduled"`
	NextDue   id.Timestamp `json:"next_due,omitempty"`
	Overdue   int64        `json:"overdue_ms,omitempty"`
	HeldBytes int64        `json:"held_bytes,omitempty"`
	// Schedules is set if the queue is scheduled.
	Schedules bool `json:"-"`
}

// CountQueue sums the partitions of a topic, or of all topics if topic is empty.
func CountQueue(partitions []client.QueuePartition, topic string) QueueCounts {
	c := QueueCounts{OldestAge: -1}
	for i := range partitions {
		p := &partitions[i]
		if topic != "" && p.Topic != topic {
			continue
		}
		if p.Err != nil {
			c.Unknown++
			continue
		}
		c.Waiting += p.Waiting
		c.InFlight += p.Locked
		c.Delayed += p.Delayed
		c.DeadPending += p.Dead
		c.Kept += p.Kept
		c.Unstarted += p.Uncounted()
		c.OldestAge = max(c.OldestAge, p.OldestAgeMillis)
		c.Delivered += p.Delivered
		c.Accepted += p.Accepted
		c.Released += p.Released
		c.Expired += p.Expired
		c.Rejected += p.Rejected
		c.Exhausted += p.Exhausted
		c.DeadLettered += p.DeadLettered
		c.Redriven += p.Redriven
		c.Trimmed += p.Trimmed
		if s := p.Schedule; s != nil {
			c.Schedules, c.Scheduled, c.HeldBytes = true, c.Scheduled+s.Scheduled, c.HeldBytes+s.HeldBytes
			c.Overdue = max(c.Overdue, s.OverdueMillis)
			if s.NextDue != 0 && (c.NextDue == 0 || s.NextDue < c.NextDue) {
				c.NextDue = s.NextDue
			}
		}
	}
	c.Dead = max(c.Rejected+c.Exhausted, c.Kept) // a restore brings kept records, but no totals
	c.Lag = c.Waiting + c.InFlight + c.Delayed + c.DeadPending
	return c
}

// QueueCountTitles are the titles of QueueCounts.cells.
var QueueCountTitles = []string{"WAITING", "IN FLIGHT", "DELAYED", "DEAD", "OLDEST"}

// QueueCountsHelp explains the columns of QueueCountTitles.
const QueueCountsHelp = `  WAITING    records that are waiting to be delivered
  IN FLIGHT  records that are locked by a worker
  DELAYED    records that will be retried after a back-off
  DEAD       records that were rejected or reached the delivery limit, since the queue was created
  OLDEST     age of the oldest unfinished record; in a scheduled queue, the time since it was due
  SCHEDULED  records that are not due yet; shown only for scheduled queues
  NEXT DUE   when the first of them is due, or was due if the queue is behind`

// ScheduleTitles are the titles of QueueCounts.ScheduleCells.
var ScheduleTitles = []string{"SCHEDULED", "NEXT DUE"}

// ScheduleCells returns a value for each of ScheduleTitles.
func (c QueueCounts) ScheduleCells() []string {
	switch {
	case !c.Schedules:
		return []string{"-", "-"}
	case c.NextDue == 0:
		return []string{c.cell(c.Scheduled), "-"}
	}
	return []string{c.cell(c.Scheduled), display.TimeText(c.NextDue)}
}

// Cells returns a value for each of QueueCountTitles.
func (c QueueCounts) Cells() []string {
	waiting, oldest := humanize.Comma(c.Waiting), "-"
	if c.Unknown > 0 || c.Unstarted > 0 {
		waiting = "at least " + waiting
	}
	if c.OldestAge >= 0 {
		oldest = ShortDuration(time.Duration(c.OldestAge) * time.Millisecond)
	}
	return []string{waiting, c.cell(c.InFlight), c.cell(c.Delayed), c.cell(c.Dead), oldest}
}

// cell formats a sum over the partitions that have responded.
func (c QueueCounts) cell(n int64) string {
	if c.Unknown > 0 {
		return "at least " + humanize.Comma(n)
	}
	return humanize.Comma(n)
}

// Decimal formats a number without separators.
func Decimal[T ~int32 | ~int64](n T) string { return strconv.FormatInt(int64(n), 10) }

// RejectQueue returns an error if a command for consumer groups was given the name of a queue. It
// leaves other errors to that command.
func RejectQueue(ctx context.Context, broker *client.Client, name, verb string) error {
	listed, _ := broker.ListQueues(ctx)
	if slices.ContainsFunc(listed, func(q client.QueueInfo) bool { return q.Queue == name }) {
		return fmt.Errorf("%s is a queue, not a consumer group; use `troupe queue %s`", Printable(name), verb)
	}
	return nil
}

// notAuthorized is the state of a queue that the user may list, but not describe.
const notAuthorized = "not authorized"

// QueueRow summarizes a queue.
type QueueRow struct {
	Queue  string   `json:"queue"`
	Topics []string `json:"topics"`
	State  string   `json:"state"`
	QueueCounts
}

// overdueAfter is how late a scheduled record must be for the state of its queue to show that.
const overdueAfter = time.Minute

// SummarizeQueue summarizes a queue in one topic, or in all if topic is empty.
func SummarizeQueue(q *client.DescribeQueueResponse, topic string) QueueRow {
	row := QueueRow{q.Queue, append([]string{}, q.Topics...), "ok", CountQueue(q.Partitions, topic)}
	some := func(f func(client.QueuePartition) bool) bool {
		return slices.ContainsFunc(q.Partitions, func(p client.QueuePartition) bool {
			return (topic == "" || p.Topic == topic) && f(p)
		})
	}
	switch {
	case row.Unknown > 0:
		row.State = "unavailable"
	case some(func(p client.QueuePartition) bool { return p.Problem != "" }):
		row.State = "dead letters blocked"
	case len(q.Unread) > 0 && topic == "":
		row.State = "misses a topic"
	case some(func(p client.QueuePartition) bool { return p.Limit != "" }):
		row.State = "at a limit"
	case some(func(p client.QueuePartition) bool { return p.Schedule != nil && p.Schedule.Blocked != "" }):
		row.State = "schedule blocked"
	case some(func(p client.QueuePartition) bool { return p.Blocked }):
		row.State = "behind a transaction"
	case row.Overdue >= overdueAfter.Milliseconds():
		row.State = "overdue"
	case row.Kept > 0:
		row.State = "keeps dead records"
	case row.Unstarted > 0:
		row.State = "not started"
	case q.Incomplete && topic == "":
		row.State = "has hidden topics"
	}
	return row
}

// concurrentDescribes bounds the DescribeQueue requests in flight.
const concurrentDescribes = 16

// ListQueues summarizes the queues that read a topic, or all queues if topic is empty.
func ListQueues(ctx context.Context, broker *client.Client, topic string) ([]QueueRow, error) {
	listed, err := broker.ListQueues(ctx)
	if err != nil {
		return []QueueRow{}, err
	}
	listed = slices.DeleteFunc(listed, func(q client.QueueInfo) bool {
		return topic != "" && !slices.Contains(q.Topics, topic)
	})
	rows := []QueueRow{}
	for chunk := range slices.Chunk(listed, concurrentDescribes) {
		described, errs := make([]*client.DescribeQueueResponse, len(chunk)), make([]error, len(chunk))
		var wg sync.WaitGroup
		for i, q := range chunk {
			wg.Go(func() { described[i], errs[i] = broker.DescribeQueue(ctx, q.Queue) })
		}
		wg.Wait()
		for i, err := range errs {
			switch {
			case err == nil:
				rows = append(rows, SummarizeQueue(described[i], topic))
			case errors.Is(err, client.CodeNotAuthorized): // describe on the cluster lists it
				unknown := QueueCounts{Unknown: 1, OldestAge: -1}
				rows = append(rows, QueueRow{chunk[i].Queue, append([]string{}, chunk[i].Topics...), notAuthorized, unknown})
			case !errors.Is(err, client.CodeUnknownQueue): // otherwise it was just deleted
				return rows, err
			}
		}
	}
	return rows, nil
}

// OtherQueues is ListQueues for commands that have other things to show, so an error is only a warning.
func OtherQueues(ctx context.Context, s *cli.Session, broker *client.Client, topic string) []QueueRow {
	rows, err := ListQueues(ctx, broker, topic)
	if err != nil && !errors.Is(err, client.CodeNotAuthorized) {
		fmt.Fprintf(s.Problems, "warning: %v\n", err)
	}
	return rows
}

// QueuesBelow prints a table of queues after other output, if there are any.
func QueuesBelow(s *cli.Session, queues []QueueRow) error {
	if len(queues) == 0 {
		return nil
	}
	fmt.Fprintln(s.Out)
	return QueueTable(s, queues)
}

// QueueTable prints a row for each queue.
func QueueTable(s *cli.Session, queues []QueueRow) error {
	var rows [][]string
	var scheduleTitles []string
	if slices.ContainsFunc(queues, func(q QueueRow) bool { return q.Schedules }) {
		scheduleTitles = ScheduleTitles
	}
	for _, q := range queues {
		counts := slices.Concat(q.Cells(), q.ScheduleCells()[:len(scheduleTitles)])
		if q.State == notAuthorized {
			counts = slices.Repeat([]string{"-"}, len(counts))
		}
		rows = append(rows, slices.Concat([]string{Printable(q.Queue), Printable(strings.Join(q.Topics, ","))}, counts, []string{q.State}))
	}
	titles := slices.Concat([]string{"QUEUE", "TOPICS"}, QueueCountTitles, scheduleTitles, []string{"STATE"})
	return display.WriteList(s.Out, titles, rows, s.Rows(), "queue")
}
