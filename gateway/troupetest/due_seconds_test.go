package troupetest_test

import (
	"cmp"
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"troupe/gateway/troupetest"
	"troupe/partitions/catalog"
)

func TestScheduledTopicRefusesADueTimeInSeconds(t *testing.T) {
	b := troupetest.Start(t, troupetest.WithTopic("later", 1), troupetest.WithTopic("plain", 1))
	if _, err := b.Client(t).CreateQueue(t.Context(), "q", []string{"later"}, map[string]string{catalog.QueueSchedule: "timestamp"}); err != nil {
		t.Fatal(err)
	}
	producer := franz(t, []string{b.KafkaAddr()}, kgo.ManualFlushing())
	for topic, want := range map[string]error{"later": kerr.InvalidTimestamp, "plain": nil} {
		result, second := kgo.AbortingFirstErrPromise(producer), &kgo.Record{Topic: topic, Timestamp: time.UnixMilli(time.Now().Unix() + 60)}
		producer.Produce(t.Context(), &kgo.Record{Topic: topic}, nil)
		producer.Produce(t.Context(), second, result.Promise())
		if err := cmp.Or(producer.Flush(t.Context()), result.Err()); !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", topic, err, want)
		}
	}
}
