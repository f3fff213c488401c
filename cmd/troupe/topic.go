package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
	"troupe/partitions/catalog"
)

func topicCommand(s *session) *cobra.Command {
	return noun("topic", "Manage topics and look up keys",
		topicCreateCommand(s), topicListCommand(s), topicDescribeCommand(s), topicAlterCommand(s), topicTrimCommand(s),
		topicCompactCommand(s), topicGetCommand(s), topicDeleteCommand(s))
}

// settingsHelp lists the settings a topic can have.
func settingsHelp() string { return describeSettings(catalog.Settings()) }

// describeSettings lists settings for a help text: the common ones, and then the names of the others.
func describeSettings(all []catalog.Setting) string {
	var b strings.Builder
	var others []string
	for _, v := range all {
		if !v.Common {
			others = append(others, v.Name)
			continue
		}
		values := v.Range
		if v.Default != "" {
			values += "; default " + v.Default
		}
		fmt.Fprintf(&b, "  %-30s %s (%s)\n", v.Name, v.Description, values)
	}
	b.WriteString("\nOther settings (see SETTINGS.md):\n")
	for line := range slices.Chunk(others, 4) {
		fmt.Fprintf(&b, "  %s\n", strings.Join(line, ", "))
	}
	return b.String()
}

// parseSettings reads name=value pairs.
func parseSettings(pairs []string) (map[string]string, error) {
	settings := map[string]string{}
	for _, pair := range pairs {
		name, value, ok := strings.Cut(pair, "=")
		if !ok || name == "" {
			return nil, terminal.Usagef("invalid value %q for --set: must be name=value", pair)
		}
		if _, twice := settings[name]; twice {
			return nil, terminal.Usagef("--set %s is given more than once", name)
		}
		settings[name] = value
	}
	return settings, nil
}

// oneTopic requires exactly one argument, a topic.
var oneTopic = oneArgument("topic name")

// describeClusterIfAllowed describes the cluster, or returns an empty description if the user lacks
// that permission. Topic commands work without it.
func describeClusterIfAllowed(ctx context.Context, broker *client.Client) (*client.DescribeClusterResponse, error) {
	cluster, err := broker.DescribeCluster(ctx)
	if errors.Is(err, client.CodeNotAuthorized) {
		return new(client.DescribeClusterResponse), nil
	}
	return cluster, err
}
