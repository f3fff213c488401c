package display

import (
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
)

// WriteTable writes aligned rows under a header.
func WriteTable(out io.Writer, titles []string, rows [][]string) error {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, strings.Join(titles, "\t"))
	for _, row := range rows {
		fmt.Fprintln(w, strings.Join(row, "\t"))
	}
	return w.Flush()
}

// WriteList writes a table of at most limit rows, followed by the number of rows left out.
func WriteList(out io.Writer, titles []string, rows [][]string, limit int, thing string) error {
	if err := WriteTable(out, titles, rows[:min(len(rows), limit)]); err != nil {
		return err
	}
	return WriteRest(out, len(rows), limit, thing)
}

// WriteRest writes how many rows were left out, if total exceeds limit.
func WriteRest(out io.Writer, total, limit int, thing string) error {
	if total <= limit {
		return nil
	}
	_, err := fmt.Fprintf(out, "... %s not shown; use --all to list all\n", Plural(int64(total-limit), thing))
	return err
}
