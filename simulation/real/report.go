package real

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"troupe/simulation/oracle"
)

// Report is the result of a run.
type Report struct {
	Seed        uint64
	replayFlags string // the troupe-sim flags that repeat it
	Length      time.Duration
	Early       bool // it was interrupted
	// Faults counts the injected faults by name. Skipped has the reason for everything that was not
	// possible.
	Faults  map[string]int
	Skipped map[string]string `json:",omitempty"`
	Flipped int               // the number of bytes flipped; that fault may find no file large enough
	// Sent, Acknowledged, Failed and Unknown count records. Read is the total of all readers.
	Sent, Acknowledged, Failed, Unknown, Read int
	Lists                                     int
	Damaged                                   int // the number of DAMAGED errors that clients received
	// Failovers has, for each fault of a leader, how long its partitions acknowledged no new write.
	Failovers map[string][]time.Duration
	// Stages are the steps of a growth or upgrade run, which has no faults.
	Stages       []*Stage          `json:",omitempty"`
	Verifiable   *Verifiable       `json:",omitempty"` // nil without VerifiableProducer
	Compaction   *Compaction       `json:",omitempty"` // nil without a compacted topic
	Transactions *Transactions     `json:",omitempty"` // nil without transactional clients
	Queues       *Queues           `json:",omitempty"` // nil without queues
	Tiering      *Tiering          `json:",omitempty"` // nil without a tiered topic
	Violation    *oracle.Violation `json:",omitempty"`
	Kept         string            `json:",omitempty"` // where the history and the brokers' logs are
	Devices      *DeviceReport     `json:",omitempty"` // nil without emulated devices
	Retention    []*Retention      `json:",omitempty"` // empty unless the run is long
	Resizes      *Resizes          `json:",omitempty"` // nil unless the run is long
	Idling       *Idling           `json:",omitempty"` // likewise
	Scheduling   *Scheduling       `json:",omitempty"` // likewise
	Counting     *Counting         `json:",omitempty"` // likewise
	Undeletions  *Undeletions      `json:",omitempty"` // likewise
}

// sum copies the chronicle's totals to the report.
func (r *run) sum(early bool) {
	c, s := r.chronicle, r.report
	c.mu.Lock()
	defer c.mu.Unlock()
	s.Early, s.Violation, s.Failovers, s.Damaged, s.Read, s.Lists = early && c.broken == nil, c.broken, c.failovers, c.damaged, c.records, len(c.history.Lists)
	for _, send := range c.history.Sends {
		s.Sent++
		switch send.Outcome {
		case oracle.OutcomeAcknowledged:
			s.Acknowledged++
		case oracle.OutcomeFailed:
			s.Failed++
		default:
			s.Unknown++
		}
	}
	for _, stage := range s.Stages {
		stage.measure(&c.history)
	}
}

// Replay returns the command that repeats the run, as far as that is possible.
func (r *Report) Replay() string {
	if r.Verifiable != nil {
		return fmt.Sprintf("bin/peers verify --minutes %.3g --seed %d", r.Length.Minutes(), r.Seed)
	}
	if r.replayFlags == "" {
		return "rerun the test or command that started this run"
	}
	return fmt.Sprintf("troupe-sim %s --seed %d --trace", r.replayFlags, r.Seed)
}

// Print writes the report as text.
func (r *Report) Print(out io.Writer) {
	line := func(name, format string, arguments ...any) {
		fmt.Fprintf(out, "%-10s %s\n", name, fmt.Sprintf(format, arguments...))
	}
	line("seed", "%d", r.Seed)
	if r.Devices != nil {
		r.Devices.print(line, r.Faults)
	} else if len(r.Stages) == 0 {
		var words []string
		for _, f := range faults {
			words = append(words, fmt.Sprintf("%d x %s", r.Faults[f.name], f.label()))
		}
		line("faults", "%s; %d bytes flipped", strings.Join(words, ", "), r.Flipped)
	}
	for _, s := range r.Stages {
		s.print(line)
	}
	for _, name := range slices.Sorted(maps.Keys(r.Skipped)) {
		line("skipped", "%s: %s", cmp.Or(faultLabels[name], name), r.Skipped[name])
	}
	line("clients",
		"%d records sent, %d acknowledged, %d failed, %d with unknown outcome; %d consumed; %d end offset "+
			"responses; %d corruption errors",
		r.Sent, r.Acknowledged, r.Failed, r.Unknown, r.Read, r.Lists, r.Damaged)
	if r.Compaction != nil {
		r.Compaction.print(line)
	}
	if r.Transactions != nil {
		r.Transactions.print(line)
	}
	if r.Queues != nil {
		r.Queues.print(line)
	}
	if r.Tiering != nil {
		r.Tiering.print(line)
	}
	r.printLong(line)
	if v := r.Verifiable; v != nil {
		line("verifiable",
			"VerifiableProducer sent %d of these: %d acknowledged, %d failed; longest wait for an acknowledgement "+
				"%v; %d metadata responses checked",
			v.Sent, v.Acknowledged, v.Failed, v.Silence.Round(time.Millisecond), v.Answers)
	}
	for _, f := range faults {
		if all := slices.Sorted(slices.Values(r.Failovers[f.name])); len(all) > 0 {
			line("failover", "%s of a leader (%d times): writes were unavailable for %v (median), %v (max)",
				f.label(), len(all),
				all[len(all)/2].Round(time.Millisecond), all[len(all)-1].Round(time.Millisecond))
		}
	}
	switch {
	case r.Violation != nil:
		line("verdict", "VIOLATED %v", r.Violation)
		line("kept", "history, broker logs and data are in %s", r.Kept)
		line("replay", "%s", r.Replay())
	case r.Early:
		line("verdict", "interrupted; all invariants held so far")
	default:
		line("verdict", "all invariants held")
	}
}

// printLong prints the parts that only a long run has.
func (r *Report) printLong(line func(name, format string, arguments ...any)) {
	for _, t := range r.Retention {
		t.print(line)
	}
	if r.Resizes != nil {
		r.Resizes.print(line)
	}
	if r.Idling != nil {
		r.Idling.print(line)
	}
	if r.Scheduling != nil {
		r.Scheduling.print(line)
	}
	if r.Counting != nil {
		r.Counting.print(line)
	}
	if r.Undeletions != nil {
		r.Undeletions.print(line)
	}
}

// historyName is the history file of a run that was kept.
const historyName = "history.jsonl"

// writeHistory writes a history as JSON, with one send, poll or list per line.
func writeHistory(path string, h *oracle.History) (err error) {
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	buffer := bufio.NewWriter(file)
	encoder := json.NewEncoder(buffer)
	for _, s := range h.Sends {
		err = errors.Join(err, encoder.Encode(map[string]any{"send": s}))
	}
	for _, p := range h.Polls {
		err = errors.Join(err, encoder.Encode(map[string]any{"poll": p}))
	}
	for _, l := range h.Lists {
		err = errors.Join(err, encoder.Encode(map[string]any{"list": l}))
	}
	return errors.Join(err, buffer.Flush())
}
