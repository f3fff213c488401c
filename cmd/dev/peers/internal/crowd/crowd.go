package crowd

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/cmd/dev/peers/internal/rig"
)

// holdTime is how long all clients stay connected after the last has joined.
const holdTime = 3 * time.Second

// kafkaProperties give Kafka the listen backlog that Go takes from Linux. With its default of 50, the
// benchmark would measure TCP's retransmissions.
const kafkaProperties = "socket.listen.backlog.size=4096\n"

type benchmark struct {
	rig.Cluster
	troupe, cache       string
	connections, topics int
	timeout             time.Duration
	out                 io.Writer
}

// Run measures each system in turn. It fails if Troupe refuses or drops a connection.
func Run(ctx context.Context, arguments []string, out io.Writer) (err error) {
	b := &benchmark{out: out}
	flags := flag.NewFlagSet("peers crowd", flag.ContinueOnError)
	flags.StringVar(&b.troupe, "troupe", "bin/troupe", "path to the troupe binary")
	flags.StringVar(&b.cache, "cache", "bin", "cache directory for Kafka jars")
	flags.IntVar(&b.connections, "connections", 10_000, "number of connections, a tenth of which fetch")
	flags.IntVar(&b.topics, "topics", 40, "number of topics, each with 100 partitions")
	flags.DurationVar(&b.timeout, "timeout", 3*time.Minute, "time limit for all clients to connect")
	systems := flags.String("systems", "troupe,kafka", "systems to measure")
	if err := flags.Parse(arguments); err != nil {
		return err
	}
	if b.connections < 1 || b.topics < 1 {
		return errors.New("-connections and -topics must be positive")
	}
	if b.Directory, err = rig.ResultsDirectory(""); err != nil {
		return err
	}
	for system := range strings.SplitSeq(*systems, ",") {
		if err := errors.Join(b.measure(ctx, system), b.Close()); err != nil {
			return fmt.Errorf("%s: %w; logs are in %s", system, err, b.Directory)
		}
	}
	return os.RemoveAll(b.Directory)
}

func (b *benchmark) measure(ctx context.Context, system string) (err error) {
	switch system {
	case "troupe":
		err = b.StartTroupe(ctx, b.troupe, 1, false)
	case "kafka":
		err = b.StartKafka(ctx, b.cache, 1, kafkaProperties)
	default:
		err = errors.New("-systems takes troupe and kafka")
	}
	if err != nil {
		return err
	}
	if err := b.createTopics(ctx); err != nil {
		return err
	}
	fmt.Fprintf(b.out, "%s, no clients: peak RSS %d MiB\n", system, b.PeakRSS()>>20)
	first := b.connect(ctx, system+", running", time.Now(), func() { b.Brokers[0].Stop() })
	began := time.Now()
	if err := b.StartAgain(ctx, 0); err != nil {
		return err
	}
	second := b.connect(ctx, system+", restarted", began, func() {})
	if system != "troupe" {
		return ctx.Err()
	}
	return errors.Join(first, second)
}

// createTopics returns when each topic serves fetches.
func (b *benchmark) createTopics(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, b.timeout)
	defer cancel()
	admin, err := kgo.NewClient(kgo.SeedBrokers(b.Seeds...))
	if err != nil {
		return err
	}
	defer admin.Close()
	for i := range b.topics {
		req := kmsg.NewPtrCreateTopicsRequest()
		req.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: topicName(i), NumPartitions: topicPartitions, ReplicationFactor: 1}}
		resp, err := req.RequestWith(ctx, admin)
		if err == nil {
			err = kerr.ErrorForCode(resp.Topics[0].ErrorCode)
		}
		if err != nil {
			return err
		}
	}
	for i := range b.topics {
		if err := newClient(i*fetcherEvery, b.topics).join(ctx, b.Seeds[0]); err != nil {
			return err
		}
	}
	return nil
}

// connect starts all clients at once and prints the result. It calls then before they disconnect, and
// returns the error of one that has failed.
func (b *benchmark) connect(ctx context.Context, label string, began time.Time, then func()) error {
	ctx, disconnect := context.WithTimeout(ctx, b.timeout)
	defer disconnect()
	holding, release := context.WithCancel(ctx)
	defer release()
	var joined, ended sync.WaitGroup
	errs, times := make([]error, b.connections), make([]float64, b.connections)
	joined.Add(b.connections)
	for i := range b.connections {
		ended.Go(func() {
			c := newClient(i, b.topics)
			errs[i] = c.join(ctx, b.Seeds[0])
			times[i] = time.Since(began).Seconds()
			if joined.Done(); errs[i] == nil {
				errs[i] = c.stay(holding)
			}
		})
	}
	joined.Wait()
	time.AfterFunc(holdTime, release)
	ended.Wait()
	defer then()
	slices.Sort(times)
	errs = slices.DeleteFunc(errs, func(err error) bool { return err == nil })
	fmt.Fprintf(b.out, "%s: half of %d clients after %.1f s, all after %.1f s, %d failed, peak RSS %d MiB\n",
		label, b.connections, times[len(times)/2], times[len(times)-1], len(errs), b.PeakRSS()>>20)
	if len(errs) > 0 {
		fmt.Fprintf(b.out, "  for example: %v\n", errs[0])
		return errs[0]
	}
	return nil
}
