package troupetest_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"troupe/gateway/troupetest"
	"troupe/partitions/groups"
	"troupe/simulation/testenv"
)

// The client is given only the coordinator's address, so it depends on Metadata for the others.
func TestKafkaClientCommitsWhileItsCoordinatorRestarts(t *testing.T) {
	testenv.Long(t)
	const group = "readers"
	c := troupetest.StartCluster(t, 3, troupetest.WithAdvertisedBrokers(), troupetest.WithTopic("orders", 1))
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	backoff := kgo.RetryBackoffFn(func(int) time.Duration { return 20 * time.Millisecond })
	commit := func(through *kgo.Client, offset int64) error {
		req := kmsg.NewPtrOffsetCommitRequest()
		req.Group, req.Topics = group, []kmsg.OffsetCommitRequestTopic{{
			Topic: "orders", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: offset, LeaderEpoch: -1}},
		}}
		resp, err := req.RequestWith(ctx, through)
		// franz-go sends FindCoordinator to any broker, and gives up if it picks the stopped one
		// twice in a row. A client that knows no other broker fails all of these attempts.
		for attempt := 0; attempt < 10 && errors.Is(err, syscall.ECONNREFUSED); attempt++ {
			resp, err = req.RequestWith(ctx, through)
		}
		if err == nil && resp.Topics[0].Partitions[0].ErrorCode != 0 {
			err = fmt.Errorf("error code %d", resp.Topics[0].Partitions[0].ErrorCode)
		}
		return err
	}
	// Up to Kafka 3.9, offset requests identify topics by name.
	connect := func(i int) *kgo.Client {
		return franz(t, []string{c.Broker(i).KafkaAddr()}, backoff, kgo.RequestRetries(1000), kgo.MetadataMinAge(20*time.Millisecond),
			kgo.MaxVersions(kversion.V3_9_0()))
	}
	if err := commit(connect(0), 0); err != nil { // creates the groups' topic
		t.Fatal(err)
	}
	leader := func() int { return c.Leader(string(groups.TopicName), groups.PartitionOf(group).Number) }
	coordinator := leader()
	client := connect(coordinator)

	metadata, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, client)
	if err != nil {
		t.Fatal(err)
	}
	var listed []string
	for _, b := range metadata.Brokers {
		listed = append(listed, fmt.Sprintf("%s:%d", b.Host, b.Port))
	}
	for i := range 3 {
		if len(listed) != 3 || !slices.Contains(listed, c.Broker(i).KafkaAddr()) {
			t.Fatalf("Metadata lists %v; broker %d is at %s", listed, i, c.Broker(i).KafkaAddr())
		}
	}

	var last int64
	began, restarted, done := make(chan struct{}), make(chan struct{}), make(chan error, 1)
	go func() {
		for final := false; !final; {
			select {
			case <-restarted:
				final = true
			default:
			}
			last++
			err := commit(client, last)
			if last == 1 {
				close(began)
			}
			if err != nil {
				done <- fmt.Errorf("commit %d: %w", last, err)
				return
			}
		}
		done <- nil
	}()
	<-began
	c.Broker(coordinator).Restart(t)
	close(restarted)
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	fetch := kmsg.NewPtrOffsetFetchRequest()
	fetch.Group, fetch.Topics = group, []kmsg.OffsetFetchRequestTopic{{Topic: "orders", Partitions: []int32{0}}}
	resp, err := fetch.RequestWith(ctx, client)
	if err != nil || len(resp.Topics) != 1 || resp.Topics[0].Partitions[0].Offset != last {
		t.Errorf("fetched %+v, %v; want offset %d", resp, err, last)
	}
}
