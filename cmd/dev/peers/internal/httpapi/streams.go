package httpapi

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"text/tabwriter"
	"time"

	"troupe/cmd/dev/peers/internal/rig"
	"troupe/cmd/internal/launch"
	"troupe/cmd/internal/stats"
	"troupe/gateway/tools/task"
)

//go:embed durable_streams.mjs
var peerSource string

const (
	peerName      = "durable-streams"
	memoryPeer    = peerName + "-memory"
	besideStalled = ", stalled readers"

	recordInterval = 100 * time.Millisecond
	warmRecords    = 20
	// grace is how long after a series its events may arrive.
	grace = 10 * time.Second
	// The backlog is several times what the kernel buffers for a connection.
	backlogRecords, backlogValueBytes = 512, 64 << 10
)

// streamServers are one broker, one with a memory limit, three that share the streams, and the peer with
// each of its stores.
var streamServers = []string{"troupe", "troupe-limited", "troupe-3", peerName, memoryPeer}

// streamResult is one measurement. Memory is that of the largest process, and CPU that of all.
type streamResult struct {
	P50      float64 `json:"p50_ms"`
	P99      float64 `json:"p99_ms"`
	Max      float64 `json:"max_ms"`
	Cores    float64 `json:"cores"`
	PeakMB   float64 `json:"peak_mb"`
	GrowthMB float64 `json:"growth_mb"` // since before the first stream
	// Overdue counts the events that had not arrived after grace. The latencies are then lower bounds.
	Overdue float64 `json:"overdue"`
}

// streamServer has the topics "live" and "backlog".
type streamServer struct {
	*cluster
	path, query string // the format of a topic's path, and the query that streams it from its start
}

func (s *streamServer) url(client int, topic string) string {
	return "http://" + s.rest[client%len(s.rest)] + fmt.Sprintf(s.path, topic)
}

func (r *run) streamsRow(ctx context.Context) (err error) {
	r.Streams = map[string][]streamResult{}
	for round, order := range rig.Rounds(r.rounds, r.servers) {
		for _, name := range order {
			if problem := r.streamFrom(ctx, name); problem != nil {
				err = errors.Join(err, fmt.Errorf("%s, round %d: %w", name, round, problem))
			}
		}
	}
	table := tabwriter.NewWriter(r.out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "SERVER\tP50 MS\tP99 MS\tMAX MS\tOVERDUE\tCORES\tPEAK MB\tGROWTH MB\tTARGETS")
	for _, load := range []string{"", besideStalled} {
		// A peer that falls behind without stalled readers is not measured with them.
		peer := cmp.Or(medianStream(r.Streams[peerName+load]).P99, medianStream(r.Streams[peerName]).P99)
		for _, name := range r.servers {
			m, targets := medianStream(r.Streams[name+load]), ""
			if m.P99 == 0 {
				continue
			}
			if !strings.HasPrefix(name, peerName) {
				targets = verdict("p99 < 100", m.P99 < 100) + "; " + verdict("peak < 200", m.PeakMB < 200)
				if peer > 0 {
					targets += "; " + verdict("p99 <= peer", m.P99 <= peer)
				}
			}
			fmt.Fprintf(table, "%s\t%.1f\t%.1f\t%.1f\t%.0f\t%.2f\t%.0f\t%.0f\t%s\n", name+load, m.P50, m.P99, m.Max,
				m.Overdue, m.Cores, m.PeakMB, m.GrowthMB, targets)
		}
	}
	return errors.Join(err, table.Flush())
}

func medianStream(rounds []streamResult) streamResult {
	return streamResult{
		P50:      stats.MedianOf(rounds, func(r streamResult) float64 { return r.P50 }),
		P99:      stats.MedianOf(rounds, func(r streamResult) float64 { return r.P99 }),
		Max:      stats.MedianOf(rounds, func(r streamResult) float64 { return r.Max }),
		Cores:    stats.MedianOf(rounds, func(r streamResult) float64 { return r.Cores }),
		PeakMB:   stats.MedianOf(rounds, func(r streamResult) float64 { return r.PeakMB }),
		GrowthMB: stats.MedianOf(rounds, func(r streamResult) float64 { return r.GrowthMB }),
		Overdue:  stats.MedianOf(rounds, func(r streamResult) float64 { return r.Overdue }),
	}
}

func (r *run) startStreamServer(ctx context.Context, name string, s *streamServer) (err error) {
	s.path, s.query = "/v1/topics/%s/records", "?from=start"
	switch name {
	case "troupe-limited":
		s.Env = []string{"GOMEMLIMIT=150MiB"}
		fallthrough
	case "troupe":
		return s.start(ctx, 1, 1, "live", "backlog")
	case "troupe-3":
		return s.start(ctx, brokers, 1, "live", "backlog")
	}
	s.path, s.query = "/%s", "?offset=-1&live=sse"
	if s.rest, err = launch.FreeAddresses(1, 0); err != nil {
		return err
	}
	_, port, _ := net.SplitHostPort(s.rest[0])
	arguments := []string{port, s.Data(0)}
	if name == memoryPeer {
		arguments = arguments[:1]
	}
	cmd, err := r.node(ctx, peerSource, arguments...)
	if err := errors.Join(err, os.RemoveAll(s.Data(0)), os.MkdirAll(s.Data(0), 0o755)); err != nil {
		return err
	}
	server, err := rig.StartServer(ctx, s.Directory, s.rest[0], cmd)
	if err != nil {
		return err
	}
	s.Brokers = []*rig.Server{server}
	return errors.Join(send(ctx, http.MethodPut, s.url(0, "live"), ""), send(ctx, http.MethodPut, s.url(0, "backlog"), ""))
}

// streamFrom measures a new server without and then with stalled readers.
func (r *run) streamFrom(ctx context.Context, name string) (err error) {
	s := &streamServer{cluster: r.newCluster("streams-" + name)}
	defer func() { err = errors.Join(err, s.Close()) }()
	if err := r.startStreamServer(ctx, name, s); err != nil {
		return err
	}
	s.ResetPeakRSS()
	idleMB, a := float64(s.PeakRSS())/1e6, &audience{size: r.streams, url: s.url(0, "live")}
	var readers sync.WaitGroup
	defer readers.Wait()
	ctx, cancel := context.WithCancelCause(ctx) // which closes the streams
	defer cancel(nil)
	err = task.Range(ctx, r.streams, 16, func(_ context.Context, i int) error {
		body, err := openStream(ctx, s.url(i, "live")+s.query)
		if err == nil {
			readers.Go(func() { cancel(a.read(body)) })
		}
		return err
	})
	if err != nil {
		return err
	}
	for _, load := range []string{"", besideStalled} {
		if load == besideStalled {
			err = r.stall(ctx, s)
		}
		if err == nil {
			err = r.measureStreams(ctx, s, a, name+load, idleMB)
		}
		if errors.Is(err, errOverdue) && strings.HasPrefix(name, peerName) {
			break
		} else if err != nil {
			return errors.Join(err, context.Cause(ctx))
		}
	}
	return nil
}

// stall writes the backlog, and opens streams of it that are not read until ctx ends.
func (r *run) stall(ctx context.Context, s *streamServer) error {
	value := strings.Repeat("x", backlogValueBytes)
	err := task.Range(ctx, backlogRecords, 8, func(ctx context.Context, _ int) error {
		return send(ctx, http.MethodPost, s.url(0, "backlog"), value)
	})
	for i := 0; i < r.stalled && err == nil; i++ {
		_, err = openStream(ctx, s.url(i, "backlog")+s.query)
	}
	return err
}

var errOverdue = fmt.Errorf("events had not arrived %v after the last was due", grace)

// measureStreams notes the result of a series after a warm-up, or of the warm-up if that has overdue events.
func (r *run) measureStreams(ctx context.Context, s *streamServer, a *audience, name string, idleMB float64) error {
	var result streamResult
	for _, records := range []int{warmRecords, int(r.duration / recordInterval)} {
		began := time.Now()
		cpu, peak, err := r.measure(ctx, &s.Cluster, "streams-"+strings.Replace(name, besideStalled, "-stalled", 1),
			time.Duration(records)*recordInterval, func() (err error) {
				result, err = a.play(ctx, records)
				return err
			})
		if err != nil {
			return err
		}
		result.Cores, result.PeakMB, result.GrowthMB = cpu/time.Since(began).Seconds(), peak, peak-idleMB
		if result.Overdue > 0 {
			break
		}
	}
	if r.Streams[name] = append(r.Streams[name], result); result.Overdue > 0 {
		return errOverdue
	}
	return nil
}

// openStream returns the body of a stream, which ends with ctx.
func openStream(ctx context.Context, url string) (io.Reader, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	req.Header.Set("Accept", "text/event-stream")
	resp, err := httpClient.Do(req)
	if err != nil {
		return nil, err
	}
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("GET %s: %s", url, resp.Status)
	}
	return resp.Body, nil
}

// audience is the streams of one topic. Each value begins with its number between two #.
type audience struct {
	size int
	url  string // for writes

	mu       sync.Mutex
	arrivals [][]time.Time // by record
}

// play writes a series of records, and returns the latencies once every stream has them all. They count
// from when a record was due, so a slow write cannot hide a delay.
func (a *audience) play(parent context.Context, records int) (result streamResult, err error) {
	a.mu.Lock()
	first := len(a.arrivals)
	a.arrivals = append(a.arrivals, make([][]time.Time, records)...)
	a.mu.Unlock()
	began := time.Now()
	due := func(i int) time.Time { return began.Add(time.Duration(i) * recordInterval) }
	ctx, cancel := context.WithDeadline(parent, due(records).Add(grace))
	defer cancel()
	for i := 0; i < records && task.Sleep(ctx, time.Until(due(i))) == nil; i++ {
		value := fmt.Sprintf("#%d#", first+i)
		err := send(ctx, http.MethodPost, a.url, value+strings.Repeat("x", valueBytes-len(value)))
		if err != nil && ctx.Err() == nil {
			return result, err
		}
	}
	for !a.complete() && task.Sleep(ctx, recordInterval) == nil {
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	var millis []float64
	for i, times := range a.arrivals[first:] {
		overdue := slices.Repeat([]time.Time{time.Now()}, a.size-len(times))
		result.Overdue += float64(len(overdue))
		for _, at := range append(overdue, times...) {
			millis = append(millis, at.Sub(due(i)).Seconds()*1000)
		}
	}
	slices.Sort(millis)
	result.P50, result.P99, result.Max = millis[len(millis)/2], millis[len(millis)*99/100], millis[len(millis)-1]
	return result, parent.Err()
}

// complete reports whether every stream has the last record.
func (a *audience) complete() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return len(a.arrivals[len(a.arrivals)-1]) == a.size
}

// read notes when each record of a stream arrives, until the stream ends or is out of order.
func (a *audience) read(body io.Reader) error {
	lines, received, noted := bufio.NewScanner(body), 0, 0
	for lines.Scan() {
		if _, rest, ok := bytes.Cut(lines.Bytes(), []byte("#")); ok {
			if !bytes.HasPrefix(rest, []byte(strconv.Itoa(received)+"#")) {
				return fmt.Errorf("expected record %d in a stream, but got %.200s", received, lines.Bytes())
			}
			received++
		} else if len(lines.Bytes()) == 0 && noted < received { // the end of an event
			now := time.Now()
			a.mu.Lock()
			for ; noted < received; noted++ {
				a.arrivals[noted] = append(a.arrivals[noted], now)
			}
			a.mu.Unlock()
		}
	}
	return errors.Join(fmt.Errorf("a stream ended after %d records", received), lines.Err())
}
