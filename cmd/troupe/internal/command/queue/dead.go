package queue

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
)

func queueDeadCommand(s *cli.Session) *cobra.Command {
	var filter letterFilter
	command := &cobra.Command{
		Use:   "dead QUEUE",
		Short: "List a queue's dead records and why they failed",
		Long: `List the records that a queue has rejected or exhausted, oldest first, unless they were redriven or discarded.
The queue needs a dead-letter topic. The column REDRIVE shows what "troupe queue redrive" would do:

  redrive    deliver the original record again
  missing    nothing, because the original is gone; --copy may recreate it
  compacted  nothing, because the original is gone from a compacted topic
  skip       nothing, because the record is unfinished again, or the queue no longer reads its topic
  unknown    the original's partition could not be read

With --output json, the command prints one line for each record, with up to 1 MiB of its key and value.`,
		Example: `  troupe queue dead mail
  troupe queue dead mail --reason timeout --output json`,
		Args:              oneQueue,
		ValidArgsFunction: queueNames(s),
		RunE: func(c *cobra.Command, arguments []string) error {
			if err := filter.parse(c); err != nil {
				return err
			}
			return s.WithClient(c.Context(), func(broker *client.Client) error {
				if s.Output == "json" {
					return printLettersJSON(c.Context(), s, broker, arguments[0], &filter)
				}
				return printLetters(c.Context(), s, broker, arguments[0], &filter)
			})
		},
	}
	filter.register(command)
	s.AllFlag(command)
	return command
}

// letterCellBytes is how much of a key or value a table shows.
const letterCellBytes = 32

var letterTitles = []string{"RECORD", "DIED", "DELIVERIES", "KEY", "VALUE", "REDRIVE", "REASON"}

func letterRow(l *client.DeadLetter) []string {
	cell := func(b []byte, size int32) string {
		if size > letterCellBytes {
			return view.Printable(strings.ToValidUTF8(string(b[:letterCellBytes]), "")) + "…"
		}
		return view.Printable(string(b))
	}
	return []string{
		view.Printable(recordName(l)), terminal.TimeText(l.Time), strconv.Itoa(int(l.Deliveries)), cell(l.Key, l.KeySize),
		cell(l.Value, l.ValueSize), l.Outcome.String(), view.Printable(l.Reason),
	}
}

func printLetters(ctx context.Context, s *cli.Session, broker *client.Client, queue string, filter *letterFilter) error {
	var rows [][]string
	var unknown *protocol.Error
	limit, more := min(s.Rows(), maxChosenLetters), false
	err := filter.each(ctx, broker, queue, client.DeadLetterOptions{ValueBytes: letterCellBytes},
		func(l *client.DeadLetter) bool {
			if more = len(rows) == limit; !more {
				rows = append(rows, letterRow(l))
			}
			if l.Err != nil {
				unknown = l.Err
			}
			return !more
		})
	switch {
	case len(rows) > 0:
		err = errors.Join(err, s.Table(letterTitles, rows))
	case err == nil && filter.given:
		fmt.Fprintf(s.Problems, "No dead record of queue %s matches.\n", view.Printable(queue))
	case err == nil:
		fmt.Fprintf(s.Problems, "Queue %s has no dead records to redrive.\n", view.Printable(queue))
	}
	if more {
		fmt.Fprintln(s.Problems, "There are more dead records; see them with --all or --output json.")
	}
	if unknown != nil {
		fmt.Fprintf(s.Problems, "warning: some outcomes are unknown: %v\n", unknown)
	}
	return err
}

// jsonLetter is a dead record as --output json prints it.
type jsonLetter struct {
	Record      string  `json:"record"`
	Topic       string  `json:"topic"`
	Partition   int32   `json:"partition"`
	Offset      int64   `json:"offset"`
	Died        string  `json:"died"`
	Deliveries  int32   `json:"delivery_count"`
	Reason      string  `json:"reason"`
	Copy        string  `json:"copy"`
	Key         *string `json:"key"`
	KeyBase64   string  `json:"key_base64,omitempty"`
	Value       *string `json:"value"`
	ValueBase64 string  `json:"value_base64,omitempty"`
	Truncated   bool    `json:"truncated,omitempty"`
	Redrive     string  `json:"redrive"`
	Error       string  `json:"error,omitempty"`

	LetterPartition int32 `json:"dead_letter_partition"`
	LetterOffset    int64 `json:"dead_letter_offset"`
}

func printLettersJSON(ctx context.Context, s *cli.Session, broker *client.Client, queue string, filter *letterFilter) error {
	out := bufio.NewWriter(s.Out)
	encoder := json.NewEncoder(out)
	encoder.SetEscapeHTML(false)
	options := client.DeadLetterOptions{ValueBytes: protocol.MaxDeadLetterBytes}
	err := filter.each(ctx, broker, queue, options, func(l *client.DeadLetter) bool {
		j := jsonLetter{
			Record: recordName(l), Topic: l.Topic, Partition: l.Partition, Offset: int64(l.Offset),
			Died: terminal.TimeText(l.Time), Deliveries: l.Deliveries, Reason: l.Reason, Copy: l.Copy,
			Truncated: int(l.KeySize) > len(l.Key) || int(l.ValueSize) > len(l.Value), Redrive: l.Outcome.String(),
			LetterPartition: l.LetterPartition, LetterOffset: int64(l.LetterOffset),
		}
		if l.KeySize >= 0 {
			j.Key, j.KeyBase64 = terminal.JSONText(append([]byte{}, l.Key...))
		}
		if l.ValueSize >= 0 {
			j.Value, j.ValueBase64 = terminal.JSONText(append([]byte{}, l.Value...))
		}
		if l.Err != nil {
			j.Error = l.Err.Error()
		}
		return encoder.Encode(j) == nil // the error comes back from Flush
	})
	return errors.Join(err, out.Flush())
}
