package main

import (
	"testing"

	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/client"
	"troupe/simulation/testenv"
)

func TestTopicUndelete(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	c := transactionTest{t, startBroker(t).Gateway}
	c.run("", "cluster settings", cli.ExitOK, "deleted.topic.retention.ms 86400000")
	for _, records := range []string{"a\nb\n", "c\n"} {
		c.run("", "topic create orders --partitions 1", cli.ExitOK)
		c.run(records, "produce orders", cli.ExitOK)
		c.run("", "topic delete orders", cli.ExitOK, "this deletes", "`troupe topic undelete orders --")
	}
	for _, step := range []struct {
		line string
		code int
		want string
	}{
		{"topic list --deleted", cli.ExitOK, "EXPIRES USER orders t17 1 1 "},
		{"topic list --deleted --output json", cli.ExitOK, `"records": 2`},
		{"topic delete orders --purge --if-exists", cli.ExitFailed, "`troupe topic purge orders --"},
		{"cluster settings --set deleted.topic.retention.ms=7 --dry-run", cli.ExitOK, "2 records in deleted topic orders"},
		{"topic create orders", cli.ExitOK, ""},
		{"topic undelete other", cli.ExitFailed, "is not among the deleted topics"},
		{"topic undelete orders", cli.ExitFailed, "select it with --id"},
		{"topic purge orders", cli.ExitFailed, "select it with --id"},
		{"topic purge orders --id t18", cli.ExitFailed, "no deleted topic matches"},
		{"topic undelete orders --id first", cli.ExitUsage, "such as t17"},
		{"topic undelete orders --id t16", cli.ExitFailed, "another name with --as"},
		{"acl allow ann read topic:old", cli.ExitOK, ""},
		{"topic undelete orders --id t16 --as old", cli.ExitFailed, "--accept-new-readers"},
		{"topic undelete orders --id t16 --as old --accept-new-readers", cli.ExitOK, "undeleted topic orders as old"},
		{"consume old --until end", cli.ExitOK, "a b"},
		{"topic purge orders --dry-run", cli.ExitOK, "permanently deletes 1 of 1 record"},
		{"topic purge orders", cli.ExitOK, "purged deleted topic orders (t17)"},
		{"topic describe orders", cli.ExitOK, "t18"},
		{"topic delete old --purge", cli.ExitOK, "permanently deletes"},
		{"bench produce --records 100 --warmup 1ms", cli.ExitOK, ""},
		{"topic list --deleted", cli.ExitOK, "No deleted topics"},
		{"cluster settings --set delete.topic.enable=false", cli.ExitOK, ""},
		{"bench produce --records 100 --warmup 1ms --topic load", cli.ExitFailed, "add --keep"},
		{"topic describe load", cli.ExitFailed, ""},
		{"bench produce --records 100 --warmup 1ms --keep", cli.ExitOK, ""},
	} {
		c.run("", step.line, step.code, step.want)
	}
}

func TestTopicUndeleteReplaces(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	c := transactionTest{t, startBroker(t).Gateway}
	c.run("", "topic create orders --partitions 1", cli.ExitOK)
	c.run("old\n", "produce orders", cli.ExitOK)
	c.run("", "topic delete orders", cli.ExitOK)
	c.run("", "topic create orders --partitions 1", cli.ExitOK)
	c.run("new\n", "produce orders", cli.ExitOK)
	c.run("", "topic undelete orders", cli.ExitFailed, "with --replace")
	c.run("", "topic undelete orders --replace --as other", cli.ExitUsage, "exclude each other")
	c.run("", "topic undelete orders --keep-as other", cli.ExitUsage, "needs --replace")
	c.run("", "topic undelete orders --replace --keep-as orders", cli.ExitFailed, "a free name with --keep-as")
	c.run("", "topic undelete orders --replace", cli.ExitOK,
		"troupe consume orders-replaced-t17 --until end --format json", "| troupe produce orders --format json")
	c.prints("consume orders --until end", "old\n")
	c.prints("consume orders-replaced-t17 --until end", "new\n")
}

// Neither cluster has set the period: a new broker keeps deleted topics, and a temporary one does not.
func TestCopiesKeepThePeriodOfDeletedTopics(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	const keeps, erases = "No deleted topics", "erases deleted topics at once"
	source := startTemporary(t, []string{"TMPDIR=" + t.TempDir()})
	temporary, lasting := transactionTest{t, source.Gateway}, transactionTest{t, startBroker(t).Gateway}
	off, on := t.TempDir(), t.TempDir()
	temporary.run("", "topic list --deleted", cli.ExitOK, erases)
	temporary.run("", "backup "+off, cli.ExitOK)
	lasting.run("", "backup "+on, cli.ExitOK)

	lasting.run("", "topic create newer", cli.ExitOK)
	lasting.run("record\n", "produce newer", cli.ExitOK)
	lasting.run("", "topic delete newer", cli.ExitOK)
	lasting.run("", "restore "+off, cli.ExitOK, "is not restored")
	lasting.run("", "topic purge newer", cli.ExitOK)

	lasting.run("", "restore "+off, cli.ExitOK)
	lasting.run("", "topic list --deleted", cli.ExitOK, erases)
	temporary.run("", "restore "+on, cli.ExitOK)
	temporary.run("", "topic list --deleted", cli.ExitOK, keeps)

	temporary.run("", "cluster settings --unset deleted.topic.retention.ms", cli.ExitOK, "deleted.topic.retention.ms 0")
	lasting.run("", "cluster settings --unset deleted.topic.retention.ms", cli.ExitOK)
	temporary.run("", "topic create orders", cli.ExitOK)
	lasting.run("", "migrate run --until-caught-up --from "+source.Kafka, cli.ExitOK)
	lasting.run("", "topic list --deleted", cli.ExitOK, erases)
	temporary.run("", "cluster settings --set deleted.topic.retention.ms=2h", cli.ExitOK)
	lasting.run("", "migrate run --until-caught-up --from "+source.Kafka, cli.ExitOK)
	lasting.run("", "cluster settings", cli.ExitOK, "deleted.topic.retention.ms 7200000")
}

func TestDecommissionKeepsOrNamesDeletedTopics(t *testing.T) {
	testenv.Long(t)
	if !besideOthers(t) {
		return
	}
	members := cluster(t, 6)
	c := transactionTest{t, members[0].Gateway}
	deleted := func(name, flags string) {
		await(t, c.broker, "the catalog's moves", func(broker *client.Client) (bool, error) {
			plan, err := broker.PlanMoves(t.Context())
			return err == nil && len(plan.Moving)+len(plan.Next) == 0, err
		})
		c.run("", "topic create "+name+" "+flags, cli.ExitOK)
		c.run("record\n", "produce "+name, cli.ExitOK)
		c.run("", "topic delete "+name, cli.ExitOK)
	}
	deleted("kept", "--partitions 60 --replicas 3")
	members[5].Kill()
	c.run("", "cluster decommission "+members[5].Node, cli.ExitOK)
	c.run("", "topic undelete kept", cli.ExitOK)
	c.prints("consume kept --until end", "record\n")
	c.run("", "topic delete kept --purge", cli.ExitOK)

	deleted("previewed", "--partitions 10 --replicas 1")
	members[4].Kill()
	c.run("", "cluster decommission --purge-deleted "+members[4].Node, cli.ExitOK, "this permanently deletes",
		"in deleted topic previewed, and an unknown number in", "purged deleted topic previewed")

	deleted("lost", "--partitions 8 --replicas 1")
	members[3].Kill()
	c.run("", "cluster drain --wait "+members[3].Node, cli.ExitOK, "deleted topics have yet to move")
	c.run("", "cluster decommission --purge-deleted --output json "+members[3].Node, cli.ExitOK,
		`"purged_topics": [ { "topic": "lost"`, "purged deleted topic lost")
}

func TestTopicUndeleteNamesWhatStaysWithOtherTopics(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	c := transactionTest{t, startBroker(t).Gateway}
	for n, record := range []string{"a:old\n", "b:second\n", "c:third\n"} {
		if n == 2 {
			c.run("", "queue create post --topic jobs --from end", cli.ExitOK)
		}
		if n > 0 {
			c.run("", "topic delete jobs", cli.ExitOK)
		}
		c.run("", "topic create jobs --partitions 1 --set cleanup.policy=compact", cli.ExitOK)
		c.run(record, "produce jobs --key-delimiter :", cli.ExitOK)
	}
	c.run("", "topic delete-key jobs c --dry-run", cli.ExitOK, "may still have the key")
	c.run("", "queue create mail --topic jobs --from end", cli.ExitOK)
	printed := []string{
		"queue alter mail --add-topic jobs", "queue reset mail --topic jobs -p 0 --to 1",
		"queue alter post --add-topic jobs", "queue reset post --topic jobs -p 0 --to 1",
		"topic undelete jobs --id t17 --as jobs-replaced-t17",
	}
	c.run("", "topic undelete jobs --id t16 --replace", cli.ExitOK, append(printed, "reset QUEUE --topic jobs --to 2")...)
	c.run("d:late\n", "produce jobs --key-delimiter :", cli.ExitOK)
	for _, line := range printed {
		c.run("", line, cli.ExitOK)
	}
	c.run("", "queue list", cli.ExitOK, "mail jobs,jobs-replaced-t18 1 ",
		"post jobs,jobs-replaced-t17,jobs-replaced-t18 at least 1 ") // post has rejoined the third topic
	c.prints("consume jobs-replaced-t17 --until end", "second\n")
	c.run("", "topic delete jobs-replaced-t17", cli.ExitOK)
	for _, erase := range []string{"topic delete-key jobs a", "topic delete jobs --purge"} {
		c.run("", erase, cli.ExitOK, "topic purge jobs-replaced-t17", "topic delete jobs-replaced-t18 --purge")
	}
}
