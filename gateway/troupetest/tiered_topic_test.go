package troupetest_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/troupetest"
	"troupe/partitions/id"
)

const (
	tierSegmentBytes = 16 << 10
	tierValueBytes   = 1 << 10
	tierBatchRecords = 4
)

var errOutage = errors.New("connection refused")

// tieredTopic is a cluster with a tiered topic "orders" of one partition. Its local retention is an
// hour, and segments do not wait to fill, so the timestamps decide exactly where the tier end settles.
type tieredTopic struct {
	rackCluster
	store   *troupetest.Store
	c       *client.Client
	began   time.Time
	random  *rand.ChaCha8
	written []plainRecord // by offset
}

// startTiered starts a cluster and creates the topic, with further settings of the form name=value.
func startTiered(t *testing.T, brokers int, settings ...string) *tieredTopic {
	t.Parallel()
	store := new(troupetest.Store)
	cluster := troupetest.StartCluster(t, brokers, troupetest.WithStore(store), troupetest.WithSegmentBytes(tierSegmentBytes))
	o := &tieredTopic{
		rackCluster: rackCluster{cluster, t}, store: store, c: cluster.Client(t, client.WithLinger(0)),
		began: time.Now(), random: rand.NewChaCha8([32]byte{}),
	}
	defaults := []string{"remote.storage.enable=true", "retention.ms=-1", "local.retention.ms=3600000", "segment.ms=1"}
	createWith(t, o.c, "orders", append(defaults, settings...)...)
	return o
}

func (o *tieredTopic) alter(settings ...string) {
	o.t.Helper()
	set := map[string]string{}
	for _, s := range settings {
		name, value, _ := strings.Cut(s, "=")
		set[name] = value
	}
	if _, err := o.c.AlterTopic(o.t.Context(), "orders", set, nil); err != nil {
		o.t.Fatal(err)
	}
}

// write appends n records of the given age, in batches. Timestamps ascend by a millisecond with the offset.
func (o *tieredTopic) write(n int, age time.Duration) {
	o.t.Helper()
	for range n / tierBatchRecords {
		end := len(o.written)
		records := make([]*client.Record, tierBatchRecords)
		for i := range records {
			r := &client.Record{
				Key: fmt.Append(nil, end+i), Value: make([]byte, tierValueBytes),
				Headers:   []client.Header{{Key: "age", Value: []byte(age.String())}},
				Timestamp: o.began.Add(time.Duration(end+i)*time.Millisecond - age),
			}
			_, _ = o.random.Read(r.Value)
			records[i] = r
		}
		o.append(o.c, records...)
	}
}

// append writes one batch.
func (o *tieredTopic) append(c *client.Client, records ...*client.Record) {
	o.t.Helper()
	if err := c.ProduceExpect(o.t.Context(), "orders", 0, id.Offset(len(o.written)), records...); err != nil {
		o.t.Fatal(err)
	}
	for _, r := range records {
		o.written = append(o.written, fromOurs(r))
	}
}

// tier writes n records that have left local retention, and waits until they are uploaded.
func (o *tieredTopic) tier(n int) protocol.DescribedPartition {
	o.t.Helper()
	o.write(n, 2*time.Hour)
	return o.awaitTierEnd(len(o.written))
}

// await returns the first description of the partition by its leader that satisfies a condition.
func (o *tieredTopic) await(what string, holds func(protocol.DescribedPartition) bool) (p protocol.DescribedPartition) {
	o.t.Helper()
	ok := false
	defer func() {
		if !ok {
			o.t.Logf("partition: %+v\ntier: %+v\nobjects: %q", p, p.Tier, o.store.Objects())
		}
	}()
	o.until(what, func() bool {
		d, err := o.c.DescribeTopic(o.t.Context(), "orders")
		if err != nil {
			o.t.Fatal(err)
		}
		p = d.Partitions[0]
		return p.Ready && p.Tier != nil && holds(p)
	})
	ok = true
	return p
}

func (o *tieredTopic) describe() protocol.DescribedPartition {
	o.t.Helper()
	return o.await("the leader responds", func(protocol.DescribedPartition) bool { return true })
}

func (o *tieredTopic) awaitTierEnd(end int) protocol.DescribedPartition {
	o.t.Helper()
	return o.await(fmt.Sprint("the tier end is ", end), func(p protocol.DescribedPartition) bool {
		return p.Tier.End == id.Offset(end) && p.Tier.Backlog == 0
	})
}

func (o *tieredTopic) awaitLogStart(start int) {
	o.t.Helper()
	o.await(fmt.Sprint("the log starts at ", start), func(p protocol.DescribedPartition) bool { return p.LogStart == id.Offset(start) })
}

// awaitProblem waits for a problem with tiered storage that has the text, or for none if text is empty.
func (o *tieredTopic) awaitProblem(text string) protocol.DescribedPartition {
	o.t.Helper()
	return o.await(fmt.Sprintf("the problem is %q", text), func(p protocol.DescribedPartition) bool {
		return strings.Contains(p.Tier.Problem, text) && (text != "" || p.Tier.Problem == "")
	})
}

// awaitNoOrphans waits until the bucket has nothing but the partition's segments and one manifest.
func (o *tieredTopic) awaitNoOrphans() protocol.DescribedPartition {
	o.t.Helper()
	return o.await("no orphan remains", func(p protocol.DescribedPartition) bool {
		return len(o.segments()) == int(p.Tier.Segments) && len(o.store.Objects()) == int(p.Tier.Segments)+1
	})
}

// awaitFreed waits until a broker's replica has little more on disk than the given number of records.
func (o *tieredTopic) awaitFreed(broker, records int) {
	o.t.Helper()
	p := o.partition()
	o.until(fmt.Sprintf("broker %d has freed its files", broker), func() bool {
		s := o.status(broker, p)
		return s.Replica != 0 && s.Log.Bytes > 0 && s.Log.Bytes < int64(records*tierValueBytes+3*tierSegmentBytes)
	})
}

// segments returns the URLs of the segments in the bucket, oldest first.
func (o *tieredTopic) segments() []string {
	return slices.DeleteFunc(o.store.Objects(), func(url string) bool { return !strings.HasSuffix(url, ".segment") })
}

// wantRecords checks that a new consumer gets exactly the written records from an offset on.
func (o *tieredTopic) wantRecords(start int) {
	o.t.Helper()
	ctx, cancel := context.WithTimeout(o.t.Context(), time.Minute)
	defer cancel()
	c := o.Client(o.t)
	defer c.Close()
	if err := c.Consume(ctx, "orders", client.FromStart()); err != nil {
		o.t.Fatal(err)
	}
	next := start
	for r, err := range c.Records(ctx) {
		if err != nil {
			o.t.Fatalf("at offset %d: %v", next, err)
		}
		if r.Offset != id.Offset(next) || fromOurs(r) != o.written[next] {
			o.t.Fatalf("offset %d, want %d: %s", r.Offset, next, cmp.Diff(o.written[next], fromOurs(r)))
		}
		if next++; next == len(o.written) {
			return
		}
	}
	o.t.Fatalf("the records end at offset %d of %d", next, len(o.written))
}

// fetchOnce sends one native fetch to broker 0, without the client's retries.
func (o *tieredTopic) fetchOnce(offset int) protocol.FetchedPartition {
	o.t.Helper()
	q := queueAt(o.t, o.Broker(0), "")
	defer q.conn.Close()
	return roundTrip[*protocol.FetchResponse](q, &protocol.FetchRequest{
		MaxBytes: 1 << 20, Partitions: []protocol.FetchPartition{{Topic: "orders", Offset: id.Offset(offset)}},
	}).Partitions[0]
}

func (o *tieredTopic) deleteRecords(before int) {
	o.t.Helper()
	if _, err := o.c.DeleteRecords(o.t.Context(), "orders", map[int32]id.Offset{0: id.Offset(before)}); err != nil {
		o.t.Fatal(err)
	}
}
