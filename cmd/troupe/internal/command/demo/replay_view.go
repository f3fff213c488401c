package demo

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/dustin/go-humanize"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/display"
)

// replayView displays a running replay: as a table that is redrawn on a terminal, and as periodic
// lines elsewhere.
type replayView struct {
	replay *replay
	out    io.Writer
	live   bool

	mu    sync.Mutex
	shown int // lines of the table currently on the terminal

	// Only the goroutine in run uses these.
	topic                    *protocol.DescribeTopicResponse // the latest description
	at                       time.Time
	acknowledged, consumed   int     // at that time
	produceRate, consumeRate float64 // records per second in the last interval
}

// The cluster is polled every viewInterval. Without a terminal, a line is printed every plainEvery
// polls.
const (
	viewInterval = 500 * time.Millisecond
	plainEvery   = 4
)

func newReplayView(r *replay, out io.Writer) *replayView {
	return &replayView{replay: r, out: out, live: terminal.IsTerminal(out)}
}

// println prints a permanent line above the table.
func (v *replayView) println(line string) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.erase()
	fmt.Fprintln(v.out, line)
}

func (v *replayView) erase() {
	if v.shown > 0 {
		fmt.Fprintf(v.out, "\x1b[%dA\x1b[J", v.shown)
		v.shown = 0
	}
}

// run polls and displays the cluster until the context ends, and then erases the table.
func (v *replayView) run(ctx context.Context) {
	defer func() {
		v.mu.Lock()
		defer v.mu.Unlock()
		v.erase()
	}()
	broker, err := client.New(client.WithBroker(v.replay.demo.cluster.Gateways()...), client.WithRequestTimeout(time.Second))
	if err != nil {
		return // the other steps report it
	}
	defer broker.Close()
	v.at = v.replay.began
	ticker := time.NewTicker(viewInterval)
	defer ticker.Stop()
	for tick := 1; ; tick++ {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
		if topic, err := broker.DescribeTopic(ctx, demoTopic); err == nil {
			v.topic = topic
		}
		if ctx.Err() != nil {
			return
		}
		v.measure()
		switch {
		case v.live:
			v.table()
		case tick%plainEvery == 0:
			v.println("   " + v.sentence() + "; " + v.leaders())
		}
	}
}

// measure updates the progress and the rates.
func (v *replayView) measure() {
	r, now := v.replay, time.Now()
	r.mu.Lock()
	defer r.mu.Unlock()
	seconds := now.Sub(v.at).Seconds()
	v.produceRate, v.consumeRate = float64(r.acknowledged-v.acknowledged)/seconds, float64(r.read-v.consumed)/seconds
	v.at, v.acknowledged, v.consumed = now, r.acknowledged, r.read
}

// sentence returns the pass and the rates. The pass is that of the newest acknowledged line.
func (v *replayView) sentence() string {
	r := v.replay
	pass := min(v.acknowledged/len(r.demo.lines)+1, r.demo.passes)
	return fmt.Sprintf("pass %2d of %d   produced %7s/s   consumed %7s/s", pass, r.demo.passes,
		humanize.Comma(int64(v.produceRate)), humanize.Comma(int64(v.consumeRate)))
}

// leaders returns how many partitions each broker leads.
func (v *replayView) leaders() string {
	var words []string
	for _, b := range v.brokers() {
		words = append(words, b.name+" leads "+b.led)
	}
	return strings.Join(words, ", ")
}

// brokerView is a broker as the table shows it.
type brokerView struct{ name, gateway, led, state string }

func (v *replayView) brokers() []brokerView {
	led := map[string]int{}
	if v.topic != nil {
		for _, p := range v.topic.Partitions {
			led[p.Leader.String()]++
		}
	}
	v.replay.mu.Lock()
	dead := v.replay.dead
	v.replay.mu.Unlock()
	var all []brokerView
	for i, b := range v.replay.demo.cluster.Brokers {
		node := v.replay.demo.nodes[i] // not b.Node: a restart replaces the Process
		one := brokerView{v.replay.demo.short[node], b.Gateway, strconv.Itoa(led[node.String()]), "up"}
		if b == dead {
			one.state = "killed"
		}
		all = append(all, one)
	}
	return all
}

// table redraws the table on a terminal.
func (v *replayView) table() {
	var text bytes.Buffer
	fmt.Fprintf(&text, "\n%s   %s\n", v.sentence(), cli.DurationText(time.Since(v.replay.began)))
	var rows [][]string
	for _, b := range v.brokers() {
		rows = append(rows, []string{b.name, b.gateway, b.led, b.state})
	}
	// Writing to a buffer cannot fail.
	_ = display.WriteTable(&text, []string{"BROKER", "ADDRESS", "LEADERS", "STATE"}, rows)
	if v.topic != nil {
		rows = nil
		short := v.replay.demo.short
		for i := range v.topic.Partitions {
			p := &v.topic.Partitions[i]
			leader := short[p.Leader]
			if p.Leader == 0 {
				leader = "none"
			}
			records := "-" // no leader responded
			if p.HighWatermark >= 0 {
				records = humanize.Comma(int64(p.HighWatermark))
			}
			rows = append(rows, []string{strconv.Itoa(int(p.Partition)), leader, strconv.FormatUint(uint64(p.Term), 10), view.ReplicasText(p, short, nil), records})
		}
		_ = display.WriteTable(&text, []string{"PARTITION", "LEADER", "TERM", "REPLICAS", "RECORDS"}, rows)
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	v.erase()
	for line := range strings.Lines(text.String()) {
		fmt.Fprintf(v.out, "   %s", line)
		v.shown++
	}
}
