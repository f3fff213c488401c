package keys

import (
	"bytes"
	"context"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"time"

	"troupe/cmd/dev/peers/internal/rig"
)

const eventsPerKey = 10

// events returns the content of a topic in which every key has eventsPerKey records.
func events(records int) content {
	return content{records: records - records%eventsPerKey, keys: records / eventsPerKey, valueBytes: valueBytes}
}

// read is a kind of request to a topic.
type read struct {
	name    string
	topic   topic
	keys    int
	history bool // otherwise it asks for the newest record
}

// readsRow reads from topics with one partition, so that one index has all records.
func (r *run) readsRow(ctx context.Context) error {
	return r.withCluster(ctx, "reads", r.troupe, func(c *cluster) error {
		var reads []read
		for _, size := range slices.Compact([]int{r.small, r.large}) {
			t, what := topic{"events" + strconv.Itoa(size), 1, true}, events(size)
			if err := c.prepare(ctx, t, what); err != nil {
				return err
			}
			among := " among " + count(size)
			reads = append(reads, read{"Ten events" + among, t, what.keys, true}, read{"Newest record" + among, t, what.keys, false})
		}
		conns, closeAll := c.connect(brokers)
		defer closeAll()
		for round, order := range rig.Rounds(r.rounds+1, reads) {
			for _, q := range order {
				// The first pass may read from the disk. The second finds the same keys in the page cache.
				seed := rand.Uint64()
				first, err := q.measure(ctx, conns, r.requests, seed)
				if err != nil {
					return err
				}
				before := c.bytesRead()
				millis, err := q.measure(ctx, conns, r.requests, seed)
				if err != nil {
					return err
				}
				if round > 1 { // the first warms up
					r.record(q.name+", first read: p50, ms", first[len(first)/2])
					r.record(q.name+": p50, ms", millis[len(millis)/2])
					r.record(q.name+": p99, ms", millis[len(millis)*99/100])
					r.record(q.name+": KiB read", float64(c.bytesRead()-before)/1024/float64(r.requests))
				}
			}
		}
		for _, q := range reads {
			if q.history {
				r.show(q.name+": p50, ms", "%.2f", atMost(2))
				r.show(q.name+": p99, ms", "%.2f", atMost(10))
				r.show(q.name+": KiB read", "%.0f", atMost(256))
				r.show(q.name+", first read: p50, ms", "%.2f", bound{})
			} else {
				r.show(q.name+": p99, ms", "%.2f", atMost(5))
			}
		}
		return nil
	})
}

// measure reads n random keys, one at a time, and returns the sorted latencies in milliseconds.
func (q read) measure(ctx context.Context, conns []*connection, n int, seed uint64) (millis []float64, err error) {
	random := rand.New(rand.NewPCG(seed, 0))
	for i := 0; i < n && ctx.Err() == nil; i++ {
		conn, key := conns[i%len(conns)], string(appendKey(nil, random.IntN(q.keys)))
		path, want := keyPath(q.topic, key), 1
		if q.history {
			path, want = path+"/records", eventsPerKey
		}
		began := time.Now()
		if err := conn.expect(http.MethodGet, path, "", nil); err != nil {
			return nil, err
		}
		millis = append(millis, time.Since(began).Seconds()*1000)
		if bytes.Count(conn.body.Bytes(), []byte(`"key":"`+key+`"`)) != want {
			return nil, conn.unexpected(path, http.StatusOK)
		}
	}
	slices.Sort(millis)
	return millis, ctx.Err()
}
