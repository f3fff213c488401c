package main

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/troupetest"
	"troupe/simulation/testenv"
)

func TestCommandsSayWhatTheyDestroy(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	b := troupetest.Start(t)
	c := transactionTest{t, b.Addr()}
	producer, err := kgo.NewClient(kgo.SeedBrokers(b.KafkaAddr()), kgo.ClientID("checkout"), kgo.AllowAutoTopicCreation())
	if err != nil {
		t.Fatal(err)
	}
	defer producer.Close()
	for _, age := range []time.Duration{48 * time.Hour, time.Hour, 0} {
		record := &kgo.Record{Topic: "orders", Timestamp: time.Now().Add(-age)}
		if err := producer.ProduceSync(t.Context(), record).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	c.run("", "consume orders --group billing --count 1", cli.ExitOK)
	commands := map[string]string{
		"topic alter orders --set retention.ms=6m":        "6m means 6 minutes this permanently deletes 2 of 3 records",
		"topic alter orders --set cleanup.policy=compact": "deletes up to 3 of 3 records",
		"cluster settings --set log.retention.ms=1d":      "1d means 1 day this permanently deletes up to 1 of 3 records",
		"topic trim orders --before -90m":                 "1 hour 30 minutes ago this permanently deletes 1 of 3 records",
		"topic delete orders":                             "permanently deletes 3 of 3 records",
	}
	for line, want := range commands {
		c.run("", line+" --dry-run", cli.ExitOK, want, "by checkout", "groups: billing")
		c.run("", line+" --dry-run --output json", cli.ExitOK, `"total_records": 3`)
	}

	c.run("", "topic alter orders --set deletion.protection=true", cli.ExitOK, "deletion.protection false (default) true")
	for line := range commands {
		c.run("", line, cli.ExitFailed, "TOPIC_PROTECTED", "deletion.protection=false")
		c.run("", line+" --dry-run", cli.ExitFailed, "TOPIC_PROTECTED")
	}
	c.run("", "topic alter orders --set retention.ms=1d --set deletion.protection=false", cli.ExitFailed)

	c.run("", "topic trim orders --before 1", cli.ExitFailed)
	c.run("", "topic alter orders --set deletion.protection=false", cli.ExitOK)
	c.run("", "topic trim orders --before 1", cli.ExitOK, "deletes 1 of 3 records")
	c.run("", "topic alter orders --set retention.ms=30m --set deletion.protection=true", cli.ExitOK)
	directory, restored := t.TempDir(), transactionTest{t, troupetest.Start(t).Addr()}
	c.run("", "backup "+directory, cli.ExitOK)
	restored.run("", "restore "+directory, cli.ExitOK)
	restored.run("", "topic delete orders", cli.ExitFailed, "TOPIC_PROTECTED")
	restored.run("", "restore confirm --dry-run", cli.ExitOK, "would resume", "deletes 1 of 2 records")
	restored.run("", "restore confirm", cli.ExitOK, "resumed retention for orders")

	c.run("", "topic create other", cli.ExitOK)
	c.run("", "cluster settings --set delete.topic.enable=false", cli.ExitOK)
	c.run("", "topic delete other --dry-run", cli.ExitFailed, "TOPIC_DELETION_DISABLED")
}
