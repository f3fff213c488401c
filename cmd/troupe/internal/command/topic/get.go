package topic

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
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
	partition           int32
	keyEncoding, format string
	acceptGaps          bool
}

func topicGetCommand(s *cli.Session) *cobra.Command {
	var flags getFlags
	command := &cobra.Command{
		Use:   "get TOPIC KEY",
		Short: "Print the current value of a key",
		Long: `Print the value of the newest record with the given key. Brokers have no index by key, so the command reads
the topic to its current end. It works on any topic, and is fastest on a compacted one.

Clients map keys to partitions in different ways, so the command reads all partitions unless you give --partition.
If the key is in several partitions, the command takes the key's last record from each, and prints the one with the
latest timestamp. A tie goes to the higher partition number. A warning on standard error lists the other partitions.

An open transaction hides all later records of its partitions, so the command waits for those that are open when it
starts. It exits with 11 if one is still open after 61 minutes. It also does if a repair or recovery has left a gap
after the key's last record, or anywhere if the key is missing, unless you pass --accept-gaps.

The exit code is 3 if the topic has no record with the key, and 4 if the newest record is a tombstone. Compaction
removes a tombstone after delete.retention.ms, and the exit code then changes from 4 to 3.`,
		Example: `  troupe topic get accounts ann
  troupe topic get accounts ann --output json
  troupe topic get images 00ff10 --key-encoding hex --format %v > image.png    # binary key and value
  troupe topic get readings -- -40                                             # a key that starts with a hyphen`,
		Args:              topicAndKey,
		ValidArgsFunction: cli.TopicNames(s),
		RunE: func(c *cobra.Command, arguments []string) error {
			if s.Output == "json" && c.Flags().Changed("format") {
				return terminal.Usagef("--format cannot be combined with --output json")
			}
			return getKey(c.Context(), s, arguments[0], arguments[1], flags)
		},
	}
	f := command.Flags()
	f.Int32VarP(&flags.partition, "partition", "p", -1, "partition to read; -1 reads all partitions")
	f.StringVar(&flags.keyEncoding, "key-encoding", "text", "encoding of KEY: text, hex or base64")
	f.StringVar(&flags.format, "format", `%v\n`, view.FormatHelp)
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

// decodeKey returns the bytes of a key on the command line.
func decodeKey(text, encoding string) (key []byte, err error) {
	switch encoding {
	case "text":
		return []byte(text), nil
	case "hex":
		key, err = hex.DecodeString(text)
	case "base64":
		key, err = base64.StdEncoding.DecodeString(text)
	default:
		return nil, terminal.Usagef("invalid value %q for --key-encoding: must be text, hex or base64", encoding)
	}
	if err != nil {
		return nil, terminal.Usagef("invalid %s key %q: %v", encoding, text, err)
	}
	return key, nil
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

func getKey(ctx context.Context, s *cli.Session, topic, keyText string, flags getFlags) error {
	key, err := decodeKey(keyText, flags.keyEncoding)
	if err != nil {
		return err
	}
	print, err := view.ParseFormat(flags.format, "", s.Out)
	if err != nil {
		return err
	}
	chosen, err := chosenPartition(flags.partition)
	if err != nil {
		return err
	}
	var found []client.Record
	var blocked []client.BlockedPartition
	err = s.WithClient(ctx, func(broker *client.Client) error {
		if blocked, err = s.AwaitTransactions(ctx, broker, topic, false, chosen); err != nil {
			return err
		}
		found, _, err = broker.LookupStale(ctx, topic, key, 0, chosen...) // later transactions do not count
		if lost, ok := errors.AsType[*client.GapError](err); ok {
			return s.OnGap(flags.acceptGaps)(cli.Gap{Topic: topic, Partition: lost.Partition, Gap: lost.Gap})
		}
		return err
	})
	if err != nil {
		return err
	}
	status, absent := keyStatus(topic, keyText, chosen, found)
	outcome := cmp.Or(cli.BlockedExit(topic, blocked), absent)
	if len(found) > 1 {
		fmt.Fprintln(s.Problems, severalPartitionsWarning(keyText, found))
	}
	switch {
	case s.Output == "json":
		err = s.JSON(jsonLookupOf(topic, status, found, blocked))
	case outcome == nil:
		_, err = s.Out.Write(print(nil, &found[0]))
	}
	if err != nil {
		return err
	}
	return outcome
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
	// Blocked lists the partitions in which an open transaction may hide a newer record.
	Blocked []jsonBlocked `json:"blocked"`
}

type jsonBlocked struct {
	Partition    int32  `json:"partition"`
	StableOffset int64  `json:"last_stable_offset"`
	ID           string `json:"transactional_id"` // empty without permission to describe it
}

func jsonLookupOf(topic, status string, found []client.Record, blocked []client.BlockedPartition) jsonLookup {
	j := jsonLookup{Topic: topic, Status: status, Others: []json.RawMessage{}, Blocked: []jsonBlocked{}}
	for _, b := range blocked {
		j.Blocked = append(j.Blocked, jsonBlocked{b.Partition, int64(b.StableOffset), b.Transaction.ID})
	}
	for i := range found {
		if text := recordjson.Append(nil, &found[i]); i == 0 {
			j.Record = text
		} else {
			j.Others = append(j.Others, text)
		}
	}
	return j
}
