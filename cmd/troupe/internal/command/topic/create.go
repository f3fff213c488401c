package topic

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/display"
	"troupe/gateway/tools/health"
	"troupe/gateway/tools/loss"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

func topicCreateCommand(s *cli.Session) *cobra.Command {
	var (
		partitions          int32
		replicas            int
		settings            []string
		ifNotExists, dryRun bool
	)
	command := &cobra.Command{
		Use:   "create TOPIC",
		Short: "Create a topic",
		Long:  "Create a topic.\n\nSettings:\n" + settingsHelp(),
		Example: `  troupe topic create hello --partitions 3
  troupe topic create orders --partitions 6 --replicas 3
  troupe topic create events --partitions 12 --set max.message.bytes=4MiB --if-not-exists
  troupe topic create accounts --partitions 6 --set key.index=java    # can be read and appended by key`,
		Args: cli.OneTopic,
		RunE: func(c *cobra.Command, arguments []string) error {
			chosen, err := cli.ParseSettings(settings)
			if err != nil {
				return err
			}
			if c.Flags().Changed("replicas") {
				if _, twice := chosen["replicas"]; twice {
					return terminal.Usagef("--replicas and --set replicas cannot be used together")
				}
				chosen["replicas"] = strconv.Itoa(replicas)
			}
			wanted := catalog.CreateTopic{Name: id.Topic(arguments[0]), Partitions: partitions, Settings: chosen}
			if err := wanted.Validate(); err != nil {
				return cli.AsUsageError(err)
			}
			noteBareDurations(s, chosen)
			return s.WithClient(c.Context(), func(broker *client.Client) error {
				return createTopic(c.Context(), s, broker, wanted, ifNotExists, dryRun)
			})
		},
	}
	command.Flags().Int32VarP(&partitions, "partitions", "p", 1, "number of partitions")
	command.Flags().IntVar(&replicas, "replicas", 0,
		"replication factor: 1, 3 or 5 (default 3, or 1 with fewer than 3 brokers)")
	command.Flags().StringArrayVar(&settings, "set", nil, "topic setting as name=value (repeatable)")
	command.Flags().BoolVar(&ifNotExists, "if-not-exists", false, "succeed if the topic already exists")
	command.Flags().BoolVar(&dryRun, "dry-run", false, "validate the request without creating the topic")
	return command
}

// noteBareDurations says how the durations without a unit are read, because 30 may be meant as days.
func noteBareDurations(s *cli.Session, settings map[string]string) {
	bare := maps.Clone(settings)
	maps.DeleteFunc(bare, func(_, value string) bool { return strings.Trim(value, " 0123456789") != "" })
	for _, line := range loss.Durations(catalog.Settings(), bare) {
		fmt.Fprintln(s.Problems, "note: "+line)
	}
}

// createTopic creates a topic, or prints that it would.
func createTopic(ctx context.Context, s *cli.Session, broker *client.Client, wanted catalog.CreateTopic, ifNotExists, dryRun bool) error {
	if dryRun {
		_, err := broker.DescribeTopic(ctx, string(wanted.Name))
		switch {
		case err == nil && !ifNotExists:
			return protocol.NewError(protocol.CodeTopicExists, "topic %q already exists", wanted.Name)
		case err != nil && !errors.Is(err, protocol.CodeUnknownTopic):
			return err
		}
		return printCreatedTopic(s, wanted, "would create", "", "", err == nil)
	}
	created, err := broker.CreateTopic(ctx, string(wanted.Name), wanted.Partitions, wanted.Settings)
	if ifNotExists && errors.Is(err, protocol.CodeTopicExists) {
		return printCreatedTopic(s, wanted, "", "", "", true)
	}
	if err != nil {
		return err
	}
	return printCreatedTopic(s, wanted, "created", created.TopicID.String(), whyNotWritable(ctx, broker, string(wanted.Name)), false)
}

// whyNotWritable returns why a new topic is not writable yet, or "" if it is. The broker has
// already waited for leaders.
func whyNotWritable(ctx context.Context, broker *client.Client, name string) string {
	topic, err := broker.DescribeTopic(ctx, name)
	if err != nil {
		return "cannot check whether the topic is writable yet: " + cli.OneLine(err)
	}
	cluster, err := describeClusterIfAllowed(ctx, broker)
	if err != nil {
		return "cannot check whether the topic is writable yet: " + cli.OneLine(err)
	}
	return leaderlessText(topic, cluster)
}

// leaderlessText returns how many of a topic's partitions have no leader, with the cause if it is
// known, or "" if all have one.
func leaderlessText(topic *protocol.DescribeTopicResponse, cluster *protocol.DescribeClusterResponse) string {
	n, d := 0, view.DownIn(cluster)
	for i := range topic.Partitions {
		if p := &topic.Partitions[i]; p.CutOff {
			return fmt.Sprintf("partition %d is unavailable through this broker: %s", p.Partition, p.Problem)
		}
		if leader := topic.Partitions[i].Leader; leader == 0 || d[leader] {
			n++
		}
	}
	if n == 0 {
		return ""
	}
	have := "have"
	if n == 1 {
		have = "has"
	}
	why := health.Assess(cluster).Cause()
	if why == "" {
		why = "check progress with `troupe cluster partitions " + topic.Topic + "`"
	}
	return fmt.Sprintf("%d of %s %s no leader yet: %s", n, display.Plural(int64(len(topic.Partitions)), "partition"), have, why)
}

// printCreatedTopic prints the result of creating a topic, and why it is not writable yet.
func printCreatedTopic(s *cli.Session, wanted catalog.CreateTopic, done, topicID, problem string, existed bool) error {
	if s.Output == "json" {
		return s.JSON(map[string]any{"topic": wanted.Name, "id": topicID, "partitions": wanted.Partitions, "created": topicID != "", "lacks": problem})
	}
	if existed {
		return s.Printf("topic %s already exists; nothing changed\n", wanted.Name)
	}
	if problem != "" {
		problem = "; " + problem
	}
	return s.Printf("%s topic %s with %s%s\n", done, wanted.Name, display.Plural(int64(wanted.Partitions), "partition"), problem)
}
