package terminal

import (
	"fmt"
	"io"
	"math"

	"github.com/spf13/cobra"
)

// Session is where a command reads and writes, and how much it shows.
type Session struct {
	In       io.Reader
	Out      io.Writer
	Problems io.Writer // stderr: progress, summaries and errors, so that stdout holds only what was asked for
	Output   string    // "table" or "json"
	all      bool      // a terminal is shown long lists whole, too
}

// JSON prints one value for a program.
func (s *Session) JSON(v any) error { return WriteJSON(s.Out, v) }

// Table prints rows for people, aligned, under a line of titles.
func (s *Session) Table(titles []string, rows [][]string) error {
	return WriteTable(s.Out, titles, rows)
}

// mostRows is how much of a long list a terminal is shown. Files and programs get all of it.
const mostRows = 100

// AllFlag adds the flag that shows a terminal long lists whole.
func (s *Session) AllFlag(command *cobra.Command) {
	command.Flags().BoolVar(&s.all, "all", false,
		fmt.Sprintf("show all rows instead of the first %d (files and pipes always get all rows)", mostRows))
}

// Rows tells how many rows of a list are shown.
func (s *Session) Rows() int {
	if !s.all && IsTerminal(s.Out) {
		return mostRows
	}
	return math.MaxInt
}
