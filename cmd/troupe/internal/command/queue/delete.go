package queue

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/gateway/client"
	"troupe/gateway/tools/display"
	"troupe/partitions/catalog"
)

func queueDeleteCommand(s *cli.Session) *cobra.Command {
	var req client.DeleteQueueRequest
	var ifExists, dryRun bool
	command := &cobra.Command{
		Use:     "delete QUEUE",
		Aliases: []string{"rm"},
		Short:   "Delete a queue, or remove topics from it",
		Long: `Delete a queue, including its settings and its progress. With --topic, only remove the given topics from
the queue. No records are deleted, but the queue no longer keeps its jobs and dead letters from expiring. A new queue
with the same name starts from scratch, so by default it delivers all records again.

Stop the workers first. The command fails while the queue has members (Kafka share consumers). Unless you pass
--force, it also fails while records are in flight, or scheduled and not due yet.`,
		Example: `  troupe queue delete mail --dry-run   # preview the deletion
  troupe queue delete mail --topic reminders`,
		Args:              oneQueue,
		ValidArgsFunction: queueNames(s),
		RunE: func(c *cobra.Command, arguments []string) error {
			req.Queue = arguments[0]
			return s.WithClient(c.Context(), func(broker *client.Client) error {
				return deleteQueue(c.Context(), s, broker, req, ifExists, dryRun)
			})
		},
	}
	f := command.Flags()
	f.StringSliceVar(&req.Topics, "topic", nil, "only remove this `TOPIC` from the queue (repeatable)")
	f.BoolVar(&req.Force, "force", false, "delete even if records are in flight or scheduled, or partitions are unavailable")
	f.BoolVar(&ifExists, "if-exists", false, "succeed if the queue does not exist")
	f.BoolVar(&dryRun, "dry-run", false, "show what would be deleted without deleting it")
	s.CompleteTopicFlag(command, "topic")
	return command
}

func deleteQueue(ctx context.Context, s *cli.Session, broker *client.Client, req client.DeleteQueueRequest,
	ifExists, dryRun bool) error {
	name := view.Printable(req.Queue)
	q, err := broker.DescribeQueue(ctx, req.Queue)
	if err == nil {
		for _, topic := range req.Topics {
			if !slices.Contains(slices.Concat(q.Topics, q.Awaited, q.Unread), topic) {
				return fmt.Errorf("queue %s does not read topic %s; it reads %s", name, view.Printable(topic), view.TopicsText(q.Topics))
			}
		}
		if dryRun {
			err = predictRefusal(q, req)
		} else {
			err = broker.DeleteQueue(ctx, req)
		}
	}
	absent := errors.Is(err, client.CodeUnknownQueue)
	switch {
	case err != nil && !(absent && ifExists):
		return err
	case s.Output == "json":
		return s.JSON(map[string]any{"queue": req.Queue, "topics": append([]string{}, req.Topics...),
			"deleted": !absent && !dryRun})
	case absent:
		return s.Printf("queue %s does not exist; nothing changed\n", name)
	}
	what := "queue " + name
	if len(req.Topics) > 0 {
		what += " in " + view.TopicsText(req.Topics)
		q.Partitions = slices.DeleteFunc(q.Partitions, func(p client.QueuePartition) bool {
			return !slices.Contains(req.Topics, p.Topic)
		})
	}
	done := "deleted"
	if dryRun {
		done = "would delete"
	}
	c := view.CountQueue(q.Partitions, "")
	records := display.Plural(c.Lag, "unfinished record")
	if c.Unknown > 0 || c.Unstarted > 0 {
		records = "at least " + records
	}
	if c.Kept > 0 {
		records += ", " + display.Plural(c.Kept, "kept dead record")
	}
	if c.Scheduled > 0 {
		records += " and " + display.Plural(c.Scheduled, "scheduled record")
		if dryRun && !req.Force && q.Settings[catalog.QueueScheduleProtection] != "false" {
			records += ", but only with --force"
		}
		records += "\nthose stay in their topic, and a queue without a schedule delivers them before they are due; `troupe topic trim` deletes them"
	}
	if letters := q.Settings[catalog.QueueDeadLetterTopic]; letters != "" && len(req.Topics) == 0 {
		records += fmt.Sprintf("\nwithout the queue, the dead letters in topic %s expire by that topic's retention", view.Printable(letters))
	}
	if gone := slices.DeleteFunc(slices.Concat(q.Awaited, q.Unread), func(topic string) bool {
		return len(req.Topics) > 0 && !slices.Contains(req.Topics, topic)
	}); len(gone) > 0 {
		records += "\nthat does not count its records in the deleted " + view.TopicsText(gone) + ", whose position goes too"
	}
	return s.Printf("%s %s with %s\n", done, what, records)
}

// predictRefusal returns why the broker would refuse a deletion, as far as the queue's description shows it.
func predictRefusal(q *client.DescribeQueueResponse, req client.DeleteQueueRequest) error {
	affected := func(topic string) bool { return len(req.Topics) == 0 || slices.Contains(req.Topics, topic) }
	some := func(is func(client.QueuePartition) bool) bool {
		return slices.ContainsFunc(q.Partitions, func(p client.QueuePartition) bool { return affected(p.Topic) && is(p) })
	}
	var reason string
	switch {
	case q.Incomplete && len(req.Topics) == 0, slices.ContainsFunc(q.Unreadable, affected):
		reason = "it reads topics that you may not read"
	case q.Members > 0:
		reason = "it has active Kafka share consumers; stop them first"
	case req.Force:
		return nil
	case some(func(p client.QueuePartition) bool { return p.Locked > 0 }):
		reason = "workers hold locks on records; stop them first, or add --force"
	case some(func(p client.QueuePartition) bool { return p.Err != nil }):
		reason = "some of its partitions cannot be checked for locked records; wait for them, or add --force"
	default:
		return nil
	}
	return fmt.Errorf("the deletion of queue %s would be refused, because %s", view.Printable(req.Queue), reason)
}
