package cluster

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/config"
	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/display"
	"troupe/gateway/tools/task"
	"troupe/partitions"
	"troupe/partitions/id"
)

func clusterVerifyCommand(s *cli.Session) *cobra.Command {
	var rate string
	var wait time.Duration
	command := &cobra.Command{
		Use:   "verify [TOPIC[/N]...]",
		Short: "Check that the replicas of each partition are identical",
		Long: `Compare the replicas of the given topics or partitions, or of all topics including internal ones.
Each broker verifies its checksums and computes a digest of its replica. Only entries that all
replicas had at the start of the command are compared.

In a compacted topic, the compacted records are compared too. New compaction passes are postponed
during the comparison, for at most an hour at a time. If a replica is still running a pass, the
command waits for the pass to finish, up to the time set by --wait.

The command is read-only and can run while producers write. Each broker reads no faster than --rate.
Press Ctrl-C to stop.

A replica is reported as different if it disagrees with the majority. If no majority agrees, all
replicas are reported as different. To rebuild a replica from the others, find its ID with --output
json and run
` + "`troupe cluster assign TOPIC/N --nodes ... --replace REPLICA`" + `.

Exits with status 10 if any replica differs or could not be compared.`,
		Example: `  troupe cluster verify
  troupe cluster verify orders events/3 --rate 4MiB
  troupe cluster verify --output json`,
		ValidArgsFunction: cli.TopicNames(s),
		RunE: func(c *cobra.Command, names []string) error {
			bytes, err := config.ParseBytes(rate)
			if err != nil || bytes == 0 {
				return terminal.Usagef("invalid value %q for --rate: must be a positive size per second, such as "+
					"16MiB", rate)
			}
			if wait < 0 {
				return terminal.Usagef("invalid value %q for --wait: must not be negative", wait)
			}
			return s.WithClient(c.Context(), func(broker *client.Client) error {
				all, err := partitionsNamed(c.Context(), broker, names)
				if err != nil {
					return err
				}
				return verify(c.Context(), s, &verifier{broker: broker, rate: float64(bytes), wait: wait}, all)
			})
		},
	}
	command.Flags().StringVar(&rate, "rate", "16MiB", "maximum bytes per second that each broker reads")
	command.Flags().DurationVar(&wait, "wait", time.Minute, "maximum time to wait for a replica to finish a compaction pass")
	return command
}

// PartitionName is one partition of a topic.
type PartitionName struct {
	Topic  string
	Number int32
}

// partitionsNamed returns the partitions of the named topics and those given as TOPIC/N. Without
// names it returns all partitions, the catalog's first.
func partitionsNamed(ctx context.Context, broker *client.Client, names []string) ([]PartitionName, error) {
	var all []PartitionName
	var topics []string
	for _, name := range names {
		if strings.Contains(name, "/") {
			topic, number, err := cli.ParsePartition(name)
			if err != nil {
				return nil, err
			}
			all = append(all, PartitionName{topic, number})
			continue
		}
		topics = append(topics, name)
	}
	if len(topics) == 0 && len(names) > 0 {
		return all, nil
	}
	described, err := describeAll(ctx, broker, topics)
	if err != nil {
		return nil, err
	}
	for _, t := range described {
		for n := range t.Partitions {
			all = append(all, PartitionName{t.Topic, int32(n)})
		}
	}
	return all, nil
}

// verified is the result for one partition.
type verified struct {
	Topic         string            `json:"topic"`
	Partition     int32             `json:"partition"`
	Result        string            `json:"result"` // equal, single, differs, uncompared
	LogStart      id.Offset         `json:"log_start"`
	HighWatermark id.Offset         `json:"high_watermark"`
	Bytes         int64             `json:"bytes"` // read by each replica
	Replicas      []verifiedReplica `json:"replicas"`
	// Compacted is set if the partition has compacted data and its logs are equal.
	Compacted *verifiedCompacted `json:"compacted,omitempty"`
}

type verifiedReplica struct {
	Node    string     `json:"node"`
	Replica id.Replica `json:"replica"`
	Verdict string     `json:"verdict"` // equal, differs, uncompared
	Index   id.Index   `json:"index,omitempty"`
	Offset  id.Offset  `json:"offset"` // of the first batch that differs, or -1
	Reason  string     `json:"reason,omitempty"`
}

// replicaComparer is the part of the client that a verifier uses.
type replicaComparer interface {
	CompareLog(ctx context.Context, topic string, partition int32, from, end id.Index) (*protocol.CompareReplicasResponse, error)
	CompareCompacted(ctx context.Context, topic string, partition int32, from id.Offset) (*protocol.CompareReplicasResponse, error)
}

// verifier compares the replicas of partitions.
type verifier struct {
	broker   replicaComparer
	rate     float64       // bytes per second
	wait     time.Duration // for a replica to finish a compaction pass
	progress *cli.Progress
}

// pause waits until a request that started at began has taken as long as its bytes allow, and at
// least minimum.
func (r *verifier) pause(ctx context.Context, began time.Time, bytes int64, minimum time.Duration) error {
	return task.Sleep(ctx, max(time.Duration(float64(bytes)/r.rate*float64(time.Second)), minimum)-time.Since(began))
}

// verify compares the replicas of each partition in turn, and prints the results.
func verify(ctx context.Context, s *cli.Session, r *verifier, names []PartitionName) error {
	p, all, bad := cli.NewProgress(s.Problems), []verified{}, 0
	r.progress = p
	for _, name := range names {
		v, err := r.verifyPartition(ctx, name)
		if err != nil {
			p.Finish()
			return err
		}
		all = append(all, v)
		if !v.ok() {
			bad++
		}
	}
	summary := p.Finish()
	if err := showVerified(s, all, summary); err != nil {
		return err
	}
	if bad > 0 {
		return differingError(bad, len(all))
	}
	return nil
}

// verifyPartition compares a partition piece by piece, up to the end that the first response
// reported, or until it finds a problem.
func (r *verifier) verifyPartition(ctx context.Context, name PartitionName) (verified, error) {
	v := verified{Topic: name.Topic, Partition: name.Number}
	counted := id.Offset(0)
	for from, end := id.Index(0), id.Index(0); ; {
		began := time.Now()
		piece, err := r.broker.CompareLog(ctx, name.Topic, name.Number, from, end)
		if err != nil {
			return v, err
		}
		v.add(piece, end == 0)
		if end == 0 {
			counted = max(v.LogStart, piece.CompactedEnd)
		}
		reached := max(counted, piece.Offset)
		done := !v.ok() || piece.Through >= piece.End
		if v.Result == "equal" && done {
			reached = max(counted, v.HighWatermark)
		}
		r.progress.Add(partitions.Between(counted, reached), piece.Bytes)
		counted = reached
		if done && v.Result == "equal" && piece.CompactedEnd > 0 {
			err := r.compareCompacted(ctx, &v, piece.CompactedEnd)
			return v, err
		}
		if done {
			return v, nil
		}
		from, end = piece.Through+1, piece.End
		if err := r.pause(ctx, began, piece.Bytes, 0); err != nil {
			return v, err
		}
	}
}

// add merges the result of one piece. The offset range comes from the first piece.
func (v *verified) add(piece *protocol.CompareReplicasResponse, first bool) {
	if first {
		v.LogStart, v.HighWatermark = piece.LogStart, piece.HighWatermark
	}
	v.Bytes += piece.Bytes
	v.Result, v.Replicas = "equal", []verifiedReplica{}
	for _, r := range piece.Replicas {
		v.Replicas = append(v.Replicas, verifiedReplica{r.Node.String(), r.Replica, r.Verdict, r.Index, r.Offset, r.Reason})
		if r.Verdict == "differs" || r.Verdict == "uncompared" && v.Result == "equal" {
			v.Result = r.Verdict
		}
	}
	if len(v.Replicas) == 1 && v.Result == "uncompared" {
		v.Result = "single"
	}
}

// ok reports whether the replicas are equal, or there is only one.
func (v *verified) ok() bool { return v.Result == "equal" || v.Result == "single" }

// finding describes the result.
func (v *verified) finding() string {
	if v.Result == "single" {
		return "one replica, nothing to compare"
	}
	if v.Result == "equal" {
		return "equal"
	}
	var words []string
	for _, r := range v.Replicas {
		switch {
		case r.Verdict == "differs" && r.Offset < 0:
			words = append(words, fmt.Sprintf("differs at entry %d on broker %s", r.Index, r.Node))
		case r.Verdict == "differs" && v.Compacted != nil:
			words = append(words, fmt.Sprintf("differs at compacted offset %d on broker %s", r.Offset, r.Node))
		case r.Verdict == "differs":
			words = append(words, fmt.Sprintf("differs at offset %d on broker %s", r.Offset, r.Node))
		case r.Verdict == "uncompared":
			words = append(words, fmt.Sprintf("broker %s not compared: %s", r.Node, r.Reason))
		}
	}
	return strings.Join(words, "; ")
}

// compared returns the number of replicas that were compared.
func (v *verified) compared() (n int) {
	for _, r := range v.Replicas {
		if r.Verdict != "uncompared" {
			n++
		}
	}
	return n
}

func showVerified(s *cli.Session, all []verified, summary string) error {
	if s.Output == "json" {
		return s.JSON(all)
	}
	var rows [][]string
	for i := range all {
		v := &all[i]
		rows = append(rows, []string{v.Topic, fmt.Sprint(v.Partition), fmt.Sprintf("%d of %d", v.compared(), len(v.Replicas)),
			fmt.Sprintf("%d to %d", v.LogStart, v.HighWatermark), v.finding()})
	}
	if err := s.Table([]string{"TOPIC", "PARTITION", "COMPARED", "OFFSETS", "RESULT"}, rows); err != nil {
		return err
	}
	_, err := fmt.Fprintf(s.Problems, "compared %s\n", summary)
	return err
}

// differingError gives only the number of partitions, since the table lists them.
func differingError(bad, all int) error {
	return cli.Exitf(cli.ExitUnhealthy, "%d of %s differ or could not be compared", bad, display.Plural(int64(all), "partition"))
}
