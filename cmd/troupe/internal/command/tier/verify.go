package tier

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/cmd/troupe/internal/objectstore"
	"troupe/cmd/troupe/internal/tiercheck"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/display"
	"troupe/gateway/tools/task"
	"troupe/partitions/id"
	"troupe/partitions/tier"
)

func tierVerifyCommand(s *cli.Session) *cobra.Command {
	var bucket cli.BucketFlags
	command := &cobra.Command{
		Use:   "verify TOPIC[/N]",
		Short: "Verify every checksum of a topic's objects in the bucket",
		Long: `Download all tiered records of a topic or of one partition, and verify them against the state that
each partition has committed. The command changes nothing, and can run while the topic is in use. It
reads the bucket directly, so it needs the brokers' endpoint, and credentials that may list and get.

It also lists orphans: objects that the committed state does not need. These are uploads in progress
or abandoned, and objects that wait for their deletion. Leaders delete their own within a day. Those
of an earlier owner or of lost replicas stay until "troupe tier clean" deletes them.

Exits with status 0 if no object is missing or corrupt, 10 if one is, and 1 if the objects could not
be checked. Orphans do not change the status.`,
		Example: `  troupe tier verify orders
  troupe tier verify orders/3 --s3-endpoint http://127.0.0.1:8333 --output json`,
		Args:              cli.OneTopic,
		ValidArgsFunction: cli.TopicNames(s),
		RunE: func(c *cobra.Command, arguments []string) error {
			ctx := c.Context()
			return s.WithClient(ctx, func(broker *client.Client) error {
				topic, err := describeTiered(ctx, broker, arguments[0])
				if err != nil {
					return err
				}
				url, err := clusterBucket(ctx, broker)
				if err != nil {
					return err
				}
				store, err := openProber(c, &bucket, url)
				if err != nil {
					return err
				}
				return verifyTiered(ctx, s, broker, store, topic)
			})
		},
	}
	bucket.Register(command.Flags())
	return command
}

// describeTiered describes the partitions that TOPIC or TOPIC/N names.
func describeTiered(ctx context.Context, broker *client.Client, name string) (*protocol.DescribeTopicResponse, error) {
	topic, numbers := name, []int32(nil)
	if strings.Contains(name, "/") {
		var err error
		numbers = make([]int32, 1)
		if topic, numbers[0], err = cli.ParsePartition(name); err != nil {
			return nil, err
		}
	}
	t, err := broker.DescribePartitions(ctx, topic, numbers...)
	switch {
	case err != nil:
		return nil, err
	case len(t.Partitions) == 0:
		return nil, fmt.Errorf("%s does not exist: the topic has %s", name, display.Plural(int64(t.PartitionCount), "partition"))
	case slices.ContainsFunc(t.Partitions, func(p protocol.DescribedPartition) bool { return p.Ready && p.Tier == nil }):
		return nil, fmt.Errorf("topic %q has never used tiered storage, so it has no objects", topic)
	}
	return t, nil
}

// describeLeader describes a partition as its leader does. It waits through a change of leader.
func describeLeader(ctx context.Context, broker *client.Client, t *protocol.DescribeTopicResponse, number int32) (
	*protocol.DescribedPartition, error) {
	const retry, timeout = 200 * time.Millisecond, 5 * time.Second
	for deadline := time.Now().Add(timeout); time.Now().Before(deadline); {
		now, err := broker.DescribePartitions(ctx, t.Topic, number)
		if err != nil {
			return nil, err
		}
		if now.TopicID != t.TopicID || len(now.Partitions) != 1 {
			return nil, fmt.Errorf("topic %q was deleted and created again", t.Topic)
		}
		if p := &now.Partitions[0]; p.Ready && p.Role == "leader" && p.Tier != nil {
			return p, nil
		}
		if err := task.Sleep(ctx, retry); err != nil {
			return nil, err
		}
	}
	return nil, fmt.Errorf("it has no leader; see `troupe cluster partitions %s`", t.Topic)
}

// committedTier returns a partition's state of tiered storage. Only a leader's is known to be current.
func committedTier(ctx context.Context, broker *client.Client, t *protocol.DescribeTopicResponse, number int32) (
	tiercheck.Committed, error) {
	p, err := describeLeader(ctx, broker, t, number)
	if err != nil {
		return tiercheck.Committed{}, err
	}
	return tiercheck.Committed{
		Manifest: tier.Name{Term: id.Term(p.Tier.ManifestTerm), Attempt: uint64(p.Tier.ManifestAttempt)},
		LogStart: p.LogStart, End: p.Tier.End, Segments: p.Tier.Segments, Bytes: p.Tier.Bytes,
	}, nil
}

// verifiedTier is the result for one partition.
type verifiedTier struct {
	Partition int32 `json:"partition"`
	*tiercheck.Result
}

// verifyTiered verifies each partition in turn, and prints the results.
func verifyTiered(ctx context.Context, s *cli.Session, broker *client.Client, store objectstore.Store,
	t *protocol.DescribeTopicResponse) error {
	cluster, err := broker.DescribeCluster(ctx)
	if err != nil {
		return err
	}
	progress, all, damaged := cli.NewProgress(s.Problems), []verifiedTier{}, 0
	var stopped error
	for _, p := range t.Partitions {
		v := tiercheck.Verifier{
			Store: store, Progress: progress.Add,
			Location: tier.Location{
				Bucket: store.String(), Cluster: cluster.Cluster, Partition: id.Partition{Topic: t.TopicID, Number: p.Partition},
			},
			Describe: func(ctx context.Context) (tiercheck.Committed, error) {
				return committedTier(ctx, broker, t, p.Partition)
			},
		}
		result, err := v.Run(ctx)
		if err != nil {
			stopped = fmt.Errorf("cannot verify %s/%d: %w", t.Topic, p.Partition, err)
			break
		}
		all, damaged = append(all, verifiedTier{p.Partition, result}), damaged+len(result.Damaged)
	}
	progress.Finish()
	if len(all) > 0 {
		err = printVerifiedTiers(s, t.Topic, all, stopped == nil)
	}
	switch {
	case stopped != nil:
		return stopped
	case damaged > 0:
		return cli.Exitf(cli.ExitUnhealthy, "found %s; check the endpoint, and restore from a copy of the bucket, or see "+
			"`troupe tier repair --help`",
			display.Plural(int64(damaged), "missing or corrupt object"))
	}
	return err
}

// maxPrintedObjects limits the lines for one partition's damaged objects, and for its orphans.
const maxPrintedObjects = 10

// printVerifiedTiers prints a table of the partitions, followed by their damaged objects and orphans.
func printVerifiedTiers(s *cli.Session, topic string, all []verifiedTier, complete bool) error {
	if s.Output == "json" {
		return s.JSON(map[string]any{"topic": topic, "partitions": all, "complete": complete})
	}
	var rows [][]string
	var notes strings.Builder
	for _, v := range all {
		name, result := fmt.Sprintf("%s/%d", topic, v.Partition), "intact"
		if len(v.Damaged) > 0 {
			result = "damaged"
		}
		rows = append(rows, []string{
			name, result, view.Offsets(v.LogStart, v.End), humanize.Comma(v.Segments), humanize.Comma(v.Records),
			display.BytesText(v.Bytes), humanize.Comma(int64(len(v.Orphans))),
		})
		for _, d := range v.Damaged[:min(len(v.Damaged), maxPrintedObjects)] {
			fmt.Fprintf(&notes, "%s: offsets %s: %s %s\n", name, view.Offsets(d.First, d.Next), d.URL, d.Problem)
		}
		for _, o := range v.Orphans[:min(len(v.Orphans), maxPrintedObjects)] {
			fmt.Fprintf(&notes, "%s: orphan: %q (%s)\n", name, o.URL, display.BytesText(o.Bytes))
		}
		if max(len(v.Damaged), len(v.Orphans)) > maxPrintedObjects {
			fmt.Fprintf(&notes, "%s: --output json lists the rest\n", name)
		}
	}
	err := s.Table([]string{"PARTITION", "RESULT", "OFFSETS", "SEGMENTS", "RECORDS", "SIZE", "ORPHANS"}, rows)
	if err == nil && notes.Len() > 0 {
		_, err = fmt.Fprintf(s.Out, "\n%s", &notes)
	}
	return err
}
