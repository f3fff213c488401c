package bench

import (
	"context"
	"testing"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
)

func TestConsumeFinishesOnACompactedTopic(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithCompactedTopic("table", 1))
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	key := []byte("k")
	err := b.Client(t).ProduceSync(ctx, &client.Record{Topic: "table", Key: key}, &client.Record{Topic: "table", Key: key})
	if err == nil {
		err = b.Compact(ctx, "table")
	}
	if err != nil {
		t.Fatal(err)
	}
	l := smallLoad(b)
	l.Topic, l.Passes = "table", 1
	var records int64
	if err := Consume(ctx, l, func(r *Result) { records = r.Records }); err != nil || records != 1 {
		t.Errorf("read %d records, want 1; error: %v", records, err)
	}
}
