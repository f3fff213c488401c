package real

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"time"

	"troupe/gateway/client"
)

const (
	countersName      = "counters"
	counterPartitions = 3
	counterWriters    = 16
	counterKeys       = 100
	// counterPace is a writer's pause in a long run, which comes to about 60,000 records in an hour.
	counterPace = time.Second
	// repeatedShare is how many increments there are for each that is sent again after its acknowledgement.
	repeatedShare = 20
)

// Counting is the part of a report that covers the counters.
type Counting struct {
	Acknowledged, Conflicts int // increments
	Duplicates              int // acknowledged as such, after a lost response or an unknown outcome
	Repeated                int // sent again on purpose
}

func (c *Counting) print(line func(name, format string, arguments ...any)) {
	line("counters", "%d conditional increments acknowledged, %d of them as duplicates after an error; %d repeated on "+
		"purpose; %d conflicts", c.Acknowledged, c.Duplicates, c.Repeated, c.Conflicts)
}

func (c *Counting) checkCoverage() error {
	if c.Acknowledged == 0 || c.Conflicts == 0 || c.Repeated == 0 {
		return fmt.Errorf("appends by key were %w: %+v", errNotCovered, *c)
	}
	return nil
}

// counters are keys that writers raise over HTTP. A writer reads a counter, and appends the next number on the
// condition that the key is unchanged. It repeats that request, with the same ID, until it knows the outcome.
type counters struct {
	counterHistory
	run              *run
	gateways         gatewayList
	rest             *restClient
	pace             time.Duration
	report           Counting
	writing, working routines
}

func newCounters(r *run, pace time.Duration) *counters {
	c := &counters{run: r, gateways: r.gateways(), rest: newRESTClient(r.brokers), pace: pace}
	r.report.Counting = &c.report
	return c
}

func counterKey(n int) string { return fmt.Sprint("counter-", n) }

func counterPath(key string) string { return "/v1/topics/" + countersName + "/keys/" + key }

func (c *counters) name() string { return countersName }

func (c *counters) create(ctx context.Context, admin *client.Client) error {
	_, err := admin.CreateTopic(ctx, countersName, counterPartitions, c.run.topicSettings(map[string]string{"key.index": "java"}))
	return err
}

// start starts the writers. After the faults, each finishes its increment.
func (c *counters) start(ctx, faulting context.Context) {
	c.writing.ctx, c.writing.cancel = context.WithCancel(faulting)
	c.working.ctx, c.working.cancel = context.WithCancel(ctx)
	for writer := range counterWriters {
		c.writing.Go(func() {
			random := rand.New(rand.NewPCG(c.run.config.Seed, uint64(firstScenarioClient+10+writer)))
			for n := 0; c.writing.ctx.Err() == nil; n++ {
				key := counterKey(random.IntN(1 + random.IntN(counterKeys))) // low ones are contended
				if err := c.raise(c.working.ctx, key, fmt.Sprintf("%d-%d", writer, n), n%repeatedShare == 0); err != nil {
					c.run.fail(c.working.ctx, "raising "+key, err)
					return
				}
				sleep(c.writing.ctx, c.pace)
			}
		})
	}
}

// raise makes one increment, and records its outcome.
func (c *counters) raise(ctx context.Context, key, id string, repeat bool) error {
	i := increment{Key: key, ID: id, Floor: c.highest(key), Seen: client.NoOffset, Version: client.NoOffset}
	read, err := c.rest.do(ctx, http.MethodGet, counterPath(key), nil, "")
	header := http.Header{"Idempotency-Key": {id}}
	switch {
	case err != nil:
		return err
	case read.Error == "UNKNOWN_KEY":
		header.Set("If-None-Match", "*")
	case read.status != http.StatusOK:
		return read.unexpected()
	default:
		header.Set("If-Match", read.etag)
		i.Seen = read.Version
		if _, err := fmt.Sscan(read.Value, &i.Count); err != nil {
			return errors.Join(err, read.unexpected())
		}
	}
	i.Count++
	send := func() (*restResponse, error) {
		return c.rest.do(ctx, http.MethodPost, counterPath(key)+"/records?format=raw", header, i.value())
	}
	written, err := send()
	switch {
	case err != nil:
		return err
	case written.status == http.StatusOK:
		i.Version, i.Duplicate, i.Repeated = written.Version, written.Duplicate, repeat
	case written.status != http.StatusPreconditionFailed:
		return written.unexpected()
	}
	if c.add(i); i.Repeated {
		again, err := send()
		if err != nil {
			return err
		}
		if !again.Duplicate || again.Version != i.Version {
			c.run.chronicle.violate("duplicate", fmt.Sprintf("the repeat of %+v got an %v", i, again.unexpected()))
		}
	}
	return nil
}

func (c *counters) verify(ctx context.Context) error {
	c.writing.stop()
	var scanned []client.Record
	if err := c.gateways.retry(ctx, errUnreadable, func(ctx context.Context, reader *client.Client) (err error) {
		scanned, err = readWhole(ctx, reader, countersName)
		return err
	}); err != nil {
		return err
	}
	histories := map[string][]keyRecord{}
	for n := range counterKeys {
		history, err := c.rest.history(ctx, counterPath(counterKey(n)))
		if err != nil {
			return err
		}
		histories[counterKey(n)] = history
	}
	if v := c.check(histories, scanned); v != nil {
		c.run.chronicle.violate(v.Invariant, v.Evidence)
	}
	c.finish()
	return c.report.checkCoverage()
}

func (c *counters) finish() {
	c.working.stop() // also interrupts the writers' requests
	c.writing.stop()
	c.rest.http.CloseIdleConnections()
	c.report = c.sum()
}
