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
func (s *session) topicNames(c *cobra.Command, arguments []string, prefix string) ([]string, cobra.ShellCompDirective) {
	if len(arguments) > 0 {
		return nil, cobra.ShellCompDirectiveDefault // produce takes file names here
	}
	return s.complete(c.Context(), prefix, func(ctx context.Context, broker *client.Client) (names []string, err error) {
		topics, err := broker.ListTopics(ctx)
		for _, t := range topics {
			names = append(names, t.Topic)
		}
		return names, err
	})
}

// complete offers the names from list that start with prefix.
func (s *session) complete(ctx context.Context, prefix string, list func(context.Context, *client.Client) ([]string, error)) ([]string, cobra.ShellCompDirective) {
	ctx, cancel := context.WithTimeout(ctx, completionTimeout)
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
