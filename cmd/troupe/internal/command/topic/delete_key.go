package topic

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/client"
	"troupe/gateway/tools/schemaclient"
)

// deleteKeyFlags holds the flags of topic delete-key.
type deleteKeyFlags struct {
	keyEncoding      string
	ifExists, dryRun bool
}

func topicDeleteKeyCommand(s *cli.Session) *cobra.Command {
	var flags deleteKeyFlags
	command := &cobra.Command{
		Use:   "delete-key TOPIC KEY",
		Short: "Delete a key from a compacted topic",
		Long: `Write a tombstone to every partition in which the key has a value, and start the compaction that removes
those values. The broker records the deletion in its audit log.

Clients map keys to partitions in different ways, and adding partitions changes the mapping. So the command reads
the whole topic to find the key, unless the topic has an index by key and no misplaced keys. It needs both the read
and the write permission. It waits for open transactions that may hide a value, and fails without writing if they do
not end in time.

Starting the compaction needs the alter permission. Without it, the command writes the tombstones and says that
consumers can still read the old values. To wait for the compaction, run "troupe topic compact".

The exit code is 0 if the key is now deleted or already was, and 3 if the topic has no record with the key. After a
failure, it is safe to run the command again.`,
		Example: `  troupe topic delete-key accounts ben
  troupe topic delete-key accounts ben --dry-run
  troupe topic delete-key orders 00000000010e --key-encoding hex    # a binary key, or one with a schema`,
		Args:              topicAndKey,
		ValidArgsFunction: cli.TopicNames(s),
		RunE: func(c *cobra.Command, arguments []string) error {
			key, err := cli.DecodeKey(arguments[1], flags.keyEncoding)
			if err != nil {
				return err
			}
			return s.WithClient(c.Context(), func(broker *client.Client) error {
				result, err := deleteKey(c.Context(), broker, arguments[0], key, flags.dryRun)
				if err != nil {
					return err
				}
				if kept, err := broker.ListDeletedTopics(c.Context(), result.Topic); err == nil && len(kept.Topics) > 0 {
					fmt.Fprintf(s.Hints(s.Problems), "a deleted topic of this name may still have the key; to erase "+
						"that topic, run `troupe topic purge %s`\n", result.Topic)
				}
				hintReplaced(c.Context(), s, broker, result.Topic)
				return result.print(s, arguments[1], flags.ifExists)
			})
		},
	}
	f := command.Flags()
	f.StringVar(&flags.keyEncoding, "key-encoding", "text", "encoding of KEY: text, hex or base64")
	f.BoolVar(&flags.ifExists, "if-exists", false, "succeed if the topic has no record with the key")
	f.BoolVar(&flags.dryRun, "dry-run", false, "show the partitions in which the key has a value, and change nothing")
	return command
}

// keyDeletion is the result of topic delete-key.
type keyDeletion struct {
	Topic      string  `json:"topic"`
	Found      bool    `json:"found"`      // the key had a value or a tombstone
	Partitions []int32 `json:"partitions"` // in which it had a value; ascending
	DryRun     bool    `json:"dry_run"`
	Compaction string  `json:"compaction,omitempty"` // empty if none was needed
}

// Values of keyDeletion.Compaction.
const (
	compactionStarted       = "started"
	compactionDeferred      = "deferred" // a tombstone is too new to be compacted
	compactionNotAuthorized = "not_authorized"
)

func deleteKey(ctx context.Context, broker *client.Client, topic string, key []byte,
	dryRun bool) (*keyDeletion, error) {
	described, err := broker.DescribeTopic(ctx, topic)
	if err != nil {
		return nil, err
	}
	if !described.Compacted {
		return nil, fmt.Errorf("topic %s is not compacted, so a tombstone would remove no value; "+
			"its cleanup.policy must include compact", topic)
	}
	found, err := broker.Lookup(ctx, topic, key)
	if err != nil && !errors.As(err, new(*client.GapError)) { // a lost record needs no tombstone
		return nil, fmt.Errorf("key not deleted: %w", err)
	}
	result := &keyDeletion{Topic: topic, Found: len(found) > 0, Partitions: []int32{}, DryRun: dryRun}
	tombstones := map[int32]client.Offset{}
	for i := range found {
		r := &found[i]
		tombstones[r.Partition] = r.Offset
		if r.Value == nil {
			continue
		}
		if result.Partitions = append(result.Partitions, r.Partition); dryRun {
			continue
		}
		tombstones[r.Partition], err = broker.DeleteKey(ctx, topic, r.Partition, r.Key, keySchemaHeaders(r)...)
		if err != nil {
			return nil, fmt.Errorf("the key may still have a value: %w", err)
		}
	}
	slices.Sort(result.Partitions)
	for i := range described.Partitions { // an earlier tombstone needs a compaction too, unless it has had one
		if p := &described.Partitions[i]; p.Compaction != nil && p.Compaction.End > tombstones[p.Partition] {
			delete(tombstones, p.Partition)
		}
	}
	if !dryRun && len(tombstones) > 0 {
		result.Compaction, err = compactThrough(ctx, broker, topic, tombstones)
	}
	return result, err
}

// compactThrough starts to compact the partitions that have tombstones at the given offsets, and
// returns keyDeletion.Compaction.
func compactThrough(ctx context.Context, broker *client.Client, topic string,
	tombstones map[int32]client.Offset) (string, error) {
	points, err := broker.Compact(ctx, topic, slices.Sorted(maps.Keys(tombstones))...)
	if errors.Is(err, client.CodeNotAuthorized) {
		return compactionNotAuthorized, nil
	}
	if err != nil {
		return "", fmt.Errorf("the key is deleted, but its old values are still readable; run the command again: %w", err)
	}
	for partition, offset := range tombstones {
		if points[partition] <= offset {
			return compactionDeferred, nil
		}
	}
	return compactionStarted, nil
}

// keySchemaHeaders returns the headers that name the schema of r's key. Without them, consumers could
// not decode the key of its tombstone.
func keySchemaHeaders(r *client.Record) (headers []client.Header) {
	for _, h := range r.Headers {
		if h.Key == schemaclient.Key.Header() {
			headers = append(headers, h)
		}
	}
	return headers
}

// printCompaction says what happens to the old values.
func (d *keyDeletion) printCompaction(s *cli.Session) {
	switch d.Compaction {
	case compactionStarted:
		fmt.Fprintln(s.Problems, "started the compaction that removes the key's old values")
	case compactionDeferred:
		fmt.Fprintf(s.Hints(s.Problems), "the key's old values are still readable, because min.compaction.lag.ms or an open "+
			"transaction delays their compaction; run `troupe topic compact %s` when that has ended\n", d.Topic)
	case compactionNotAuthorized:
		fmt.Fprintf(s.Hints(s.Problems), "the key's old values are still readable, because starting a compaction needs the alter "+
			"permission on the topic; ask a user who has it to run `troupe topic compact %s`\n", d.Topic)
	}
}

func (d *keyDeletion) print(s *cli.Session, key string, ifExists bool) error {
	defer d.printCompaction(s)
	switch {
	case !d.Found && !ifExists:
		return cli.Exitf(cli.ExitKeyMissing, "key %q not found in topic %s; if the keys are binary or have a schema, "+
			"use --key-encoding", key, d.Topic)
	case s.Output == "json":
		return s.JSON(d)
	case len(d.Partitions) == 0:
		return s.Printf("key %q has no value in topic %s; nothing changed\n", key, d.Topic)
	}
	verb, noun := "deleted", "partition"
	if d.DryRun {
		verb = "would delete"
	}
	if len(d.Partitions) > 1 {
		noun = "partitions"
	}
	var numbers []string
	for _, n := range d.Partitions {
		numbers = append(numbers, strconv.Itoa(int(n)))
	}
	return s.Printf("%s key %q from topic %s, %s %s\n", verb, key, d.Topic, noun, strings.Join(numbers, ", "))
}
