package topic

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/schemaclient"
	"troupe/gateway/client"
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
		Long: `Write a tombstone to every partition in which the key has a value. Compaction then removes those values.

Clients map keys to partitions in different ways, and adding partitions changes the mapping. So the command reads
the whole topic to find the key, and needs both the read and the write permission. It waits for open transactions
that may hide a value, and fails without writing if they do not end in time.

The exit code is 0 if the key is now deleted or already was, and 3 if the topic has no record with the key. After a
failure, it is safe to run the command again.`,
		Example: `  troupe topic delete-key accounts ben
  troupe topic delete-key accounts ben --dry-run
  troupe topic delete-key orders 00000000010e --key-encoding hex    # a binary key, or one with a schema`,
		Args:              topicAndKey,
		ValidArgsFunction: cli.TopicNames(s),
		RunE: func(c *cobra.Command, arguments []string) error {
			key, err := decodeKey(arguments[1], flags.keyEncoding)
			if err != nil {
				return err
			}
			return s.WithClient(c.Context(), func(broker *client.Client) error {
				result, err := deleteKey(c.Context(), broker, arguments[0], key, flags.dryRun)
				if err != nil {
					return err
				}
				return result.print(s, arguments[1], flags.ifExists)
			}, client.WithDeliveryTimeout(cli.RequestTimeout))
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
}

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
	if err != nil {
		return nil, fmt.Errorf("key not deleted: %w", err)
	}
	result := &keyDeletion{Topic: topic, Found: len(found) > 0, Partitions: []int32{}, DryRun: dryRun}
	var tombstones []*client.Record
	for i := range found {
		if r := &found[i]; r.Value != nil {
			tombstones, result.Partitions = append(tombstones, tombstoneFor(r)), append(result.Partitions, r.Partition)
		}
	}
	slices.Sort(result.Partitions)
	if dryRun || len(tombstones) == 0 {
		return result, nil
	}
	if err := broker.ProduceSync(ctx, tombstones...); err != nil {
		return nil, fmt.Errorf("the key may still have a value: %w", err)
	}
	return result, nil
}

// tombstoneFor returns the record that deletes r. It keeps a header that names the key's schema,
// without which consumers could not decode the key.
func tombstoneFor(r *client.Record) *client.Record {
	tombstone := &client.Record{Topic: r.Topic, Key: r.Key}
	for _, h := range r.Headers {
		if h.Key == schemaclient.Key.Header() {
			tombstone.Headers = append(tombstone.Headers, h)
		}
	}
	return tombstone.ToPartition(r.Partition)
}

func (d *keyDeletion) print(s *cli.Session, key string, ifExists bool) error {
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
