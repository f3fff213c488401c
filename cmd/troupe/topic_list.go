package main

import (
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
)

func topicListCommand(s *session) *cobra.Command {
	command := &cobra.Command{
		Use:     "list",
		Aliases: []string{"ls"},
		Short:   "List topics",
		Example: "  troupe topic list --output json",
		Args:    cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			return s.with(c.Context(), func(broker *client.Client) error {
				topics, err := broker.ListTopics(c.Context())
				if err != nil {
					return err
				}
				return s.listTopics(topics)
			})
		},
	}
	s.AllFlag(command)
	return command
}

func (s *session) listTopics(topics []protocol.MetadataTopic) error {
	type listedTopic struct {
		Topic      string `json:"topic"`
		ID         string `json:"id"`
		Partitions int    `json:"partitions"`
		Replicas   int    `json:"replicas"`
	}
	listed := []listedTopic{}
	var rows [][]string
	for _, t := range topics {
		replicas := 0
		for _, p := range t.Partitions { // the most that one has: while it grows, others may be behind
			replicas = max(replicas, len(p.Replicas))
		}
		listed = append(listed, listedTopic{t.Topic, t.TopicID.String(), len(t.Partitions), replicas})
		rows = append(rows, []string{t.Topic, t.TopicID.String(), strconv.Itoa(len(t.Partitions)), strconv.Itoa(replicas)})
	}
	switch {
	case s.Output == "json":
		return s.JSON(listed)
	case len(rows) == 0:
		said := "No topics found. Create one with `troupe topic create NAME`."
		if s.user != nil && s.user.User != "" && !s.user.Operator() { // others are left out as if they were not there
			said = fmt.Sprintf("No topics are visible to user %[1]s. Create one with `troupe topic create NAME`, "+
				"or grant access with `troupe acl allow %[1]s describe topic:NAME`.", printable(s.user.User))
		}
		_, err := fmt.Fprintln(s.Problems, said)
		return err
	}
	return terminal.WriteList(s.Out, []string{"TOPIC", "ID", "PARTITIONS", "REPLICAS"}, rows, s.Rows(), "topic")
}
