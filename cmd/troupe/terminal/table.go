package terminal

import (
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
)

// WriteTable prints rows for people, aligned, under a line of titles.
func WriteTable(out io.Writer, titles []string, rows [][]string) error {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, strings.Join(titles, "\t"))
	for _, row := range rows {
		fmt.Fprintln(w, strings.Join(row, "\t"))
	}
	return w.Flush()
}

// WriteList prints a table that may be long: so many rows at most, and how many things are left out.
func WriteList(out io.Writer, titles []string, rows [][]string, most int, thing string) error {
	if err := WriteTable(out, titles, rows[:min(len(rows), most)]); err != nil {
		return err
	}
	return WriteRest(out, len(rows), most, thing)
}

// WriteRest says how many things a list leaves out, if it does.
func WriteRest(out io.Writer, have, most int, thing string) error {
	if have <= most {
		return nil
	}
	_, err := fmt.Fprintf(out, "... %s not shown; use --all to list all\n", Plural(int64(have-most), thing))
	return err
}
