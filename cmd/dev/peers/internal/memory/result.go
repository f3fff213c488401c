package memory

import (
	"fmt"
	"io"
	"strings"
	"time"
)

var phaseNames = [...]string{"first run", "after the restart"}

// phase is the outcome of one broker process.
type phase struct {
	name    string
	peak    int64 // anonymous memory, in bytes
	tallies []*tally
	err     error // of the broker, or of writing the loads' data
}

// result is the outcome of a case.
type result struct {
	mix             string
	limitMiB, procs int
	phases          []phase
	elapsed         time.Duration
	err             error
}

// problems lists why the case fails.
func (r result) problems() (all []string) {
	if r.err != nil {
		all = append(all, r.err.Error())
	}
	for _, ph := range r.phases {
		switch {
		case ph.peak >= int64(r.limitMiB)<<20:
			all = append(all, fmt.Sprintf("%s: the peak of %d MiB reaches the limit", ph.name, ph.peak>>20))
		case ph.peak == 0:
			all = append(all, ph.name+": the memory was not measured")
		}
		if ph.err != nil {
			all = append(all, fmt.Sprintf("%s: %v", ph.name, ph.err))
			continue
		}
		for _, t := range ph.tallies {
			if err := t.problem(); err != nil {
				all = append(all, fmt.Sprintf("%s: %v", ph.name, err))
			}
		}
	}
	return all
}

const rowFormat = "%-22s %5v %5v %8v %9v %9v %8v %7v  %s\n"

func printHeader(out io.Writer) {
	fmt.Fprintf(out, rowFormat, "load", "limit", "procs", "peak MiB", "restarted", "succeeded", "retried", "seconds", "result")
}

// print writes the case's row, and below it a line for each problem.
func (r result) print(out io.Writer) {
	peaks := [len(phaseNames)]any{"-", "-"}
	done, retried := 0, 0
	for i, ph := range r.phases {
		peaks[i] = ph.peak >> 20
		for _, t := range ph.tallies {
			done, retried = done+t.done, retried+t.retried
		}
	}
	verdict, problems := "passed", r.problems()
	if len(problems) > 0 {
		verdict = "FAILED"
	}
	fmt.Fprintf(out, rowFormat, r.mix, r.limitMiB, r.procs, peaks[0], peaks[1], done, retried, int(r.elapsed.Seconds()), verdict)
	for _, ph := range r.phases {
		var starved []string
		for _, t := range ph.tallies {
			if t.starved {
				starved = append(starved, t.load)
			}
		}
		if len(starved) > 0 {
			fmt.Fprintf(out, "    %s: no success while all loads ran: %s\n", ph.name, strings.Join(starved, ", "))
		}
	}
	for _, text := range problems {
		fmt.Fprintf(out, "    %s\n", strings.ReplaceAll(text, "\n", "; "))
	}
}
