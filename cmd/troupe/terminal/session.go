package terminal

import (
	"fmt"
	"io"
	"math"
	"os"

	"github.com/spf13/cobra"

	"troupe/gateway/tools/display"
)

// Session holds a command's standard streams and output options.
type Session struct {
	In       io.Reader
	Out      io.Writer
	Problems io.Writer // stderr: progress, summaries and errors, so that stdout holds only the result
	Output   string    // "table" or "json"
	all      bool      // do not truncate long lists on a terminal
}

// JSON prints a value as JSON.
func (s *Session) JSON(v any) error { return display.WriteJSON(s.Out, v) }

// Table prints aligned rows under a header.
func (s *Session) Table(titles []string, rows [][]string) error {
	return display.WriteTable(s.Out, titles, rows)
}

// maxRows is where lists are truncated on a terminal. Files and pipes get every row.
const maxRows = 100

// AllFlag adds --all, which disables the truncation of lists.
func (s *Session) AllFlag(command *cobra.Command) {
	command.Flags().BoolVar(&s.all, "all", false,
		fmt.Sprintf("show all rows instead of the first %d (files and pipes always get all rows)", maxRows))
}

// Rows returns the maximum number of rows to print.
func (s *Session) Rows() int {
	if !s.all && IsTerminal(s.Out) {
		return maxRows
	}
	return math.MaxInt
}

// IsTerminal reports whether w is a character device, such as a terminal.
func IsTerminal(w io.Writer) bool {
	f, ok := w.(interface{ Stat() (os.FileInfo, error) })
	if !ok {
		return false
	}
	info, err := f.Stat()
	return err == nil && info.Mode()&os.ModeCharDevice != 0
}
