package keys

import (
	"context"
	"fmt"
	"net/http"
	"sync/atomic"
	"time"

	"troupe/cmd/dev/peers/internal/rig"
	"troupe/gateway/tools/task"
)

const (
	bulkRecords     = 5000 // in a request over HTTP
	bulkConnections = 6
)

// bulkTarget is a topic that gets bulk writes.
type bulkTarget struct {
	name    string
	cluster *cluster
	topic   topic
}

// The measurements of a target.
func (b bulkTarget) acknowledged() string { return "Bulk records/s, " + b.name }
func (b bulkTarget) settled() string      { return b.acknowledged() + ", until quiet" }
func (b bulkTarget) cpu() string          { return "Bulk CPU µs/record, " + b.name }

func (r *run) bulkRow(ctx context.Context) error {
	return r.withCluster(ctx, "bulk", r.troupe, func(c *cluster) error {
		// The middle one is next to both others in every round.
		targets := []bulkTarget{
			{"index", c, topic{"indexed", r.partitions, true}}, {"no index", c, topic{"plain", r.partitions, false}},
		}
		if r.before == "" {
			return r.compareBulk(ctx, targets)
		}
		return r.withCluster(ctx, "bulk-before", r.before, func(before *cluster) error {
			return r.compareBulk(ctx, append(targets, bulkTarget{"before", before, targets[1].topic}))
		})
	})
}

func (r *run) compareBulk(ctx context.Context, targets []bulkTarget) error {
	for _, b := range targets {
		if err := b.cluster.create(ctx, b.topic); err != nil {
			return err
		}
	}
	for round, order := range rig.Rounds(r.rounds+1, targets) {
		for _, b := range order {
			if err := r.measureBulk(ctx, b, round); err != nil {
				return err
			}
		}
	}
	for _, b := range targets {
		r.show(b.acknowledged(), "%.0f", bound{})
		r.show(b.cpu(), "%.2f", bound{})
	}
	indexed, plain := targets[0], targets[1]
	r.showRatio("Bulk writes, index ÷ no index, with the indexing that follows", indexed.settled(), plain.settled(), atLeast(0.5))
	if name := "Bulk writes, no index ÷ before"; len(targets) == 2 {
		r.showAbsent(name, "no -before")
	} else {
		r.showRatio(name, plain.acknowledged(), targets[2].acknowledged(), atLeast(0.98))
	}
	return nil
}

// measureBulk writes records with new keys. The first round warms up.
func (r *run) measureBulk(ctx context.Context, b bulkTarget, round int) error {
	c, records := b.cluster, r.bulk-r.bulk%bulkRecords
	// Every run then gets recently used pages of the page cache.
	defer c.EvictAppended(c.FileSizes())
	if err := rig.TouchPages(c.Directory, int64(records)*brokers*valueBytes*3/2); err != nil {
		return err
	}
	began, cpu := time.Now(), c.CPU()
	if err := b.write(ctx, (round-1)*records, records); err != nil {
		return err
	}
	acknowledged := time.Now()
	settled, err := c.settle(ctx, b.topic)
	if err == nil && round > 1 {
		r.record(b.acknowledged(), float64(records)/acknowledged.Sub(began).Seconds())
		r.record(b.settled(), float64(records)/settled.Sub(began).Seconds())
		r.record(b.cpu(), (c.CPU()-cpu)*1e6/float64(records))
	}
	return err
}

// write sends JSON lines with the keys from first on. Each connection changes only the keys in its body.
func (b bulkTarget) write(ctx context.Context, first, records int) error {
	const prefix = `{"key":"`
	conns, closeAll := b.cluster.connect(bulkConnections)
	defer closeAll()
	var taken atomic.Int64
	line := fmt.Appendf(nil, prefix+`%s","value":"%s"}`+"\n", appendKey(nil, 0), randomValue(valueBytes))
	return task.Each(ctx, conns, len(conns), func(ctx context.Context, conn *connection) error {
		body := make([]byte, 0, len(line)*bulkRecords)
		for range bulkRecords {
			body = append(body, line...)
		}
		for end := int(taken.Add(bulkRecords)); end <= records && ctx.Err() == nil; end = int(taken.Add(bulkRecords)) {
			for i := range bulkRecords {
				appendKey(body[:i*len(line)+len(prefix)], (first+end-bulkRecords+i)%maxKeys)
			}
			if err := conn.expect(http.MethodPost, "/v1/topics/"+b.topic.name+"/records?format=json", "", body); err != nil {
				return err
			}
		}
		return ctx.Err()
	})
}
