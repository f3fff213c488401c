package keys

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"troupe/cmd/dev/peers/internal/rig"
	"troupe/cmd/internal/launch"
)

// jetStream is three servers of NATS. A stream with three replicas stands for a partition, and a subject for a key.
type jetStream struct {
	binary  string
	cluster rig.Cluster
	conns   []*nats.Conn
}

// Prepare implements launch.System.
func (j *jetStream) Prepare(_ context.Context, all []launch.Broker, i int) error {
	routes := ""
	for _, b := range all {
		routes += fmt.Sprintf("%q\n", "nats://"+b.Peer)
	}
	b := all[i]
	return os.WriteFile(b.Data+".conf", fmt.Appendf(nil, `server_name: "%d"
listen: %q
jetstream { store_dir: %q, max_file_store: 32GB, sync_interval: always }
cluster { name: peers, listen: %q, routes: [%s] }
`, i, b.Kafka, b.Data, b.Peer, routes), 0o644)
}

// Command implements launch.System.
func (j *jetStream) Command(all []launch.Broker, i int) *exec.Cmd {
	return exec.Command(j.binary, "-c", all[i].Data+".conf")
}

// start starts the servers, and returns their writers. The caller must call close, even after an error.
func (j *jetStream) start(ctx context.Context, r *run) (appenders, error) {
	a := appenders{name: natsAppends}
	j.cluster.Directory = filepath.Join(r.directory, "nats")
	if err := j.cluster.Start(ctx, j, brokers); err != nil {
		return a, err
	}
	for n := range r.writers {
		conn, err := nats.Connect(j.cluster.Seeds[n%brokers])
		if err != nil {
			return a, err
		}
		j.conns = append(j.conns, conn)
		js, err := jetstream.New(conn, jetstream.WithDefaultTimeout(stallTimeout))
		if err != nil {
			return a, err
		}
		stream := fmt.Sprint("events", n%r.partitions)
		if n < r.partitions {
			if err := createStream(ctx, js, stream); err != nil {
				return a, err
			}
		}
		subject, value, last := stream+"."+string(appendKey(nil, n)), randomValue(valueBytes), uint64(0)
		a.writers = append(a.writers, func(ctx context.Context) error {
			ack, err := js.Publish(ctx, subject, value, jetstream.WithExpectLastSequencePerSubject(last))
			if err != nil {
				return fmt.Errorf("NATS: %w", err)
			}
			last = ack.Sequence
			return nil
		})
	}
	return a, nil
}

func createStream(ctx context.Context, js jetstream.JetStream, name string) error {
	return rig.AwaitFor(ctx, stallTimeout, "create a stream", func() error {
		ctx, cancel := context.WithTimeout(ctx, time.Second) // servers without a leader do not respond
		defer cancel()
		_, err := js.CreateStream(ctx, jetstream.StreamConfig{Name: name, Subjects: []string{name + ".*"}, Replicas: brokers})
		return err
	})
}

func (j *jetStream) close() error {
	for _, conn := range j.conns {
		conn.Close()
	}
	return j.cluster.Close()
}
