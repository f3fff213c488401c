package httpapi

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"troupe/cmd/dev/peers/internal/rig"
	"troupe/gateway/client"
	"troupe/gateway/tools/task"
)

const (
	recordWriters, writePause = 4, 40 * time.Millisecond
	workers, jobsPerRequest   = 8, 5
	// Each kill comes killAfter into a share of the jobs, whose writes are spread over killCycle.
	killCycle, killAfter, downtime = 5 * time.Second, time.Second, 2 * time.Second
	retryPause                     = 100 * time.Millisecond
)

// The ledger's sets, besides those of streamReaders.
const (
	confirmed    = "records with a 200"
	placed       = "offsets with a 200" // as "partition offset value", like stored
	stored       = "kcat"
	unconfirmed  = "writes without a 200"
	jobsWritten  = "jobs written"
	jobsFinished = "jobs finished"
	jobsAcquired = "jobs acquired"
)

// drill is the state of the row kills.
type drill struct {
	*cluster
	ledger
	proxy    string // its URL
	numbers  atomic.Int64
	accepted sync.Map // when a job's acceptance was confirmed, by position
}

// position is a record in a response.
type position struct {
	Partition int32
	Offset    int64
}

func (r *run) killsRow(ctx context.Context) (err error) {
	if err := require("kcat", "chromium"); err != nil {
		return err
	}
	d := &drill{}
	judge := httptest.NewServer(&d.ledger)
	defer judge.Close()
	d.cluster = r.newCluster("kills", "--set", "rest.allowed_origins="+judge.URL)
	defer func() { err = errors.Join(err, d.Close()) }()
	if err := d.start(ctx, brokers, partitions, "records", "jobs"); err != nil {
		return err
	}
	if err := d.admin(ctx, "queue", "create", "work", "--topic", "jobs", "--if-not-exists"); err != nil {
		return err
	}
	proxy := httptest.NewServer(newProxy(d.rest))
	defer proxy.Close()
	d.proxy = proxy.URL
	stop, err := r.startReaders(ctx, d.Directory, d.proxy+"/v1/topics/records/records?from=start", judge.URL)
	defer stop()
	if err != nil {
		return err
	}
	if err := d.writeRecord(ctx); err != nil {
		return err
	}
	if err := rig.AwaitFor(ctx, stallTimeout, "wait for the readers to start", d.checkReaders); err != nil {
		return err
	}
	err = errors.Join(d.play(ctx, r.kills, r.jobs), d.checkStored(ctx))
	r.Kills = map[string]int{}
	for _, set := range slices.Concat([]string{confirmed, unconfirmed, stored}, streamReaders,
		[]string{jobsWritten, jobsAcquired, jobsFinished}) {
		distinct, repeats := d.count(set)
		r.Kills[set] = distinct
		fmt.Fprintf(r.out, "%-22s%7d, and %d repeats\n", set, distinct, repeats)
	}
	fmt.Fprintln(r.out, verdict(fmt.Sprintf("nothing is missed in %d kills", r.kills), err == nil))
	return err
}

// play runs the clients through the kills, and waits until the readers and workers have caught up.
func (d *drill) play(ctx context.Context, kills, jobs int) error {
	var writing, working sync.WaitGroup
	defer working.Wait()
	defer writing.Wait()
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	var killed atomic.Bool
	for range recordWriters {
		writing.Go(func() {
			for !killed.Load() && task.Sleep(ctx, writePause) == nil {
				if err := d.writeRecord(ctx); err != nil {
					fail(err)
				}
			}
		})
	}
	for range workers {
		working.Go(func() {
			for ctx.Err() == nil {
				if err := d.work(ctx); err != nil {
					fail(err)
				}
			}
		})
	}
	for k := 0; k < kills && ctx.Err() == nil; k++ {
		err := task.All([]func() error{
			func() error { return d.writeJobs(ctx, k*jobs/kills, (k+1)*jobs/kills) },
			func() error { return d.kill(ctx, k%brokers) },
		}, 2, func(f func() error) error { return f() })
		if err != nil {
			fail(err)
		}
	}
	killed.Store(true)
	writing.Wait()
	err := rig.AwaitFor(ctx, stallTimeout, "wait for the readers and workers", func() error {
		return errors.Join(d.checkReaders(), d.covers(jobsFinished, jobsWritten), d.checkQueue(ctx))
	})
	return errors.Join(context.Cause(ctx), err)
}

func (d *drill) kill(ctx context.Context, i int) error {
	if err := task.Sleep(ctx, killAfter); err != nil {
		return err
	}
	if !d.Brokers[i].Running() {
		return fmt.Errorf("broker %d has exited by itself", i)
	}
	d.Brokers[i].Kill()
	if err := task.Sleep(ctx, downtime); err != nil {
		return err
	}
	if err := d.StartAgain(ctx, i); err != nil {
		return err
	}
	return d.awaitReady(ctx, i)
}

// post sends a request through the proxy, and decodes the response. The status is 0 if the outcome is unknown
// or the request should be repeated.
func (d *drill) post(ctx context.Context, path, body string, result any, header ...string) (status int, broker string, err error) {
	resp, text, err := exchange(ctx, http.MethodPost, d.proxy+path, body, header...)
	if err != nil || slices.Contains([]int{http.StatusBadGateway, http.StatusServiceUnavailable,
		http.StatusTooManyRequests}, resp.StatusCode) {
		return 0, "", task.Sleep(ctx, retryPause)
	}
	err = json.Unmarshal(text, result)
	if _, acks := result.(*ackResults); err != nil || resp.StatusCode != http.StatusOK && !acks {
		return 0, "", fmt.Errorf("POST %s: %s: %.300s", path, resp.Status, text)
	}
	return resp.StatusCode, resp.Header.Get(brokerHeader), nil
}

// writeRecord tries once to write the next number, through each of the two routes in turn.
func (d *drill) writeRecord(ctx context.Context) error {
	number := d.numbers.Add(1)
	value := strconv.FormatInt(number, 10)
	path, body, contentType := "/v1/topics/records/records", value, "text/plain"
	if number%2 == 0 {
		path, body, contentType = "/topics/records", `{"records":[{"value":`+value+`}]}`, "application/vnd.kafka.json.v2+json"
	}
	var result struct{ Offsets []position }
	switch status, _, err := d.post(ctx, path, body, &result, "Content-Type", contentType); {
	case status == 0:
		d.add(unconfirmed, value)
		return err
	case len(result.Offsets) != 1:
		return fmt.Errorf("POST %s: got %d offsets for one record", path, len(result.Offsets))
	}
	d.add(confirmed, value)
	d.add(placed, fmt.Sprint(result.Offsets[0].Partition, result.Offsets[0].Offset, number))
	return nil
}

// writeJobs writes a range of numbers within killCycle, and repeats each request until it gets a 200.
func (d *drill) writeJobs(ctx context.Context, from, to int) error {
	began := time.Now()
	return task.Range(ctx, (to-from+jobsPerRequest-1)/jobsPerRequest, workers, func(ctx context.Context, i int) error {
		var values []string
		for n := from + i*jobsPerRequest; n < to && len(values) < jobsPerRequest; n++ {
			values = append(values, strconv.Itoa(n))
		}
		_ = task.Sleep(ctx, time.Until(began.Add(killCycle*time.Duration(i*jobsPerRequest)/time.Duration(to-from)))) // post fails too
		for time.Since(began) < stallTimeout {
			status, _, err := d.post(ctx, "/v1/topics/jobs/records?format=lines", strings.Join(values, "\n"), new(struct{}))
			if err != nil {
				return err
			} else if status == http.StatusOK {
				d.add(jobsWritten, values...)
				return nil
			}
		}
		return fmt.Errorf("cannot write jobs for %v", stallTimeout)
	})
}

type job struct {
	position
	Receipt, Value string
}

type ackResults struct{ Acks []struct{ Error string } }

// work acquires some jobs, and accepts them at another broker.
func (d *drill) work(ctx context.Context) error {
	var acquired struct{ Records []job }
	began := time.Now()
	_, giver, err := d.post(ctx, "/v1/queues/work/acquire?wait=1&limit="+strconv.Itoa(jobsPerRequest), "", &acquired)
	if err != nil || len(acquired.Records) == 0 {
		return err
	}
	var acks []string
	for _, j := range acquired.Records {
		if at, ok := d.accepted.Load(j.position); ok && at.(time.Time).Before(began) {
			return fmt.Errorf("job %s was delivered again at %+v after it was accepted", j.Value, j.position)
		}
		d.add(jobsAcquired, j.Value)
		acks = append(acks, fmt.Sprintf(`{"receipt":%q,"type":"accept"}`, j.Receipt))
	}
	for repeated := false; ; repeated = true {
		var result ackResults
		status, taker, err := d.post(ctx, "/v1/queues/work/acknowledge", `{"acks":[`+strings.Join(acks, ",")+`]}`, &result,
			brokerHeader, giver)
		switch {
		case err != nil:
			return err
		case status == 0:
			continue
		case taker == giver || len(result.Acks) != len(acks):
			return fmt.Errorf("%d jobs from %s: got status %d and %d results from %s", len(acks), giver, status, len(result.Acks), taker)
		}
		for i, j := range acquired.Records {
			// An attempt with an unknown outcome may have finished the job. After another error it comes again.
			if problem := result.Acks[i].Error; problem == "" || repeated && problem == "RECORD_FINISHED" {
				d.accepted.Store(j.position, time.Now())
				d.add(jobsFinished, j.Value)
			}
		}
		return nil
	}
}

func (d *drill) checkReaders() (err error) {
	for _, name := range streamReaders {
		err = errors.Join(err, d.covers(name, confirmed))
	}
	return err
}

// checkQueue returns an error unless the brokers, too, count every job as accepted.
func (d *drill) checkQueue(ctx context.Context) error {
	admin, err := client.New(client.WithBroker(d.Layout[0].Native))
	if err != nil {
		return err
	}
	defer admin.Close()
	q, err := admin.DescribeQueue(ctx, "work")
	if err != nil {
		return err
	}
	for _, p := range q.Partitions {
		if p.Err != nil || p.Start < p.HighWatermark || p.Exhausted > 0 {
			return fmt.Errorf("the queue has unfinished jobs: %+v", p)
		}
	}
	return nil
}

// checkStored returns an error unless kcat finds each confirmed record at the offset in its response.
func (d *drill) checkStored(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, stallTimeout)
	defer cancel()
	text, _, err := rig.Run(ctx, filepath.Join(d.Directory, "kcat.log"), "kcat", "-C", "-b", strings.Join(d.Seeds, ","),
		"-t", "records", "-o", "beginning", "-e", "-q", "-f", `%p %o %s\n`)
	if err != nil {
		return err
	}
	d.add(stored, strings.Split(strings.TrimSpace(text), "\n")...)
	return d.covers(stored, placed)
}
