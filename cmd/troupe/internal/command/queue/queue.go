package queue

import (
	"context"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/gateway/client"
)

// Command returns `troupe queue`.
func Command(s *cli.Session) *cobra.Command {
	command := cli.Group("queue", "Manage queues (share groups) and process their records",
		queueCreateCommand(s), queueWorkCommand(s), queueListCommand(s), queueDescribeCommand(s), queueAlterCommand(s),
		queueResetCommand(s), queueDeadCommand(s), queueRedriveCommand(s), queueDiscardCommand(s), queueDeleteCommand(s))
	command.Long = `A queue distributes the records of its topics among any number of workers. Each record goes to one
worker, which accepts, releases or rejects it. Failed records are retried. After their last delivery, the queue
keeps them for a redrive, or writes them to a dead-letter topic. Kafka calls a queue a share group.`
	command.Example = `  troupe queue create mail --topic jobs --dead-letters jobs.dead
  troupe queue work mail --parallel 8 -- ./send.sh
  troupe queue describe mail`
	return command
}

var oneQueue = cli.OneArgument("queue name")

// queueNames completes the name of a queue.
func queueNames(s *cli.Session) cobra.CompletionFunc {
	list := func(ctx context.Context, broker *client.Client) (names []string, err error) {
		listed, err := broker.ListQueues(ctx)
		for _, q := range listed {
			if view.Printable(q.Queue) == q.Queue {
				names = append(names, q.Queue)
			}
		}
		return names, err
	}
	return s.Complete(list, cobra.ShellCompDirectiveDefault) // work takes a program there
}
