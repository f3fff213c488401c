package main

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

// rejectUnknownShells makes `troupe completion` fail for an unknown shell; cobra's own command
// prints its help and succeeds. That command captures the root command's output, which must
// therefore be set first.
func rejectUnknownShells(root *cobra.Command) {
	root.InitDefaultCompletionCmd()
	for _, c := range root.Commands() {
		if c.Name() == "completion" {
			c.Args, c.RunE, c.SuggestionsMinimumDistance = onlyVerbs, showHelp, 2
		}
	}
}

// topicNames completes a topic name. It offers nothing if no broker is reachable.
func topicNames(s *session) cobra.CompletionFunc {
	list := func(ctx context.Context, broker *client.Client) (names []string, err error) {
		topics, err := broker.ListTopics(ctx)
		for _, t := range topics {
			names = append(names, t.Topic)
		}
		return names, err
	}
	return s.complete(list, cobra.ShellCompDirectiveDefault) // produce takes file names here
}

// complete offers the names from list for the first argument. rest applies to later arguments.
func (s *session) complete(list func(context.Context, *client.Client) ([]string, error),
	rest cobra.ShellCompDirective) cobra.CompletionFunc {
	return func(c *cobra.Command, arguments []string, prefix string) ([]string, cobra.ShellCompDirective) {
		if len(arguments) > 0 {
			return nil, rest
		}
		ctx, cancel := context.WithTimeout(c.Context(), completionTimeout)
		defer cancel()
		s.prompt = nil // never prompt during completion
		var names []string
		err := s.with(ctx, func(broker *client.Client) (err error) {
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
