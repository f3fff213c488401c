package experiment

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"troupe/gateway/tools/display"
)

// Many holds the options of `troupe bench many start`.
type Many struct {
	In         string        // the directory for temporary directories
	Partitions int32         // of the topic
	Duration   time.Duration // of the measurement of idle CPU
	Rest       time.Duration // idle time before resource usage is measured
	Patience   time.Duration // timeout for creating or opening partitions
	// Tell receives progress messages.
	Tell func(format string, values ...any)
}

// StartFigures hold the time until many partitions accept writes, and their idle cost. Times count
// from the create request or from the start of the process.
type StartFigures struct {
	Partitions int32      `json:"partitions"`
	Created    ReadyTimes `json:"created"`
	First      float64    `json:"first_asked_for_seconds"` // after kill -9, until the first write succeeds
	Restarted  ReadyTimes `json:"restarted"`               // after kill -9
	Resident   int64      `json:"resident_bytes"`
	Core       float64    `json:"core_share"`
	Files      int        `json:"open_files"`
	Rest       float64    `json:"rest_seconds"` // idle time before the three fields above
}

// ReadyTimes holds the seconds until all partitions had a leader, and until all accepted a record.
type ReadyTimes struct {
	Led     float64 `json:"led_seconds"`
	Written float64 `json:"written_seconds"`
}

// Write prints the figures as text.
func (f *StartFigures) Write(w io.Writer) {
	fmt.Fprintf(w, "  %s created: all had a leader after %.1f s, and all had accepted a record after %.1f s\n",
		display.Plural(int64(f.Partitions), "partition"), f.Created.Led,
		f.Created.Written)
	fmt.Fprintf(w,
		"  restart after kill -9: first record accepted after %.2f s, all partitions had a leader after %.1f s, "+
			"all had accepted a record after %.1f s\n",
		f.First, f.Restarted.Led, f.Restarted.Written)
	fmt.Fprintf(w, "  idle for %.0f s: %s of memory, %.1f %% of a CPU core, %s\n",
		f.Rest, display.BytesText(f.Resident), 100*f.Core, display.Plural(int64(f.Files), "open file"))
}

// MeasureStart creates the partitions on a new broker, restarts it after a kill, and leaves it idle.
func (m *Many) MeasureStart(ctx context.Context) (_ *StartFigures, err error) {
	f := &StartFigures{Partitions: m.Partitions, Rest: m.Rest.Seconds()}
	b, err := StartBroker(ctx, m.In, f.Partitions)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, b.Remove()) }()
	if f.Created, err = m.readyTimes(ctx, b, b.createTopic); err != nil {
		return nil, err
	}
	b.Process.Kill()
	f.Restarted, err = m.readyTimes(ctx, b, func(ctx context.Context) error {
		first, err := b.startAndWrite(ctx, Topic, f.Partitions/2)
		f.First = first.Seconds()
		return err
	})
	if err != nil {
		return nil, err
	}
	b.Written = 2 * int64(f.Partitions)
	if err := b.awaitRecords(ctx); err != nil {
		return nil, err
	}
	taken, core, err := b.AtRest(ctx, m.Rest, m.Duration)
	f.Resident, f.Files, f.Core = taken.Bytes, taken.Files, core
	return f, err
}

// readyTimes calls begin to create or open the partitions, and measures their ReadyTimes.
func (m *Many) readyTimes(ctx context.Context, b *Broker, begin func(context.Context) error) (times ReadyTimes, err error) {
	ctx, cancel := context.WithTimeout(ctx, m.Patience)
	defer cancel()
	began := time.Now()
	if err := begin(ctx); err != nil {
		return times, err
	}
	if err := b.awaitLeaders(ctx, int64(b.Partitions)); err != nil {
		return times, err
	}
	times.Led = time.Since(began).Seconds()
	m.Tell("%s had a leader after %.1f s", display.Plural(int64(b.Partitions), "partition"), times.Led)
	err = b.writeEach(ctx)
	times.Written = time.Since(began).Seconds()
	return times, err
}
