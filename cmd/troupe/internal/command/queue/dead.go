package queue

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/display"
	"troupe/gateway/tools/recordjson"
)

func queueDeadCommand(s *cli.Session) *cobra.Command {
	var filter letterFilter
	command := &cobra.Command{
		Use:   "dead QUEUE",
		Short: "List a queue's dead records and why they failed",
		Long: `List the records that a queue has rejected or exhausted, oldest first, unless they were redriven or discarded.
A queue without a dead-letter topic lists only exhausted records, by partition and offset.
The column REDRIVE shows what "troupe queue redrive" would do:

  redrive    deliver the original record again
  missing    nothing, because the original is gone; --copy may recreate it
  compacted  nothing, because the original is gone from a compacted topic
  skip       nothing, because the record is unfinished again, or the queue no longer reads its topic
  unknown    the original's partition could not be read

With --output json, the command prints one line for each record, with up to 1 MiB of its key and value.

With --decode, keys and values of up to 1 MiB that have a schema are shown as JSON. A value that does not match its
schema is shown unchanged, with a warning.`,
		Example: `  troupe queue dead mail
  troupe queue dead orders --decode
  troupe queue dead mail --reason timeout --output json`,
		Args:              oneQueue,
		ValidArgsFunction: queueNames(s),
		RunE: func(c *cobra.Command, arguments []string) error {
			if err := filter.parse(s, c); err != nil {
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

func letterRow(l *letter) []string {
	deliveries := "-"
	if l.Deliveries > 0 {
		deliveries = strconv.Itoa(int(l.Deliveries))
	}
	return []string{
		view.Printable(recordName(&l.DeadLetter)), cmp.Or(l.died(), "-"), deliveries,
		letterCell(l.Key, l.KeySize, l.key != nil), letterCell(l.Value, l.ValueSize, l.value != nil),
		l.Outcome.String(), view.Printable(l.Reason),
	}
}

// died returns when the record died, or "" if that is unknown, as after a restore.
func (l *letter) died() string {
	if l.Time < 0 {
		return ""
	}
	return display.TimeText(l.Time)
}

func letterCell(b []byte, size int32, decoded bool) string {
	text, rest := string(b[:min(len(b), letterCellBytes)]), ""
	if size > letterCellBytes {
		text, rest = strings.ToValidUTF8(text, ""), "…"
	}
	if decoded && !strings.ContainsFunc(text, func(r rune) bool { return !strconv.IsPrint(r) }) {
		return text + rest // JSON is easier to read without escaped quotes
	}
	return view.Printable(text) + rest
}

func printLetters(ctx context.Context, s *cli.Session, broker *client.Client, queue string, filter *letterFilter) error {
	var rows [][]string
	var unknown *protocol.Error
	limit, more := min(s.Rows(), maxChosenLetters), false
	err := filter.each(ctx, broker, queue, client.DeadLetterOptions{ValueBytes: letterCellBytes},
		func(l *letter) bool {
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
	if described, err := broker.DescribeQueue(ctx, queue); err == nil {
		if n := view.CountQueue(described.Partitions, "").DeadPending; n > 0 {
			fmt.Fprintf(s.Problems, "Dead records whose letters are not written yet: %d; see `troupe queue describe`.\n", n)
		}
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
	Record      string `json:"record"`
	Topic       string `json:"topic"`
	Partition   int32  `json:"partition"`
	Offset      int64  `json:"offset"`
	Died        string `json:"died"`
	Deliveries  int32  `json:"delivery_count"`
	Reason      string `json:"reason"`
	Copy        string `json:"copy"`
	Key         any    `json:"key"`
	KeyBase64   string `json:"key_base64,omitempty"`
	Value       any    `json:"value"`
	ValueBase64 string `json:"value_base64,omitempty"`
	Truncated   bool   `json:"truncated,omitempty"`
	Redrive     string `json:"redrive"`
	Error       string `json:"error,omitempty"`

	KeySchema   *recordjson.Decoded `json:"key_schema,omitempty"`
	ValueSchema *recordjson.Decoded `json:"value_schema,omitempty"`

	// These are -1 for a record that the queue keeps.
	LetterPartition int32 `json:"dead_letter_partition"`
	LetterOffset    int64 `json:"dead_letter_offset"`
}

func printLettersJSON(ctx context.Context, s *cli.Session, broker *client.Client, queue string, filter *letterFilter) error {
	out := bufio.NewWriter(s.Out)
	encoder := json.NewEncoder(out)
	encoder.SetEscapeHTML(false)
	var encodeErr error
	options := client.DeadLetterOptions{ValueBytes: protocol.MaxDeadLetterBytes}
	err := filter.each(ctx, broker, queue, options, func(l *letter) bool {
		j := jsonLetter{
			Record: recordName(&l.DeadLetter), Topic: l.Topic, Partition: l.Partition, Offset: int64(l.Offset),
			Died: l.died(), Deliveries: l.Deliveries, Reason: l.Reason, Copy: l.Copy,
			Truncated: int(l.KeySize) > len(l.Key) || int(l.ValueSize) > len(l.Value), Redrive: l.Outcome.String(),
			LetterPartition: l.LetterPartition, LetterOffset: int64(l.LetterOffset),
		}
		if l.LetterTopicID != 0 {
			j.LetterPartition, j.LetterOffset = -1, -1
		}
		j.Key, j.KeyBase64 = letterField(l.Key, l.KeySize, l.key)
		j.Value, j.ValueBase64 = letterField(l.Value, l.ValueSize, l.value)
		j.KeySchema, j.ValueSchema = l.key, l.value
		if l.Err != nil {
			j.Error = l.Err.Error()
		}
		encodeErr = encoder.Encode(j)
		return encodeErr == nil
	})
	return errors.Join(err, cmp.Or(out.Flush(), encodeErr))
}

// letterField returns a key or value in the form that consume prints.
func letterField(data []byte, size int32, decoded *recordjson.Decoded) (value any, coded string) {
	switch {
	case decoded != nil:
		return json.RawMessage(decoded.JSON), ""
	case size < 0:
		return nil, ""
	}
	return display.JSONText(append([]byte{}, data...))
}
