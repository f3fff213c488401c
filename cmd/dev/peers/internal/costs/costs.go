package costs

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/cmd/dev/peers/internal/rig"
	"troupe/cmd/internal/stats"
)

const (
	topicPartitions = 10
	topic           = "topic-0" // the one that requests name
	maxRatio        = 2
)

// Run starts both brokers, and sends each request to them alternately.
func Run(ctx context.Context, arguments []string, out io.Writer) (err error) {
	flags := flag.NewFlagSet("peers costs", flag.ContinueOnError)
	troupe := flags.String("troupe", "bin/troupe", "path to the troupe binary")
	if err := flags.Parse(arguments); err != nil {
		return err
	}
	directory, err := os.MkdirTemp("", "troupe-costs-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(directory)
	var probes [2][]probe
	for i, partitions := range []int{100, 10_000} {
		b := &broker{binary: *troupe, cluster: rig.Cluster{Directory: filepath.Join(directory, fmt.Sprint(partitions))}}
		defer func() { err = errors.Join(err, b.close()) }()
		if err := b.start(ctx, partitions); err != nil {
			return err
		}
		probes[i] = b.probes()
	}
	fmt.Fprintln(out, "| Median latency, µs | 100 partitions | 10,000 | Ratio |\n|---|--:|--:|--:|")
	for i, p := range probes[0] {
		small, large, failure := compare(ctx, p, probes[1][i])
		if failure == nil && !p.wholeBroker && large > maxRatio*small {
			failure = errors.New("it is slower beside other partitions")
		}
		if failure != nil {
			err = errors.Join(err, fmt.Errorf("%s: %w", p.name, failure))
		}
		fmt.Fprintf(out, "| %s | %.0f | %.0f | %.2f |\n", p.name, small, large, large/small)
	}
	return err
}

// compare returns the median latencies of two probes, in microseconds.
func compare(ctx context.Context, a, b probe) (first, second float64, err error) {
	rounds := 500
	if a.slow {
		rounds = 9
	}
	var micros [2][]float64
	for range rounds {
		for i, p := range []probe{a, b} {
			start := time.Now()
			if err := p.run(ctx); err != nil {
				return 0, 0, err
			}
			micros[i] = append(micros[i], time.Since(start).Seconds()*1e6)
		}
	}
	return stats.Median(micros[0]), stats.Median(micros[1]), nil
}

// broker is a cluster of one broker, with a client.
type broker struct {
	binary  string
	cluster rig.Cluster
	client  *kgo.Client
	topicID [16]byte
}

func (b *broker) start(ctx context.Context, partitions int) (err error) {
	if err := b.cluster.StartTroupe(ctx, b.binary, 1, false); err != nil {
		return err
	}
	b.client, err = kgo.NewClient(kgo.SeedBrokers(b.cluster.Seeds...), kgo.ProducerLinger(0),
		kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		return err
	}
	for i := range partitions / topicPartitions {
		r := kmsg.NewPtrCreateTopicsRequest()
		r.Topics = []kmsg.CreateTopicsRequestTopic{
			{Topic: fmt.Sprint("topic-", i), NumPartitions: topicPartitions, ReplicationFactor: 1},
		}
		resp, err := b.request(ctx, r)
		if err != nil {
			return err
		}
		if i == 0 {
			b.topicID = resp.(*kmsg.CreateTopicsResponse).Topics[0].TopicID
		}
	}
	return b.command(ctx, "cluster", "status", "--exit-when-healthy")
}

// command runs the command-line client.
func (b *broker) command(ctx context.Context, arguments ...string) error {
	arguments = append(arguments, "--broker", b.cluster.Layout[0].Native)
	_, _, err := rig.Run(ctx, filepath.Join(b.cluster.Directory, "command.log"), b.binary, arguments...)
	return err
}

func (b *broker) close() error {
	if b.client != nil {
		b.client.Close()
	}
	return b.cluster.Close()
}
