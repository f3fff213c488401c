package scheduled

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"troupe/cmd/dev/peers/internal/rig"
	"troupe/cmd/internal/launch"
)

// natsPending limits the publishes without an acknowledgement.
const natsPending = 4000

// jetStream is the system NATS. A queue Q is a stream with a durable consumer of the subject Q.due.
// A subject holds only one schedule, so each scheduled job has a subject of its own.
type jetStream struct {
	binary   string
	cluster  *rig.Cluster
	js       jetstream.JetStream
	subjects int
	failure  atomic.Pointer[error] // of a publish
}

// Prepare implements launch.System. A server's name is its index.
func (j *jetStream) Prepare(_ context.Context, cluster []launch.Broker, i int) error {
	if _, err := os.Stat(j.binary); err != nil {
		return rig.Unavailablef("%s not found; run `make bench-scheduled` to install it", j.binary)
	}
	routes := ""
	for _, b := range cluster {
		routes += fmt.Sprintf("%q\n", "nats://"+b.Peer)
	}
	b := cluster[i]
	return os.WriteFile(b.Data+".conf", fmt.Appendf(nil, `server_name: "%d"
listen: %q
jetstream { store_dir: %q, max_file_store: 32GB, sync_interval: always }
cluster { name: peers, listen: %q, routes: [%s] }
`, i, b.Kafka, b.Data, b.Peer, routes), 0o644)
}

// Command implements launch.System.
func (j *jetStream) Command(cluster []launch.Broker, i int) *exec.Cmd {
	return exec.Command(j.binary, "-c", cluster[i].Data+".conf")
}

func (j *jetStream) connect(options ...nats.Option) (jetstream.JetStream, error) {
	conn, err := nats.Connect(strings.Join(j.cluster.Seeds, ","), options...)
	if err != nil {
		return nil, err
	}
	return jetstream.New(conn, jetstream.WithPublishAsyncMaxPending(natsPending),
		jetstream.WithPublishAsyncTimeout(stallTimeout),
		jetstream.WithPublishAsyncErrHandler(func(_ jetstream.JetStream, _ *nats.Msg, err error) {
			j.failure.CompareAndSwap(nil, &err)
		}))
}

func (j *jetStream) start(ctx context.Context) (err error) {
	if err = j.cluster.Start(ctx, j, 3); err == nil {
		j.failure.Store(nil)
		j.js, err = j.connect()
	}
	return err
}

func (j *jetStream) disconnect() {
	if j.js != nil {
		j.js.Conn().Close()
	}
}

func (j *jetStream) create(ctx context.Context, queue string, scheduled bool) error {
	return rig.AwaitFor(ctx, stallTimeout, "create the stream", func() error {
		ctx, cancel := context.WithTimeout(ctx, 2*time.Second) // a new cluster may drop the request
		defer cancel()
		stream, err := j.js.CreateStream(ctx, jetstream.StreamConfig{Name: queue, Subjects: []string{queue + ".>"},
			Storage: jetstream.FileStorage, Replicas: 3, AllowMsgSchedules: scheduled})
		if err == nil {
			_, err = stream.CreateConsumer(ctx, jetstream.ConsumerConfig{Durable: queue, FilterSubject: queue + ".due",
				AckPolicy: jetstream.AckExplicitPolicy, MaxAckPending: -1})
		}
		return err
	})
}

func (j *jetStream) send(ctx context.Context, queue string, all jobs) error {
	for number, due := range all {
		m := &nats.Msg{Subject: queue + ".due", Data: value(number)}
		if !due.IsZero() {
			// jetstream.WithScheduleAt would drop the fraction of the second.
			m.Header = nats.Header{jetstream.ScheduleHeader: {"@at " + due.UTC().Format(time.RFC3339Nano)},
				jetstream.ScheduleTargetHeader: {m.Subject}}
			j.subjects++
			m.Subject = queue + ".at." + strconv.Itoa(j.subjects)
		}
		if _, err := j.js.PublishMsgAsync(m, jetstream.WithStallWait(stallTimeout)); err != nil {
			return err
		}
		if ctx.Err() != nil || j.failure.Load() != nil {
			break
		}
	}
	select {
	case <-j.js.PublishAsyncComplete():
	case <-ctx.Done():
	}
	if failure := j.failure.Load(); failure != nil {
		return *failure
	}
	return ctx.Err()
}

func (j *jetStream) sendMixed(ctx context.Context, queue string, all jobs) error {
	return j.send(ctx, queue, all)
}

func (j *jetStream) consume(ctx context.Context, queue string, l *ledger) (func() (int64, error), error) {
	counter := countingConn{received: new(atomic.Int64)}
	js, err := j.connect(nats.SetCustomDialer(counter))
	if err != nil {
		return nil, err
	}
	var reading jetstream.ConsumeContext
	consumer, err := js.Consumer(ctx, queue, queue)
	if err == nil {
		// The default heartbeat of 15 s could delay a new pull by 30 s after a server's death.
		reading, err = consumer.Consume(func(m jetstream.Msg) {
			l.deliver(binary.BigEndian.Uint32(m.Data()), time.Now().UnixMicro())
			_ = m.Ack() // a failure shows as a repeated record
		}, jetstream.PullHeartbeat(time.Second))
	}
	if err != nil {
		js.Conn().Close()
		return nil, err
	}
	return func() (int64, error) {
		reading.Stop()
		js.Conn().Close()
		return counter.received.Load(), nil
	}, nil
}

func (j *jetStream) inspect(ctx context.Context, queue string) (leader int, waiting int64, err error) {
	stream, err := j.js.Stream(ctx, queue)
	if err != nil {
		return 0, 0, err
	}
	info := stream.CachedInfo()
	if info.Cluster == nil {
		return 0, 0, errors.New("the stream is not replicated")
	}
	leader, err = strconv.Atoi(info.Cluster.Leader)
	return leader, int64(info.State.NumSubjects) - 1, err // all subjects but Q.due
}

// countingConn counts the bytes that it reads. It is also the dialer of such connections.
type countingConn struct {
	net.Conn
	received *atomic.Int64
}

func (c countingConn) Dial(network, address string) (_ net.Conn, err error) {
	if c.Conn, err = net.DialTimeout(network, address, nats.DefaultTimeout); err != nil {
		return nil, err
	}
	return c, nil
}

func (c countingConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.received.Add(int64(n))
	return n, err
}
