package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/twmb/franz-go/pkg/kgo"

	"troupe/cmd/dev/released/kafkaview"
)

// fillWithFeatures creates a compacted topic, transactions, a half-finished queue and a backup. The
// last records are written after the backup, just before the brokers are killed, so they are in the
// journal. Nothing in it expires.
func fillWithFeatures(c *cluster) error {
	file := filepath.Join(c.directory, adminUser)
	if err := os.WriteFile(file, []byte(adminPassword+"\n"), 0o600); err != nil {
		return err
	}
	if _, err := c.runRecorded("", "user", "create", adminUser, "--admin", "--new-password-file", file); err != nil {
		return err
	}
	c.login = []string{"--user", adminUser, "--password-file", file}
	// Without the lag, a later release would compact the records that are written after the pass.
	const keepDirty = "topic alter table --set min.compaction.lag.ms=36500d"
	err := c.each(
		line{"", "topic create table --set cleanup.policy=compact --set delete.retention.ms=36500d"},
		line{"a:1\nb:1\nc:1\n", "produce table --key-delimiter :"},
		line{"a:2\nb:-\n", "produce table --key-delimiter : --null-value - --transaction loader"},
		line{"", "topic compact table"},
		line{"", keepDirty},
		line{"c:2\n", "produce table --key-delimiter :"},

		line{"", "topic create ledger"},
		line{"first\nsecond\n", "produce ledger --transaction clerk"},

		line{"", "topic create jobs"},
		line{"a:ok-1\nb:bad\nc:ok-2\n", "produce jobs --key-delimiter :"},
		line{"", "queue create mail --topic jobs --order key --dead-letters jobs.dead --max-deliveries 1"},
		line{"", "topic alter jobs.dead --set retention.ms=-1"},
	)
	if err != nil {
		return err
	}
	work := append([]string{"queue", "work", "mail", "--until", "drained"}, c.login...)
	work = append(work, "--", "grep", "-q", "ok")
	c.record("", work)
	if _, err := c.run("", work...); err != nil {
		return err
	}
	if err := c.abort("ledger"); err != nil {
		return err
	}
	return c.each(
		line{"third\n", "produce ledger --transaction clerk"},
		line{"a:waiting\n", "produce jobs --key-delimiter :"},
		line{"", "backup " + filepath.Join(c.directory, "backup") + " --no-credentials"},
		line{"", "topic create journaled"},
		line{"one\ntwo\n", "produce journaled"},
	)
}

// abort writes a record in a transaction, and aborts it.
func (c *cluster) abort(topic string) error {
	fmt.Fprintf(c.transcript, "# Kafka port: write a record to %s in a transaction, and abort it\n", topic)
	client, err := kafkaview.Connect(address(0, kafkaPort), adminUser, adminPassword, kgo.TransactionalID("quitter"))
	if err != nil {
		return err
	}
	defer client.Close()
	if err := client.BeginTransaction(); err != nil {
		return err
	}
	err = client.ProduceSync(c.ctx, &kgo.Record{Topic: topic, Value: []byte("aborted")}).FirstErr()
	return errors.Join(err, client.EndTransaction(c.ctx, kgo.TryAbort))
}
