package topic

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/display"
	"troupe/gateway/tools/loss"
	"troupe/gateway/tools/mirror"
	"troupe/gateway/tools/task"
)

func topicListCommand(s *cli.Session) *cobra.Command {
	var order string
	var deleted bool
	command := &cobra.Command{
		Use:     "list",
		Aliases: []string{"ls"},
		Short:   "List topics",
		Long: `List the topics. SIZE is the disk space of one replica of every partition. It is "-" (null in JSON) if a
partition is offline, or if the size could not be read within 5 seconds.

During a migration, MIRROR shows the number of offsets that are not copied yet. The lag is marked as stale
if "troupe migrate run" has not reported for 30 seconds.`,
		Example: `  troupe topic list --output json
  troupe topic list --sort size`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if order != "name" && order != "size" {
				return terminal.Usagef("invalid value %q for --sort: must be name or size", order)
			}
			if deleted && c.Flags().Changed("sort") {
				return terminal.Usagef("--sort cannot be used with --deleted")
			}
			return s.WithClient(c.Context(), func(broker *client.Client) error {
				if deleted {
					return listDeleted(c.Context(), s, broker)
				}
				all, err := broker.Metadata(c.Context())
				if err != nil {
					return err
				}
				if all.Stale {
					fmt.Fprintln(s.Problems, "warning: the broker cannot reach the catalog's leader, so this list may be outdated")
				}
				topics := all.Topics
				measured := topics
				if s.Output != "json" && order != "size" {
					measured = topics[:min(len(topics), s.Rows())]
				}
				sizes := topicSizes(c.Context(), broker, measured)
				mirrors := view.MirrorStatuses(c.Context(), broker, topics)
				if order == "size" {
					slices.SortStableFunc(topics, func(a, b protocol.MetadataTopic) int {
						return cmp.Compare(sizes[b.Topic], sizes[a.Topic])
					})
				}
				return cmp.Or(c.Context().Err(), listTopics(s, topics, sizes, mirrors))
			})
		},
	}
	s.AllFlag(command)
	command.Flags().StringVar(&order, "sort", "name", "sort order: name, or size (largest first)")
	command.Flags().BoolVar(&deleted, "deleted", false, "list the topics that can be undeleted, the latest deletion first")
	return command
}

// topicSizesWait keeps an unresponsive broker from blocking the list of topics.
const topicSizesWait = 5 * time.Second

// topicSizes returns the bytes on disk by topic name. It omits the topics whose size is unknown.
func topicSizes(ctx context.Context, broker *client.Client, topics []protocol.MetadataTopic) map[string]int64 {
	ctx, cancel := context.WithTimeout(ctx, topicSizesWait)
	defer cancel()
	described := make([]*protocol.DescribeTopicResponse, len(topics))
	_ = task.Range(ctx, len(topics), cli.DescribeConcurrency, func(ctx context.Context, i int) error {
		if t, err := broker.DescribeTopic(ctx, topics[i].Topic); err == nil {
			described[i] = t
		}
		return nil
	})
	sizes := map[string]int64{}
	unknown := func(p protocol.DescribedPartition) bool { return !loss.Counted(&p) }
	for i, t := range described {
		if t == nil || slices.ContainsFunc(t.Partitions, unknown) {
			continue
		}
		for p := range t.Partitions {
			sizes[topics[i].Topic] += t.Partitions[p].Bytes
		}
	}
	return sizes
}

func listTopics(s *cli.Session, topics []protocol.MetadataTopic, sizes map[string]int64,
	mirrors map[string]*mirror.Status) error {
	type listedTopic struct {
		Topic      string `json:"topic"`
		ID         string `json:"id"`
		Partitions int    `json:"partitions"`
		Replicas   int    `json:"replicas"`
		Bytes      *int64 `json:"bytes"` // null if unknown

		Mirror *mirror.Status `json:"mirror,omitempty"`
	}
	listed := []listedTopic{}
	var rows [][]string
	for _, t := range topics {
		replicas := 0
		for _, p := range t.Partitions { // the maximum, because partitions may differ while the factor is raised
			replicas = max(replicas, len(p.Replicas))
		}
		one, size := listedTopic{t.Topic, t.TopicID.String(), len(t.Partitions), replicas, nil, mirrors[t.Topic]}, "-"
		if bytes, known := sizes[t.Topic]; known {
			one.Bytes, size = &bytes, display.BytesText(bytes)
		}
		listed = append(listed, one)
		rows = append(rows, []string{t.Topic, one.ID, strconv.Itoa(one.Partitions), strconv.Itoa(replicas), size})
	}
	switch {
	case s.Output == "json":
		return s.JSON(listed)
	case len(rows) == 0:
		message := "No topics found. Create one with `troupe topic create NAME`."
		if s.User != nil && s.User.User != "" && !s.User.Operator() { // topics that the user may not describe are omitted
			message = fmt.Sprintf("No topics are visible to user %[1]s. Create one with `troupe topic create NAME`, "+
				"or grant access with `troupe acl allow %[1]s describe topic:NAME`.", view.Printable(s.User.User))
		}
		_, err := fmt.Fprintln(s.Hints(s.Problems), message)
		return err
	}
	titles := addMirrorColumn([]string{"TOPIC", "ID", "PARTITIONS", "REPLICAS", "SIZE"}, rows, mirrors)
	return display.WriteList(s.Out, titles, rows, s.Rows(), "topic")
}
