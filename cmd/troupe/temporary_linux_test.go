package main

import (
	"context"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// TestTemporaryBrokerBehindAPublishedPort runs the manual's command for a container. The client's dialer
// stands for the port forward, and reaches nothing else.
func TestTemporaryBrokerBehindAPublishedPort(t *testing.T) {
	if !ownNetwork(t) {
		return
	}
	const published = "127.0.0.1:9092"
	flags := submatches(`docker run .*-p `+published+`:9092 \S+ serve --temporary (.*)`, readFiles(t, clientsPage))
	if len(flags) != 1 {
		t.Fatalf("the page has the commands %q", flags)
	}
	b := startTemporary(t, []string{"TMPDIR=" + t.TempDir()}, strings.Fields(flags[0])...)
	c, err := kgo.NewClient(kgo.SeedBrokers(b.Kafka), kgo.AllowAutoTopicCreation(), kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"),
		kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
			if address != published {
				t.Errorf("the client was sent to %s", address)
				return nil, io.EOF
			}
			return new(net.Dialer).DialContext(ctx, network, "127.0.0.2:9092")
		}))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := c.ProduceSync(ctx, &kgo.Record{Topic: "t"}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	if fetches := c.PollFetches(ctx); fetches.NumRecords() != 1 {
		t.Errorf("the group read nothing: %v", fetches.Err())
	}
}
