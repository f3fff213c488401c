package troupetest_test

import (
	"bytes"
	"slices"
	"strconv"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
)

// Connections of both protocols share the buffers of large requests. No record may change.
func TestConcurrentLargeRequests(t *testing.T) {
	const producers, records = 4, 40
	broker := troupetest.Start(t, troupetest.WithTopic("large", 3))
	value := func(producer, i int) []byte { return bytes.Repeat([]byte{byte(producer*records + i)}, 40_000+1000*i) }
	var running sync.WaitGroup
	for p := range producers {
		native := broker.Client(t, client.WithCompression(0))
		kafka, err := kgo.NewClient(kgo.SeedBrokers(broker.KafkaAddr()), kgo.ProducerLinger(0),
			kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerBatchMaxBytes(100_000))
		if err != nil {
			t.Fatal(err)
		}
		defer kafka.Close()
		running.Go(func() {
			key := []byte(strconv.Itoa(p))
			for i := range records {
				if p%2 == 0 {
					kafka.Produce(t.Context(), &kgo.Record{Topic: "large", Key: key, Value: value(p, i)},
						func(_ *kgo.Record, err error) { report(t, err) })
				} else {
					report(t, native.Produce(t.Context(), &client.Record{Topic: "large", Key: key, Value: value(p, i)},
						func(_ *client.Record, err error) { report(t, err) }))
				}
			}
			report(t, kafka.Flush(t.Context()))
			report(t, native.Flush(t.Context()))
		})
	}
	running.Wait()
	if t.Failed() {
		return
	}
	got := consume(t, broker.Client(t), "large", producers*records)
	for p := range producers {
		var want []string
		for i := range records {
			want = append(want, string(value(p, i)))
		}
		if !slices.Equal(got[strconv.Itoa(p)], want) {
			t.Errorf("the records of producer %d have changed", p)
		}
	}
}

func report(t *testing.T, err error) {
	if err != nil {
		t.Error(err)
	}
}
