package cli

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"troupe/gateway/client"
)

// completionTimeout limits how long a completion may take.
const completionTimeout = time.Second

// TopicNames completes a topic name. It offers nothing if no broker is reachable.
func TopicNames(s *Session) cobra.CompletionFunc {
	list := func(ctx context.Context, broker *client.Client) (names []string, err error) {
		topics, err := broker.ListTopics(ctx)
		for _, t := range topics {
			names = append(names, t.Topic)
		}
		return names, err
	}
	return s.Complete(list, cobra.ShellCompDirectiveDefault) // produce takes file names here
}

// Complete offers the names from list for the first argument. rest applies to later arguments.
func (s *Session) Complete(list func(context.Context, *client.Client) ([]string, error),
	rest cobra.ShellCompDirective) cobra.CompletionFunc {
	return func(c *cobra.Command, arguments []string, prefix string) ([]string, cobra.ShellCompDirective) {
		if len(arguments) > 0 {
			return nil, rest
		}
		ctx, cancel := context.WithTimeout(c.Context(), completionTimeout)
		defer cancel()
		s.Prompt = nil // never prompt during completion
		var names []string
		err := s.WithClient(ctx, func(broker *client.Client) (err error) {
			names, err = list(ctx, broker)
			return err
		})
		if err != nil {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		names = slices.DeleteFunc(names, func(name string) bool { return !strings.HasPrefix(name, prefix) })
		return names, cobra.ShellCompDirectiveNoFileComp
	}
}

// CompleteTopicFlag makes a flag complete the names of topics.
func (s *Session) CompleteTopicFlag(command *cobra.Command, flag string) {
	complete := func(c *cobra.Command, _ []string, prefix string) ([]string, cobra.ShellCompDirective) {
		return TopicNames(s)(c, nil, prefix)
	}
	_ = command.RegisterFlagCompletionFunc(flag, complete) // fails only for a flag that does not exist
}

// CompleteWords makes a flag complete a fixed set of words.
func CompleteWords(command *cobra.Command, flag string, words ...string) {
	_ = command.RegisterFlagCompletionFunc(flag, cobra.FixedCompletions(words, cobra.ShellCompDirectiveNoFileComp))
}
