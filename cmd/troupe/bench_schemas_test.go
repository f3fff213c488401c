package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"troupe/cmd/troupe/bench"
	"troupe/cmd/troupe/bench/experiment"
	"troupe/gateway/tools/task"
	"troupe/simulation/testenv"
)

// BenchmarkSchemas registers 10,000 Avro schemas on a broker process, and looks them up by ID.
func BenchmarkSchemas(b *testing.B) {
	for b.Loop() {
		r, err := measureSchemas(b.Context(), benchBroker(b, 1), schemaLoad{Schemas: 10_000, Connections: 32, Duration: 5 * time.Second})
		if err != nil {
			b.Fatal(err)
		}
		b.Logf("%.0f registrations/s, %.0f uncached lookups/s, %.0f cached lookups/s with p50 %.2f ms and p99 %.2f ms",
			r.RegistrationsPerSecond, r.ColdPerSecond, r.LookupsPerSecond, r.P50Millis, r.P99Millis)
		b.Logf("resident memory: %d MiB before, %d MiB after", r.ResidentBefore>>20, r.ResidentAfter>>20)
	}
}

func TestBenchSchemas(t *testing.T) {
	testenv.Long(t)
	r, err := measureSchemas(t.Context(), benchBroker(t, 1), schemaLoad{Schemas: 50, Connections: 32, Duration: 50 * time.Millisecond})
	if err != nil || r.LookupsPerSecond == 0 || r.P99Millis == 0 {
		t.Errorf("got %+v, %v", r, err)
	}
}

// schemaLoad describes a benchmark of the schema registry.
type schemaLoad struct {
	Schemas     int
	Connections int
	Duration    time.Duration
}

// schemaResult is its result. The memory figures are 0 where the operating system does not report them.
type schemaResult struct {
	schemaLoad
	RegistrationsPerSecond float64
	// ColdPerSecond is the rate of the first lookup of each ID, which misses the broker's cache.
	ColdPerSecond    float64
	LookupsPerSecond float64
	P50Millis        float64
	P99Millis        float64
	ResidentBefore   int64
	ResidentAfter    int64
}

const (
	// versionsPerSubject is the number of schemas in each subject.
	versionsPerSubject = 10
	// maxLatencySamples bounds the latencies that one connection keeps.
	maxLatencySamples = 1 << 16
)

// benchSchema returns an Avro record of about 1 KB that is compatible with those of lower numbers.
func benchSchema(n int) string {
	fields := []string{fmt.Sprintf(`{"name":"added%d_","type":"long","default":0}`, n)}
	for i := range 16 {
		fields = append(fields, fmt.Sprintf(`{"name":"field%02d","type":["null","string"],"default":null}`, i))
	}
	return `{"type":"record","name":"Event","fields":[` + strings.Join(fields, ",") + "]}"
}

// measureSchemas registers schemas, and then looks them up by ID over HTTP: each once, and then at
// random. It fails if a lookup returns another schema.
func measureSchemas(ctx context.Context, b *experiment.Broker, load schemaLoad) (schemaResult, error) {
	result := schemaResult{schemaLoad: load}
	before, _ := bench.LookAt(b.PID())
	ids := make([]int, load.Schemas)
	// each runs a step for every schema, and returns the rate. A subject stays on one connection.
	each := func(step func(c *httpConn, n int) error) (float64, error) {
		seconds, err := onConnections(ctx, b, load.Connections, func(c *httpConn, worker int) (err error) {
			for n := 0; n < load.Schemas && err == nil; n++ {
				if n/versionsPerSubject%load.Connections == worker {
					err = step(c, n)
				}
			}
			return err
		})
		return float64(load.Schemas) / seconds, err
	}
	var err error
	result.RegistrationsPerSecond, err = each(func(c *httpConn, n int) (err error) {
		ids[n], err = c.register(n)
		return err
	})
	if err == nil {
		result.ColdPerSecond, err = each(func(c *httpConn, n int) error { return c.lookUp(ids[n], n) })
	}
	if err == nil {
		err = lookUpAtRandom(ctx, b, ids, &result)
	}
	after, _ := bench.LookAt(b.PID())
	result.ResidentBefore, result.ResidentAfter = before.Bytes, after.Bytes
	return result, err
}

func lookUpAtRandom(ctx context.Context, b *experiment.Broker, ids []int, result *schemaResult) error {
	counts, latencies := make([]int, result.Connections), make([][]time.Duration, result.Connections)
	end := time.Now().Add(result.Duration)
	seconds, err := onConnections(ctx, b, result.Connections, func(c *httpConn, worker int) error {
		for {
			began, n := time.Now(), rand.IntN(len(ids))
			if err := c.lookUp(ids[n], n); err != nil {
				return err
			}
			if counts[worker]++; counts[worker] <= maxLatencySamples {
				latencies[worker] = append(latencies[worker], time.Since(began))
			} else if i := rand.IntN(counts[worker]); i < maxLatencySamples { // reservoir sampling
				latencies[worker][i] = time.Since(began)
			}
			if began.After(end) {
				return nil
			}
		}
	})
	if err != nil {
		return err
	}
	for _, n := range counts {
		result.LookupsPerSecond += float64(n) / seconds
	}
	all := slices.Concat(latencies...)
	slices.Sort(all)
	result.P50Millis, result.P99Millis = 1000*all[len(all)/2].Seconds(), 1000*all[len(all)*99/100].Seconds()
	return nil
}

// onConnections runs work on n connections to the registry at once, and returns the elapsed seconds.
func onConnections(ctx context.Context, b *experiment.Broker, n int, work func(c *httpConn, worker int) error) (float64, error) {
	began := time.Now()
	err := task.Range(ctx, n, n, func(ctx context.Context, worker int) error {
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", b.Registry)
		if err != nil {
			return err
		}
		context.AfterFunc(ctx, func() { conn.Close() })
		return work(&httpConn{conn: conn, from: bufio.NewReader(conn)}, worker)
	})
	return time.Since(began).Seconds(), err
}

// httpConn sends one HTTP request at a time. It takes less CPU from the broker than an http.Client.
type httpConn struct {
	conn net.Conn
	from *bufio.Reader
	body bytes.Buffer // of the last response
}

func (c *httpConn) call(request string, body []byte) error {
	_, err := fmt.Fprintf(c.conn, "%s HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n\r\n%s", request, len(body), body)
	if err != nil {
		return err
	}
	resp, err := http.ReadResponse(c.from, nil)
	if err != nil {
		return err
	}
	c.body.Reset()
	_, err = io.Copy(&c.body, resp.Body)
	if resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s: %s", request, resp.Status, &c.body)
	}
	return errors.Join(err, resp.Body.Close())
}

// register registers schema n, and returns its ID.
func (c *httpConn) register(n int) (int, error) {
	body, err := json.Marshal(map[string]string{"schema": benchSchema(n)})
	if err == nil {
		err = c.call(fmt.Sprintf("POST /subjects/bench-%d/versions", n/versionsPerSubject), body)
	}
	var resp struct{ ID int }
	if err == nil {
		err = json.Unmarshal(c.body.Bytes(), &resp)
	}
	return resp.ID, err
}

// lookUp returns an error unless an ID resolves to schema n.
func (c *httpConn) lookUp(id, n int) error {
	err := c.call(fmt.Sprint("GET /schemas/ids/", id), nil)
	if err == nil && !bytes.Contains(c.body.Bytes(), fmt.Appendf(nil, "added%d_", n)) {
		return fmt.Errorf("ID %d returned another schema than was registered: %s", id, &c.body)
	}
	return err
}
