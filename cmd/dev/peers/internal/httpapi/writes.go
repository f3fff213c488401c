package httpapi

import (
	"bufio"
	"bytes"
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"text/tabwriter"
	"time"

	"troupe/cmd/dev/peers/internal/rig"
	"troupe/cmd/internal/stats"
	"troupe/cmd/troupe/bench"
	"troupe/gateway/tools/task"
)

const (
	brokers, partitions = 3, 3
	writeConnections    = 64
	warmUp              = 2 * time.Second
	v1Path, v2Path      = "/v1/topics/load/records", "/topics/load"
)

// writeResult is one measurement. CPU time is in microseconds per record.
type writeResult struct {
	PerSecond float64 `json:"per_second"`
	Ratio     float64 `json:"ratio"` // to the native rate of the same round
	BrokerCPU float64 `json:"broker_cpu_us"`
	ClientCPU float64 `json:"client_cpu_us"`
	PeakMB    float64 `json:"peak_mb"`
}

// load sends requests to one broker for d, and returns their number and rate.
type load func(ctx context.Context, c *cluster, broker, connections int, d time.Duration) (requests, perSecond float64, err error)

// writer is a line of the table.
type writer struct {
	name      string
	cluster   *cluster
	load      load
	hasTarget bool
}

func (r *run) writesRow(ctx context.Context) (err error) {
	if err := require("hey"); err != nil {
		return err
	}
	open, secured := r.newCluster("writes-open"), r.newCluster("writes-logins")
	defer func() { err = errors.Join(err, open.Close(), secured.Close()) }()
	for _, c := range []*cluster{open, secured} {
		if err := c.start(ctx, brokers, partitions, "load"); err != nil {
			return err
		}
	}
	login, err := secured.createUser(ctx)
	if err != nil {
		return err
	}
	v1 := []string{"-m", "POST", "-T", "text/plain", "-d", strings.Repeat("x", valueBytes)}
	v2 := []string{"-m", "POST", "-T", "application/vnd.kafka.json.v2+json",
		"-d", `{"records":[{"value":"` + strings.Repeat("x", valueBytes-len(`""`)) + `"}]}`}
	writers := []writer{
		{"native", open, replayNative, false},
		{"v1", open, hey(v1Path, v1...), true},
		{"v2", open, hey(v2Path, v2...), true},
		{"v1-basic", secured, hey(v1Path, append([]string{"-H", login}, v1...)...), true},
		{"v2-basic", secured, hey(v2Path, append([]string{"-H", login}, v2...)...), true},
		{"v1-replayed", open, replayV1, false},
		{"no-write", open, hey("/"), false},
	}
	for _, w := range writers {
		if _, _, err := w.write(ctx, warmUp); err != nil {
			return fmt.Errorf("%s: %w", w.name, err)
		}
	}
	r.Writes = map[string][]writeResult{}
	for round, order := range rig.Rounds(r.rounds, writers) {
		for _, w := range order {
			if err := r.measureWrites(ctx, w); err != nil {
				return fmt.Errorf("%s: %w", w.name, err)
			}
		}
		for _, results := range r.Writes {
			results[round-1].Ratio = results[round-1].PerSecond / r.Writes["native"][round-1].PerSecond
		}
	}
	return r.printWrites(writers)
}

func (r *run) measureWrites(ctx context.Context, w writer) error {
	var records, perSecond float64
	before := clientCPU()
	cpu, peak, err := r.measure(ctx, &w.cluster.Cluster, "writes-"+w.name, r.duration, func() (err error) {
		records, perSecond, err = w.write(ctx, r.duration)
		return err
	})
	if err == nil {
		r.Writes[w.name] = append(r.Writes[w.name], writeResult{
			PerSecond: perSecond, BrokerCPU: cpu / records * 1e6, ClientCPU: (clientCPU() - before) / records * 1e6, PeakMB: peak,
		})
	}
	return err
}

func (r *run) printWrites(writers []writer) error {
	table := tabwriter.NewWriter(r.out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "ROUTE\tREQUESTS/S\tOF NATIVE\tBROKER CPU US\tCLIENT CPU US\tPEAK MB\tTARGET")
	for _, w := range writers {
		rounds, target := r.Writes[w.name], ""
		ratio := stats.MedianOf(rounds, func(r writeResult) float64 { return r.Ratio })
		if w.hasTarget {
			target = verdict(">= 0.5", ratio >= 0.5)
		}
		fmt.Fprintf(table, "%s\t%.0f\t%.2f\t%.0f\t%.0f\t%.0f\t%s\n", w.name,
			stats.MedianOf(rounds, func(r writeResult) float64 { return r.PerSecond }), ratio,
			stats.MedianOf(rounds, func(r writeResult) float64 { return r.BrokerCPU }),
			stats.MedianOf(rounds, func(r writeResult) float64 { return r.ClientCPU }),
			stats.MedianOf(rounds, func(r writeResult) float64 { return r.PeakMB }), target)
	}
	return table.Flush()
}

// createUser makes logins mandatory, and returns the header of a user with the permission to write.
func (c *cluster) createUser(ctx context.Context) (string, error) {
	password, file := rand.Text(), filepath.Join(c.Directory, "password")
	if err := os.WriteFile(file, []byte(password), 0o600); err != nil {
		return "", err
	}
	if err := c.admin(ctx, "acl", "allow", "ann", "write", "topic:load"); err != nil {
		return "", err
	}
	if err := c.admin(ctx, "user", "create", "ann", "--new-password-file", file); err != nil {
		return "", err
	}
	header := "Authorization: Basic " + base64.StdEncoding.EncodeToString([]byte("ann:"+password))
	return header, rig.AwaitFor(ctx, stallTimeout, "wait until logins are required", func() error {
		for _, address := range c.rest {
			if resp, _, err := exchange(ctx, http.MethodGet, "http://"+address+"/topics", ""); err != nil {
				return err
			} else if resp.StatusCode != http.StatusUnauthorized {
				return fmt.Errorf("a request without a login got %s", resp.Status)
			}
		}
		return nil
	})
}

// write divides the connections among the brokers. Each broker gets records for all partitions, as it would
// behind a load balancer.
func (w writer) write(ctx context.Context, d time.Duration) (records, perSecond float64, err error) {
	var mu sync.Mutex
	err = task.Range(ctx, brokers, brokers, func(ctx context.Context, i int) error {
		n, rate, err := w.load(ctx, w.cluster, i, (writeConnections+i)/brokers, d)
		mu.Lock()
		defer mu.Unlock()
		records, perSecond = records+n, perSecond+rate
		return err
	})
	return records, perSecond, err
}

func replayNative(ctx context.Context, to *cluster, broker, connections int, d time.Duration) (float64, float64, error) {
	batch, err := bench.BatchOf(bench.NewPayload(valueBytes, true, 0), 1)
	if err != nil {
		return 0, 0, err
	}
	c, err := bench.Connect(ctx, bench.Protocols()[0], to.Layout[broker].Native, connections)
	if err != nil {
		return 0, 0, err
	}
	defer c.Close()
	// A connection steps through the list by the number of connections. This order gives it every partition
	// in turn. Otherwise those with a local leader would send more than their share.
	each := c.Writes("load", partitions, batch)
	requests := make([]bench.Request, connections*partitions)
	for i := range requests {
		requests[i] = each[(i/connections+i%connections)%partitions]
	}
	answered, err := c.Run(ctx, requests, d)
	return float64(answered.Requests), answered.PerSecond, err
}

// replayV1 writes over HTTP with the client of replayNative.
func replayV1(ctx context.Context, to *cluster, broker, connections int, d time.Duration) (float64, float64, error) {
	c, err := bench.Connect(ctx, bench.Protocol{Name: "http", Read: readSuccess}, to.rest[broker], connections)
	if err != nil {
		return 0, 0, err
	}
	defer c.Close()
	frame := fmt.Appendf(nil, "POST %s HTTP/1.1\r\nHost: %s\r\nContent-Type: text/plain\r\nContent-Length: %d\r\n\r\n%s",
		v1Path, to.rest[broker], valueBytes, strings.Repeat("x", valueBytes))
	answered, err := c.Run(ctx, []bench.Request{{Frame: frame, Check: func([]byte) error { return nil }}}, d)
	return float64(answered.Requests), answered.PerSecond, err
}

// readSuccess reads a response that must have the status 200, and whose body is one line of JSON.
func readSuccess(from *bufio.Reader) ([]byte, error) {
	line, err := from.ReadSlice('\n')
	if err == nil && !bytes.HasPrefix(line, []byte("HTTP/1.1 200 ")) {
		return nil, fmt.Errorf("unexpected response %q", line)
	}
	for err == nil && line[0] != '{' {
		line, err = from.ReadSlice('\n')
	}
	return line, err
}

// heySummary matches the output of a run in which every request got a 200.
var heySummary = regexp.MustCompile(`(?s)Total:\s+([\d.]+) secs.*Status code distribution:\s+\[200\]\s+(\d+) responses\s*$`)

func hey(path string, flags ...string) load {
	return func(ctx context.Context, to *cluster, broker, connections int, d time.Duration) (float64, float64, error) {
		log := filepath.Join(to.Directory, fmt.Sprintf("hey-%d.log", broker))
		line := append([]string{"-c", strconv.Itoa(connections), "-z", d.String()}, flags...)
		text, _, err := rig.Run(ctx, log, "hey", append(line, "http://"+to.rest[broker]+path)...)
		if err != nil {
			return 0, 0, err
		}
		match := heySummary.FindStringSubmatch(text)
		if match == nil {
			return 0, 0, fmt.Errorf("not every request got a 200; see %s", log)
		}
		seconds, _ := strconv.ParseFloat(match[1], 64) // the pattern has checked both
		requests, _ := strconv.ParseFloat(match[2], 64)
		return requests, requests / seconds, nil
	}
}

// clientCPU returns the CPU seconds of this process, and of its children that have exited.
func clientCPU() float64 {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_CHILDREN, &usage) // cannot fail with these arguments
	return rig.OwnCPU() + time.Duration(usage.Utime.Nano()+usage.Stime.Nano()).Seconds()
}
