package main

import (
	"fmt"
	"io"
	"sync"
	"time"

	"troupe/cmd/troupe/terminal"

	"github.com/dustin/go-humanize"
)

// progress counts records and displays the totals: on a terminal by rewriting one line, and
// elsewhere by printing a line periodically.
type progress struct {
	out   io.Writer
	began time.Time
	live  bool
	// With a title, lines also show the percentage of total, the expected number of records.
	title string
	total int64

	mu      sync.Mutex
	records int64
	bytes   int64
	shown   time.Time
}

// The time between two updates of the line on a terminal, and between two lines elsewhere.
const (
	progressInterval = 200 * time.Millisecond
	plainInterval    = 10 * time.Second
)

func newProgress(out io.Writer) *progress {
	now := time.Now()
	return &progress{out: out, began: now, shown: now, live: terminal.IsTerminal(out)}
}

// add counts records and their bytes.
func (p *progress) add(records, bytes int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.records += records
	p.bytes += bytes
	now := time.Now()
	switch since := now.Sub(p.shown); {
	case p.live && since >= progressInterval:
		p.shown = now
		fmt.Fprintf(p.out, "\r\x1b[K%s", p.sentence(now.Sub(p.began)))
	case !p.live && since >= plainInterval:
		p.shown = now
		fmt.Fprintln(p.out, p.sentence(now.Sub(p.began)))
	}
}

// counted returns the sums so far.
func (p *progress) counted() (records, bytes int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.records, p.bytes
}

// finish erases the progress line and returns the final totals as text.
func (p *progress) finish() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.live {
		fmt.Fprint(p.out, "\r\x1b[K")
	}
	return p.sentence(time.Since(p.began))
}

func (p *progress) sentence(d time.Duration) string {
	if p.title == "" {
		return rateText(p.records, p.bytes, d)
	}
	return fmt.Sprintf("%s: %d%%, %s", p.title, min(100*p.records/max(p.total, 1), 100), rateText(p.records, p.bytes, d))
}

// rateText formats totals with their duration and throughput.
func rateText(records, bytes int64, d time.Duration) string {
	seconds := max(d.Seconds(), 1e-9)
	return fmt.Sprintf("%s, %s in %s: %s/s, %s/s", terminal.Plural(records, "record"), terminal.BytesText(bytes), durationText(d),
		humanize.Comma(int64(float64(records)/seconds)), terminal.BytesText(int64(float64(bytes)/seconds)))
}

// durationText formats a duration with at most three significant digits.
func durationText(d time.Duration) string {
	switch {
	case d < time.Second:
		return fmt.Sprintf("%.3g ms", float64(d)/1e6)
	case d < 100*time.Second:
		return fmt.Sprintf("%.3g s", d.Seconds())
	}
	return d.Round(time.Second).String()
}
