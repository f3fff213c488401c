package idle

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"troupe/cmd/dev/peers/internal/rig"
	"troupe/cmd/dev/peers/workload"
	"troupe/gateway/tools/task"
)

const (
	brokers         = 3
	fewPartitions   = 12
	topicPartitions = 500 // the max size of an idle topic
)

// A run measures one system's rows once. They share a cluster.
type run struct {
	plan       *plan
	system     system
	round      int
	encryption rig.Encryption
	report     *report
	cluster    *rig.Cluster

	row       string           // the current one
	stage     stage            // the one that is set up
	prober    *prober          // nil before the cluster has started
	few       []workload.Topic // the topic of the stage few
	topics    []workload.Topic // those of the current stage
	written   time.Time        // when they were last written to
	faulted   time.Time        // when the last fault began
	aloneRate float64          // of the row single, in records per second
}

func (r *run) logf(format string, values ...any) {
	fmt.Fprintf(os.Stderr, "%4.0fs %s-%d %s\n", time.Since(r.report.began).Seconds(), r.system.name, r.round,
		fmt.Sprintf(format, values...))
}

// add records a figure of the current row.
func (r *run) add(name string, value float64) {
	r.logf("%s: %s: %s", r.row, name, rounded(value))
	r.report.Figures = append(r.report.Figures, figure{r.row, name, r.system.name, r.round, value})
}

func (r *run) run(ctx context.Context) (err error) {
	defer func() { err = errors.Join(err, r.close()) }()
	for _, row := range r.plan.rows {
		// Kafka replicates over the clients' port, and has a heap of a fixed size.
		if row.stage == paired || r.system.isKafka() && (strings.HasPrefix(row.name, "cut-") || row.stage == scale) {
			continue
		}
		r.row = row.name
		if err := r.enter(ctx, row.stage); err != nil {
			return fmt.Errorf("set up %s: %w", row.name, err)
		}
		if err := row.measure(r, ctx); err != nil {
			return fmt.Errorf("%s: %w", row.name, err)
		}
	}
	return nil
}

func (r *run) close() error {
	if r.prober != nil {
		r.prober.client.Close()
		r.prober = nil
	}
	return r.cluster.Close()
}

func (r *run) start(ctx context.Context) (err error) {
	if r.system.isKafka() {
		err = r.cluster.StartKafka(ctx, r.plan.cache, brokers, r.encryption.KafkaProperties)
	} else {
		err = r.cluster.StartTroupe(ctx, r.system.binary, brokers, r.plan.profile, r.encryption.TroupeFlags...)
	}
	if err != nil {
		return err
	}
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(kmsg.Produce.Int16(), lastProduceByName)
	client, err := r.client(kgo.MaxVersions(versions))
	if err == nil {
		r.prober, r.stage, r.few = &prober{client: client, seeds: r.cluster.Seeds}, empty, nil
	}
	return err
}

// enter sets up a stage, unless it is the current one.
func (r *run) enter(ctx context.Context, s stage) (err error) {
	if s == scale {
		err = r.close()
	}
	if err == nil && r.prober == nil {
		err = r.start(ctx)
	}
	if err != nil || s == r.stage {
		return err
	}
	r.stage = s
	if s == scale {
		return nil // the row measures the creation of its topics
	}
	if r.few == nil {
		err = r.create(ctx, "few", fewPartitions)
		r.few = r.topics
	}
	if err == nil && s == many {
		err = r.create(ctx, "idle", r.plan.partitions)
	}
	return err
}

// create creates the stage's topics, and writes a record to each partition.
func (r *run) create(ctx context.Context, prefix string, partitions int) error {
	r.topics = nil
	for left := partitions; left > 0; left -= topicPartitions {
		t := workload.Topic{Name: fmt.Sprintf("%s-%d", prefix, len(r.topics)), Partitions: min(left, topicPartitions),
			Replicas: brokers, TLS: r.encryption.Client}
		if err := t.Create(ctx, r.cluster.Seeds); err != nil {
			return err
		}
		r.topics = append(r.topics, t)
	}
	err := r.settle(ctx, r.topics)
	if err == nil {
		err = r.writeAll(ctx)
	}
	r.logf("created %d partitions", partitions)
	return err
}

// writeAll writes a record to each partition of the stage.
func (r *run) writeAll(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, rig.SettleTimeout)
	defer cancel()
	layout, err := r.prober.layout(ctx, 0, r.topics)
	if err == nil {
		err = r.prober.writeAll(ctx, layout, r.topics, -1)
	}
	r.written = time.Now()
	return err
}

// settle waits until every broker reports that all replicas of the topics are in sync, and that the
// preferred ones lead. The row scale measures that time, which can exceed the usual limit.
func (r *run) settle(ctx context.Context, topics []workload.Topic) error {
	limit := rig.SettleTimeout
	if r.stage == scale {
		limit *= 3
	}
	return rig.AwaitFor(ctx, limit, "wait for replicas and preferred leaders", func() error {
		for broker := range brokers {
			layout, err := r.prober.layout(ctx, broker, topics)
			if err != nil {
				return err
			}
			if layout.unsettled == 0 {
				continue
			}
			if r.system.isKafka() { // which otherwise moves leaders back every five minutes
				_, err = kmsg.NewPtrElectLeadersRequest().RequestWith(ctx, r.prober.client)
			}
			// Polling faster would take much of the brokers' CPU time.
			pause := time.Duration(len(layout.leaders)) * 100 * time.Microsecond
			return errors.Join(fmt.Errorf("%d partitions have not settled", layout.unsettled), err, task.Sleep(ctx, pause))
		}
		return nil
	})
}

// awaitIdle waits until the stage's partitions have had no write for d.
func (r *run) awaitIdle(ctx context.Context, d time.Duration) error {
	return task.Sleep(ctx, d-time.Since(r.written))
}

// client returns a client with franz-go's defaults, whose traffic brokerTraffic does not count.
func (r *run) client(options ...kgo.Opt) (*kgo.Client, error) {
	dialer := &tls.Dialer{Config: r.encryption.Client,
		NetDialer: &net.Dialer{Timeout: 10 * time.Second, LocalAddr: &net.TCPAddr{IP: net.ParseIP(clientHost)}}}
	return kgo.NewClient(append(options, kgo.SeedBrokers(r.cluster.Seeds...), kgo.Dialer(dialer.DialContext),
		kgo.DisableClientMetrics(), kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
}

// partitionsOf lists the partitions of topics.
func partitionsOf(topics []workload.Topic) (all []partition) {
	for _, t := range topics {
		for i := range int32(t.Partitions) {
			all = append(all, partition{t.Name, i})
		}
	}
	return all
}

func namesOf(topics []workload.Topic) (names []string) {
	for _, t := range topics {
		names = append(names, t.Name)
	}
	return names
}
