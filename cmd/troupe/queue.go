package main

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"troupe/gateway/client"
)

func queueCommand(s *session) *cobra.Command {
	command := noun("queue", "Manage queues (share groups) and process their records",
		queueCreateCommand(s), queueWorkCommand(s), queueListCommand(s), queueDescribeCommand(s), queueAlterCommand(s),
		queueResetCommand(s), queueDeadCommand(s), queueRedriveCommand(s), queueDiscardCommand(s), queueDeleteCommand(s))
	command.Long = `A queue distributes the records of its topics among any number of workers. Each record goes to one
worker, which accepts, releases or rejects it. Failed records are retried, and can end up in a dead-letter topic.
Kafka calls a queue a share group.`
	command.Example = `  troupe queue create mail --topic jobs --backoff 1s --dead-letters jobs.dead
  troupe queue work mail --parallel 8 -- ./send.sh
  troupe queue describe mail`
	return command
}

var oneQueue = oneArgument("queue name")

// queueNames completes the name of a queue.
func queueNames(s *session) cobra.CompletionFunc {
	list := func(ctx context.Context, broker *client.Client) (names []string, err error) {
		listed, err := broker.ListQueues(ctx)
		for _, q := range listed {
			if printable(q.Queue) == q.Queue {
				names = append(names, q.Queue)
			}
		}
		return names, err
	}
	return s.complete(list, cobra.ShellCompDirectiveDefault) // work takes a program there
}

// completeTopicFlag makes a flag complete the names of topics.
func (s *session) completeTopicFlag(command *cobra.Command, flag string) {
	complete := func(c *cobra.Command, _ []string, prefix string) ([]string, cobra.ShellCompDirective) {
		return topicNames(s)(c, nil, prefix)
	}
	_ = command.RegisterFlagCompletionFunc(flag, complete) // fails only for a flag that does not exist
}

// completeWords makes a flag complete a fixed set of words.
func completeWords(command *cobra.Command, flag string, words ...string) {
	_ = command.RegisterFlagCompletionFunc(flag, cobra.FixedCompletions(words, cobra.ShellCompDirectiveNoFileComp))
}

// rejectQueue returns an error if a command for consumer groups was given the name of a queue. It
// leaves other errors to that command.
func rejectQueue(ctx context.Context, broker *client.Client, name, verb string) error {
	listed, _ := broker.ListQueues(ctx)
	if slices.ContainsFunc(listed, func(q client.QueueInfo) bool { return q.Queue == name }) {
		return fmt.Errorf("%s is a queue, not a consumer group; use `troupe queue %s`", printable(name), verb)
	}
	return nil
}

// topicsText lists topics in a sentence.
func topicsText(topics []string) string {
	topics = slices.Compact(slices.Sorted(slices.Values(topics)))
	switch len(topics) {
	case 0:
		return "no topics"
	case 1:
		return "topic " + topics[0]
	}
	return "topics " + strings.Join(topics, ", ")
}
