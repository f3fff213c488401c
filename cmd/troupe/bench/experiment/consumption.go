package experiment

import (
	"bufio"
	"context"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"troupe/cmd/troupe/bench"
	"troupe/gateway/tools/task"
)

// AtRest leaves the broker idle for rest, and then observes it for over. It returns the final
// resource usage, and the CPU use as a share of one core.
func (b *Broker) AtRest(ctx context.Context, rest, over time.Duration) (after bench.Process, core float64, err error) {
	if err := task.Sleep(ctx, rest); err != nil {
		return after, 0, err
	}
	before, err := b.consumption(ctx)
	if err != nil {
		return after, 0, err
	}
	began := time.Now()
	if err := task.Sleep(ctx, over); err != nil {
		return after, 0, err
	}
	after, err = b.consumption(ctx)
	return after, (after.Seconds - before.Seconds) / time.Since(began).Seconds(), err
}

// consumption returns the broker's resource usage. It prefers the operating system's figures,
// because scraping metrics costs CPU time in proportion to the number of partitions.
func (b *Broker) consumption(ctx context.Context) (p bench.Process, err error) {
	if p, ok := bench.LookAt(b.PID()); ok {
		return p, nil
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+b.HTTP+"/metrics", nil)
	if err != nil {
		return p, err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return p, err
	}
	defer response.Body.Close()
	found := 0
	for lines := bufio.NewScanner(response.Body); lines.Scan(); {
		name, text, _ := strings.Cut(lines.Text(), " ")
		value, err := strconv.ParseFloat(text, 64)
		switch {
		case err != nil:
		case name == "process_resident_memory_bytes":
			p.Bytes, found = int64(value), found+1
		case name == "process_cpu_seconds_total":
			p.Seconds, found = value, found+1
		case name == "process_open_fds":
			p.Files = int(value)
		}
	}
	if found < 2 {
		return p, fmt.Errorf("the broker does not report memory and CPU metrics on this platform")
	}
	return p, nil
}
