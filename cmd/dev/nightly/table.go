package main

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"

	"troupe/simulation/testenv"
)

type outcome string

const (
	passed      outcome = "passed"
	failed      outcome = "FAILED"
	skipped     outcome = "skipped"
	clientFault outcome = "client fault"
)

// row is the result of a check, or a note on the check above it.
type row struct {
	part, check  string
	outcome      outcome
	took, detail string
}

type table []row

// add appends a check's result, and the notes in its output.
func (t *table) add(result row, output string) {
	rows := table{result}
	for line := range strings.Lines(output) {
		line = strings.TrimSpace(line)
		var note row
		if text, ok := strings.CutPrefix(line, testenv.UnsupportedPrefix); ok {
			note = row{outcome: skipped, detail: text}
		} else if text, ok := strings.CutPrefix(line, "CLIENT FAULT: "); ok {
			note = row{outcome: clientFault, detail: text}
		} else if text, ok := strings.CutPrefix(line, "replay: "); ok && result.outcome == failed {
			note = row{detail: text}
		}
		if note.detail != "" && !slices.Contains(rows, note) {
			rows = append(rows, note)
		}
	}
	*t = append(*t, rows...)
}

func (t table) count(o outcome) (n int) {
	for _, r := range t {
		if r.outcome == o {
			n++
		}
	}
	return n
}

func (t table) print(out io.Writer) error {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "\nPART\tCHECK\tRESULT\tTIME\tREPEAT WITH, OR REASON")
	for _, r := range t {
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n", r.part, r.check, r.outcome, r.took, r.detail)
	}
	fmt.Fprintf(w, "\npassed %d, failed %d, skipped %d, known faults of clients %d\n",
		t.count(passed), t.count(failed), t.count(skipped), t.count(clientFault))
	return w.Flush()
}

// err returns an error if a check has failed.
func (t table) err() error {
	if n := t.count(failed); n > 0 {
		return fmt.Errorf("%d of %d checks failed", n, n+t.count(passed))
	}
	return nil
}
