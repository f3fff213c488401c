package topic

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
	"troupe/gateway/tools/display"
	"troupe/gateway/tools/recordjson"
)

// getFlags holds the flags of topic get.
type getFlags struct {
	view.PrintFlags
	partition        int32
	keyEncoding      string
	acceptGaps       bool
	history, reverse bool
}

func topicGetCommand(s *cli.Session) *cobra.Command {
	var flags getFlags
	command := &cobra.Command{
		Use:   "get TOPIC KEY",
		Short: "Print the current value of a key, or its history",
		Long: `Print the value of the newest record with the given key. In a topic with the setting key.index, the command
uses the index, and prints the key's version to standard error. Otherwise, and while that index is being built or has
misplaced keys, it reads the topic to its current end.

With --history, it prints all records of the key, oldest first. That needs the index. A warning says if the topic may
have lost some of them.

Clients map keys to partitions in different ways, so a scan reads all partitions unless you give --partition.
If the key is in several partitions, the command takes the key's last record from each, and prints the one with the
latest timestamp. A tie goes to the higher partition number. A warning on standard error lists the other partitions.

An open transaction hides all later records of its partitions, so the command waits for those that are open when it
starts. It exits with 11 if one is still open after 61 minutes. It also does if a repair or recovery has left a gap
after the key's last record, or anywhere if the key is missing, unless you pass --accept-gaps.

The exit code is 3 if the topic has no record with the key, and 4 if the newest record is a tombstone. Compaction
removes a tombstone after delete.retention.ms, and the exit code then changes from 4 to 3.`,
		Example: `  troupe topic get accounts ann
  troupe topic get accounts ann --output json
  troupe topic get events ann --history --format '%o %v\n'
  troupe topic get images 00ff10 --key-encoding hex --format %v > image.png    # binary key and value
  troupe topic get readings -- -40                                             # a key that starts with a hyphen`,
		Args:              topicAndKey,
		ValidArgsFunction: cli.TopicNames(s),
		RunE: func(c *cobra.Command, arguments []string) error {
			if err := flags.check(s, c); err != nil {
				return err
			}
			return getKey(c.Context(), s, arguments[0], arguments[1], flags)
		},
	}
	f := command.Flags()
	f.Int32VarP(&flags.partition, "partition", "p", -1, "partition to read; -1 reads all partitions")
	f.StringVar(&flags.keyEncoding, "key-encoding", "text", "encoding of KEY: text, hex or base64")
	f.StringVar(&flags.Format, "format", `%v\n`, view.FormatHelp)
	flags.Register(command)
	f.BoolVar(&flags.history, "history", false, "print all records of the key; needs an indexed topic")
	f.BoolVar(&flags.reverse, "reverse", false, "with --history, print the newest record first")
	f.BoolVar(&flags.acceptGaps, "accept-gaps", false, "print the last remaining value even if a newer one may have been lost")
	return command
}

func topicAndKey(c *cobra.Command, arguments []string) error {
	if len(arguments) != 2 {
		return fmt.Errorf("expected a topic name and a key, got %s; usage: %s",
			display.Plural(int64(len(arguments)), "argument"), c.UseLine())
	}
	return nil
}

// chosenPartition converts a --partition flag to a list of partitions, which is empty for all.
func chosenPartition(flag int32) ([]int32, error) {
	switch {
	case flag < -1:
		return nil, terminal.Usagef("invalid value %d for --partition: must be a partition number, or -1 for all", flag)
	case flag == -1:
		return nil, nil
	}
	return []int32{flag}, nil
}

func (f *getFlags) check(s *cli.Session, c *cobra.Command) error {
	switch given := c.Flags().Changed; {
	case s.Output == "json" && given("format"):
		return terminal.Usagef("--format cannot be combined with --output json")
	case f.reverse && !f.history:
		return terminal.Usagef("--reverse requires --history")
	case f.history && given("partition"):
		return terminal.Usagef("--history cannot be combined with --partition")
	}
	return nil
}

func getKey(ctx context.Context, s *cli.Session, topic, keyText string, flags getFlags) error {
	key, err := cli.DecodeKey(keyText, flags.keyEncoding)
	if err != nil {
		return err
	}
	out := s.Out
	if s.Output == "json" { // the records become part of a document
		flags.Format, out = "json", io.Discard
	}
	printer, err := view.NewRecordPrinter(s, flags.PrintFlags, out)
	if err != nil {
		return err
	}
	chosen, err := chosenPartition(flags.partition)
	if err != nil {
		return err
	}
	return s.WithClient(ctx, func(broker *client.Client) error {
		printer.Connect(ctx, broker, flags.PrintFlags)
		if flags.history {
			return getHistory(ctx, s, broker, topic, keyText, key, flags, printer)
		}
		l := &keyLookup{topic: topic, keyText: keyText, chosen: chosen}
		if err := l.find(ctx, s, broker, key, flags.acceptGaps); err != nil {
			return err
		}
		return l.print(s, printer)
	})
}

// keyLookup is one run of topic get without --history.
type keyLookup struct {
	topic, keyText string
	chosen         []int32

	found   []client.Record // the last record in each partition, newest first
	blocked []client.BlockedPartition
	version *client.Offset // nil unless the topic is indexed, and the key has a record in its partition
}

func (l *keyLookup) find(ctx context.Context, s *cli.Session, broker *client.Client, key []byte, acceptGaps bool) error {
	placement, err := broker.KeyPlacement(ctx, l.topic)
	if err != nil {
		return err
	}
	awaited, home := l.chosen, int32(-1)
	if placement.Enforced() && len(key) > 0 {
		if home = placement.Partition(key); awaited == nil {
			awaited = []int32{home} // no producer can write the key elsewhere
		}
	}
	if l.blocked, err = s.AwaitTransactions(ctx, broker, l.topic, false, awaited); err != nil {
		return err
	}
	l.found, _, err = broker.LookupStale(ctx, l.topic, key, 0, l.chosen...) // later transactions do not count
	for _, r := range l.found {
		if r.Partition == home && len(l.blocked) == 0 {
			l.version = new(r.Offset)
		}
	}
	if lost, ok := errors.AsType[*client.GapError](err); ok {
		return s.OnGap(acceptGaps)(cli.Gap{Topic: l.topic, Partition: lost.Partition, Gap: lost.Gap})
	}
	return err
}

func (l *keyLookup) print(s *cli.Session, printer *view.RecordPrinter) (err error) {
	status, absent := keyStatus(l.topic, l.keyText, l.chosen, l.found)
	outcome := cmp.Or(cli.BlockedExit(l.topic, l.blocked), absent)
	if len(l.found) > 1 {
		fmt.Fprintln(s.Problems, severalPartitionsWarning(l.keyText, l.found))
	}
	if s.Output == "json" {
		j := l.json(status, printer)
		if printer.Failure != nil {
			return printer.Failure
		}
		return cmp.Or(s.JSON(j), outcome, printer.Result())
	}
	if outcome == nil && printer.Selects(&l.found[0]) {
		_, err = s.Out.Write(printer.Append(nil, &l.found[0]))
	}
	printVersion(s, l.version)
	return cmp.Or(err, printer.Failure, outcome, printer.Result())
}

// keyStatus returns "found", "deleted" or "missing", and an error for the last two.
func keyStatus(topic, key string, chosen []int32, found []client.Record) (string, error) {
	switch {
	case len(found) == 0:
		where := "topic " + topic
		if chosen != nil {
			where = fmt.Sprintf("partition %d of %s", chosen[0], where)
		}
		return "missing", cli.Exitf(cli.ExitKeyMissing, "key %q not found in %s", key, where)
	case found[0].Value == nil:
		r := &found[0]
		text := fmt.Sprintf("key %q was deleted from topic %s at %s (partition %d, offset %d)",
			key, topic, recordjson.Time(r), r.Partition, r.Offset)
		if slices.ContainsFunc(found, func(other client.Record) bool { return other.Value != nil }) {
			text += ", but another partition still has a value; remove it with `troupe topic delete-key`"
		}
		return "deleted", cli.Exitf(cli.ExitKeyDeleted, "%s", text)
	}
	return "found", nil
}

func severalPartitionsWarning(key string, found []client.Record) string {
	var others []string
	for _, r := range found[1:] {
		others = append(others, strconv.Itoa(int(r.Partition)))
	}
	return fmt.Sprintf("warning: key %q is in %d partitions; using partition %d, which has the latest timestamp; "+
		"use --partition to read one of the other partitions (%s)",
		key, len(found), found[0].Partition, strings.Join(others, ", "))
}

// jsonLookup is the result of topic get. Its records have the form that consume prints.
type jsonLookup struct {
	Topic  string            `json:"topic"`
	Status string            `json:"status"`
	Record json.RawMessage   `json:"record"` // null if the key is missing
	Others []json.RawMessage `json:"others"` // the last record in each other partition, newest first
	// Version is null unless the topic is indexed and the key has a record.
	Version *client.Offset `json:"version"`
	// Blocked lists the partitions in which an open transaction may hide a newer record.
	Blocked []jsonBlocked `json:"blocked"`
}

type jsonBlocked struct {
	Partition    int32  `json:"partition"`
	StableOffset int64  `json:"last_stable_offset"`
	ID           string `json:"transactional_id"` // empty without permission to describe it
}

func (l *keyLookup) json(status string, printer *view.RecordPrinter) jsonLookup {
	j := jsonLookup{Topic: l.topic, Status: status, Version: l.version, Others: []json.RawMessage{}, Blocked: []jsonBlocked{}}
	for _, b := range l.blocked {
		j.Blocked = append(j.Blocked, jsonBlocked{b.Partition, int64(b.StableOffset), b.Transaction.ID})
	}
	for i := range l.found {
		if !printer.Selects(&l.found[i]) {
			break
		}
		if text := printer.Append(nil, &l.found[i]); i == 0 {
			j.Record = text
		} else {
			j.Others = append(j.Others, text)
		}
	}
	return j
}
