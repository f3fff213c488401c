package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
)

func queueListCommand(s *session) *cobra.Command {
	command := &cobra.Command{
		Use:     "list",
		Aliases: []string{"ls"},
		Short:   "List queues and their backlogs",
		Long: "List all queues, including the share groups of Kafka clients.\n\n" + queueCountsHelp + `

STATE is "ok" or the problem that needs attention. Run "troupe queue describe" for details.`,
		Example: "  troupe queue list --output json",
		Args:    onlyVerbs,
		RunE: func(c *cobra.Command, _ []string) error {
			return s.with(c.Context(), func(broker *client.Client) error {
				rows, err := listQueues(c.Context(), broker, "")
				switch {
				case err != nil:
					return err
				case s.Output == "json":
					return s.JSON(map[string]any{"queues": rows})
				case len(rows) == 0:
					_, err = fmt.Fprintln(s.Out, "no queues found; create one with `troupe queue create NAME --topic TOPIC`")
					return err
				}
				return s.queueTable(rows)
			})
		},
	}
	s.AllFlag(command)
	return command
}

// queueRow summarizes a queue.
type queueRow struct {
	Queue  string   `json:"queue"`
	Topics []string `json:"topics"`
	State  string   `json:"state"`
	queueCounts
}

// summarizeQueue summarizes a queue in one topic, or in all if topic is empty.
func summarizeQueue(q *client.DescribeQueueResponse, topic string) queueRow {
	row := queueRow{q.Queue, append([]string{}, q.Topics...), "ok", countQueue(q.Partitions, topic)}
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
	case some(func(p client.QueuePartition) bool { return p.Limit != "" }):
		row.State = "at a limit"
	}
	return row
}

// concurrentDescribes bounds the DescribeQueue requests in flight.
const concurrentDescribes = 16

// listQueues summarizes the queues that read a topic, or all queues if topic is empty.
func listQueues(ctx context.Context, broker *client.Client, topic string) ([]queueRow, error) {
	listed, err := broker.ListQueues(ctx)
	if err != nil {
		return []queueRow{}, err
	}
	listed = slices.DeleteFunc(listed, func(q client.QueueInfo) bool {
		return topic != "" && !slices.Contains(q.Topics, topic)
	})
	rows := []queueRow{}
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
				rows = append(rows, summarizeQueue(described[i], topic))
			case !errors.Is(err, client.CodeUnknownQueue): // otherwise it was just deleted
				return rows, err
			}
		}
	}
	return rows, nil
}

// otherQueues is listQueues for commands that have other things to show, so an error is only a warning.
func (s *session) otherQueues(ctx context.Context, broker *client.Client, topic string) []queueRow {
	rows, err := listQueues(ctx, broker, topic)
	if err != nil && !errors.Is(err, client.CodeUnknownAPI) && !errors.Is(err, client.CodeNotAuthorized) {
		fmt.Fprintf(s.Problems, "warning: %v\n", err)
	}
	return rows
}

// queuesBelow prints a table of queues after other output, if there are any.
func (s *session) queuesBelow(queues []queueRow) error {
	if len(queues) == 0 {
		return nil
	}
	fmt.Fprintln(s.Out)
	return s.queueTable(queues)
}

func (s *session) queueTable(queues []queueRow) error {
	var rows [][]string
	for _, q := range queues {
		rows = append(rows, slices.Concat([]string{printable(q.Queue), printable(strings.Join(q.Topics, ","))},
			q.cells(), []string{q.State}))
	}
	titles := slices.Concat([]string{"QUEUE", "TOPICS"}, queueCountTitles, []string{"STATE"})
	return terminal.WriteList(s.Out, titles, rows, s.Rows(), "queue")
}
