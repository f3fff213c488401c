package startup

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"troupe/cmd/dev/peers/internal/rig"
	"troupe/cmd/internal/launch"
	"troupe/cmd/internal/stats"
)

// A starter starts a broker without data, and returns its Kafka address. The process may be set even
// with an error.
type starter func(ctx context.Context, directory string) (*launch.Process, string, error)

// Run compares the time from a throwaway broker's start to a group's first record.
func Run(ctx context.Context, arguments []string, out io.Writer) error {
	flags := flag.NewFlagSet("peers startup", flag.ContinueOnError)
	troupe := flags.String("troupe", "bin/troupe", "path to the troupe binary")
	cache := flags.String("cache", "bin", "cache directory for Kafka jars")
	rounds := flags.Int("rounds", 5, "number of rounds, after one that warms the page cache")
	if err := flags.Parse(arguments); err != nil {
		return err
	}
	k := &rig.Kafka{Cache: *cache}
	jars, err := k.Fetch(ctx)
	if err != nil {
		return err
	}
	names := []string{"Troupe", "Kafka, tuned for tests", "Kafka, default settings"}
	starters := []starter{
		temporaryTroupe(*troupe), temporaryKafka(k.System(jars)), temporaryKafka(launch.Kafka{ClassPath: jars, JVM: rig.ServerJVM}),
	}
	seconds := make([][]float64, len(starters))
	for round := range max(*rounds, 1) + 1 {
		for i, start := range starters {
			took, err := timeFirstRecord(ctx, start)
			if err != nil {
				return fmt.Errorf("%s: %w", names[i], err)
			}
			if round > 0 {
				seconds[i] = append(seconds[i], took.Seconds())
			}
		}
	}
	for i, all := range seconds {
		fmt.Fprintf(out, "%-24s %6.3f s (%.3f to %.3f), %.1f times Troupe's\n",
			names[i], stats.Median(all), slices.Min(all), slices.Max(all), stats.Median(all)/stats.Median(seconds[0]))
	}
	if 10*stats.Median(seconds[0]) > stats.Median(seconds[1]) {
		return errors.New("the start takes more than a tenth of Kafka's time")
	}
	return nil
}

func temporaryTroupe(binary string) starter {
	return func(_ context.Context, directory string) (*launch.Process, string, error) {
		command := exec.Command(binary, "serve", "--temporary")
		command.Env = append(os.Environ(), "TMPDIR="+directory)
		output, err := command.StdoutPipe()
		if err != nil {
			return nil, "", err
		}
		var ready struct{ Kafka string }
		p, err := launch.Start(command, filepath.Join(directory, "log"))
		if err == nil {
			err = json.NewDecoder(output).Decode(&ready)
		}
		return p, ready.Kafka, err
	}
}

func temporaryKafka(system launch.Kafka) starter {
	return func(ctx context.Context, directory string) (*launch.Process, string, error) {
		free, err := launch.FreeAddresses(2, 0)
		if err != nil {
			return nil, "", err
		}
		cluster := []launch.Broker{{Data: filepath.Join(directory, "data"), Kafka: free[0], Peer: free[1]}}
		if err := system.Prepare(ctx, cluster, 0); err != nil {
			return nil, "", err
		}
		p, err := launch.Start(system.Command(cluster, 0), filepath.Join(directory, "log"))
		if err == nil {
			err = p.AwaitListening(ctx, free[0])
		}
		return p, free[0], err
	}
}

// timeFirstRecord starts a broker, writes to a new topic, and reads the record in a group.
func timeFirstRecord(ctx context.Context, start starter) (time.Duration, error) {
	directory, err := rig.ResultsDirectory("")
	if err != nil {
		return 0, err
	}
	defer os.RemoveAll(directory)
	ctx, cancel := context.WithTimeout(ctx, rig.StartTimeout)
	defer cancel()
	began := time.Now()
	p, address, err := start(ctx, directory)
	if p != nil {
		defer p.Kill()
	}
	if err != nil {
		return 0, err
	}
	// Quick retries keep the client's back-off out of Kafka's time.
	const retry = 20 * time.Millisecond
	client, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.AllowAutoTopicCreation(), kgo.UnknownTopicRetries(-1),
		kgo.MetadataMinAge(retry), kgo.RetryBackoffFn(func(int) time.Duration { return retry }), kgo.RequestRetries(1000),
		kgo.ConsumerGroup("first"), kgo.ConsumeTopics("first"))
	if err != nil {
		return 0, err
	}
	defer client.Close()
	if err := client.ProduceSync(ctx, &kgo.Record{Topic: "first", Value: []byte("record")}).FirstErr(); err != nil {
		return 0, err
	}
	for ctx.Err() == nil {
		if client.PollFetches(ctx).NumRecords() > 0 {
			return time.Since(began), nil
		}
	}
	return 0, ctx.Err()
}
