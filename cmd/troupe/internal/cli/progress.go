package cli

import (
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/dustin/go-humanize"

	"troupe/cmd/troupe/terminal"
	"troupe/gateway/tools/display"
)

// Progress counts records and displays the totals: on a terminal by rewriting one line, and
// elsewhere by printing a line periodically.
type Progress struct {
	out   io.Writer
	Began time.Time
	live  bool
	// With a title, lines also show the percentage of total, the expected number of records.
	Title string
	Total int64

	mu      sync.Mutex
	records int64
	bytes   int64
	shown   time.Time
}

// The time between two updates of the line on a terminal, and between two lines elsewhere.
const (
	progressInterval = 200 * time.Millisecond
	PlainInterval    = 10 * time.Second
)

// NewProgress starts to count.
func NewProgress(out io.Writer) *Progress {
	now := time.Now()
	return &Progress{out: out, Began: now, shown: now, live: terminal.IsTerminal(out)}
}

// Add counts records and their bytes.
func (p *Progress) Add(records, bytes int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.records += records
	p.bytes += bytes
	now := time.Now()
	switch since := now.Sub(p.shown); {
	case p.live && since >= progressInterval:
		p.shown = now
		fmt.Fprintf(p.out, "\r\x1b[K%s", p.sentence(now.Sub(p.Began)))
	case !p.live && since >= PlainInterval:
		p.shown = now
		fmt.Fprintln(p.out, p.sentence(now.Sub(p.Began)))
	}
}

// Counted returns the sums so far.
func (p *Progress) Counted() (records, bytes int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.records, p.bytes
}

// Finish erases the progress line and returns the final totals as text.
func (p *Progress) Finish() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.live {
		fmt.Fprint(p.out, "\r\x1b[K")
	}
	return p.sentence(time.Since(p.Began))
}

func (p *Progress) sentence(d time.Duration) string {
	if p.Title == "" {
		return RateText(p.records, p.bytes, d)
	}
	return fmt.Sprintf("%s: %d%%, %s", p.Title, min(100*p.records/max(p.Total, 1), 100), RateText(p.records, p.bytes, d))
}

// RateText formats totals with their duration and throughput.
func RateText(records, bytes int64, d time.Duration) string {
	seconds := max(d.Seconds(), 1e-9)
	return fmt.Sprintf("%s, %s in %s: %s/s, %s/s", display.Plural(records, "record"), display.BytesText(bytes), DurationText(d),
		humanize.Comma(int64(float64(records)/seconds)), display.BytesText(int64(float64(bytes)/seconds)))
}

// DurationText formats a duration with at most three significant digits.
func DurationText(d time.Duration) string {
	switch {
	case d < time.Second:
		return fmt.Sprintf("%.3g ms", float64(d)/1e6)
	case d < 100*time.Second:
		return fmt.Sprintf("%.3g s", d.Seconds())
	}
	return d.Round(time.Second).String()
}
