package backup

import (
	"fmt"
	"io"
	"sync"
	"time"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/terminal"
)

// backupProgress implements backup.Observer. It shows the progress of one step at a time.
type backupProgress struct {
	out io.Writer

	mu   sync.Mutex
	step *cli.Progress // nil before the first step
}

// transferred is the work of a step.
type transferred struct {
	Records int64   `json:"records"`
	Bytes   int64   `json:"bytes"`
	Seconds float64 `json:"seconds"`
}

func (t transferred) String() string {
	return cli.RateText(t.Records, t.Bytes, time.Duration(t.Seconds*float64(time.Second)))
}

func (p *backupProgress) Begin(step string, records int64) {
	p.finish()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.step = cli.NewProgress(p.out)
	p.step.Title, p.step.Total = step, records
}

func (p *backupProgress) Add(records, bytes int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.step.Add(records, bytes)
}

func (p *backupProgress) Warn(message string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if terminal.IsTerminal(p.out) {
		fmt.Fprint(p.out, "\r\x1b[K")
	}
	fmt.Fprintln(p.out, "warning:", message)
}

// finish removes the progress line and returns the work of the last step.
func (p *backupProgress) finish() (t transferred) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.step != nil {
		p.step.Finish()
		t.Records, t.Bytes = p.step.Counted()
		t.Seconds = time.Since(p.step.Began).Seconds()
	}
	return t
}
