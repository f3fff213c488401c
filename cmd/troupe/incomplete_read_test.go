package main

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/client"
	"troupe/gateway/troupetest"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// stops checks that a command prints want, and then exits as incomplete.
func (c transactionTest) stops(line, want, reason string) {
	c.t.Helper()
	if got := c.run("", line, cli.ExitIncomplete, reason); got != want {
		c.t.Errorf("troupe %s printed %q, want %q", line, got, want)
	}
}

func TestReadersStopBeforeDeletedRecords(t *testing.T) {
	t.Parallel()
	c := transactionTest{t, troupetest.Start(t, troupetest.WithTopic("t", 1)).Addr()}
	c.run("a\nb\nc\nd\ne\n", "produce t", cli.ExitOK)
	c.prints("consume t --group g -n 1", "a\n")
	if _, err := c.client().DeleteRecords(t.Context(), "t", map[int32]id.Offset{0: 3}); err != nil {
		t.Fatal(err)
	}
	for _, line := range []string{
		"consume t --from 1 --until end", "consume t --from 1 -p 0 -n 2", "consume t --group g --from end -n 2",
	} {
		for range 2 { // the group has not moved
			c.stops(line, "", "offsets 1 to 2 were deleted")
		}
		c.prints(line+" --accept-gaps", "d\ne\n")
	}
	c.prints("consume t --until end", "d\ne\n")
	c.prints("consume t --from 1 --until 1", "")
}

func (c transactionTest) client(options ...client.Option) *client.Client {
	c.t.Helper()
	broker, err := client.New(append(options, client.WithBroker(c.broker))...)
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { broker.Close() })
	return broker
}

func TestReadersStopBeforeLostRecords(t *testing.T) {
	t.Parallel()
	c := transactionTest{t, troupetest.Start(t).Addr()}
	native := c.client()
	created, err := native.RestoreTopic(t.Context(), client.ExportedTopic{Topic: "t", Partitions: 1, Backup: 7, Mirror: true})
	if err != nil {
		t.Fatal(err)
	}
	at := func(offset id.Offset) []byte {
		builder := batch.NewBuilder(batch.None)
		builder.Append(1000*id.Timestamp(1+offset), fmt.Append(nil, "k", offset), fmt.Append(nil, offset), nil)
		built, err := builder.Build(batch.NoProducer, batch.NoEpoch, batch.NoSequence)
		if err != nil {
			t.Fatal(err)
		}
		batch.Stamp(built, offset, 1)
		return built
	}
	// Offset 1 was compacted, whereas 3, 4 and 6 are gaps.
	if _, err := native.RestoreRecords(t.Context(), &client.RestoreRecordsRequest{
		Topic: "t", TopicID: created.TopicID, Next: 8, Batches: [][]byte{at(0), batch.Hole(1, 2), at(2), at(5), at(7)},
	}); err != nil {
		t.Fatal(err)
	}
	c.stops("consume t --until end", "0\n2\n", "starting at offset 3")
	c.stops("consume t --from 5", "5\n", "starting at offset 6")
	for _, rest := range []string{" --until end", " -n 1", " --group timed -n 1"} { // the lookup finds offset 5
		c.stops("consume t --from 1970-01-01T00:00:04Z"+rest, "", "starting at offset 3")
	}
	c.prints("consume t --from 1970-01-01T00:00:04Z --until end --accept-gaps", "5\n7\n")
	c.prints("consume t --from 1970-01-01T00:00:02Z --until 3", "2\n")
	c.prints("consume t --until 3", "0\n2\n")
	c.prints("consume t -n 2", "0\n2\n")
	c.prints("consume t --until end --accept-gaps", "0\n2\n5\n7\n")
	c.prints("consume t --until 4 --accept-gaps", "0\n2\n")

	c.stops("topic get t k5", "", "starting at offset 6")
	c.stops("topic get t k3", "", "--accept-gaps")
	c.prints("topic get t k5 --accept-gaps", "5\n")
	c.prints("topic get t k7", "7\n")

	c.stops("consume t --group g -n 4", "0\n2\n", "starting at offset 3")
	c.stops("consume t --group g -n 2", "", "starting at offset 3")
	c.prints("consume t --group g -n 2 --accept-gaps", "5\n7\n")

	if err := native.Consume(t.Context(), "t", client.FromStart()); err != nil {
		t.Fatal(err)
	}
	var got []string
	for r, err := range native.Records(t.Context()) {
		if lost, ok := errors.AsType[*client.GapError](err); ok {
			got = append(got, fmt.Sprint(lost.Gap))
		} else if err != nil {
			t.Fatal(err)
		} else if got = append(got, string(r.Value)); r.Offset == 7 {
			break
		}
	}
	if got, want := strings.Join(got, " "), "0 2 {3 5} 5 {6 7} 7"; got != want {
		t.Errorf("the client's iterator yields %q, want %q", got, want)
	}
}

func TestReadersWaitForOpenTransactions(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{"consume t --until end": "old\nopen\nnew\n", "topic get t ann": "new\n"} {
		t.Run(line, func(t *testing.T) {
			t.Parallel()
			c := transactionTest{t, troupetest.Start(t, troupetest.WithTopic("t", 1)).Addr()}
			c.run("ann:old\n", "produce t --key-delimiter :", cli.ExitOK)
			var out strings.Builder
			notices, problems := io.Pipe()
			code, lines := -1, bufio.NewScanner(notices)
			err := c.client(client.WithTransactionalID("import")).Transact(t.Context(), func(tx *client.Tx) error {
				err := tx.Produce(t.Context(), &client.Record{Topic: "t", Value: []byte("open")})
				err = errors.Join(err, tx.Flush(t.Context()))
				c.run("ann:new\n", "produce t --key-delimiter :", cli.ExitOK)
				go func() {
					defer problems.Close()
					code = execute(t.Context(), strings.Fields(line+" --broker "+c.broker), nil, &out, problems)
				}()
				if lines.Scan(); !strings.Contains(lines.Text(), `waiting for the newest records: the open transaction of "import"`) {
					t.Errorf("the first notice is %q", lines.Text())
				}
				return err
			})
			if err != nil {
				t.Fatal(err)
			}
			for lines.Scan() {
				t.Errorf("then: %s", lines.Text())
			}
			if code != cli.ExitOK || out.String() != want {
				t.Errorf("exit %d with %q, want %q", code, &out, want)
			}
		})
	}
}

func TestGroupMissesNothingInPartitionsThatItHasNotRead(t *testing.T) {
	t.Parallel()
	c := transactionTest{t, troupetest.Start(t, troupetest.WithTopic("t", 2), troupetest.WithTopic("grows", 1)).Addr()}
	c.run("a\n", "produce t --partition 0", cli.ExitOK)
	c.prints("consume t --group g -n 1", "a\n")
	c.run("b\nc\nd\n", "produce t --partition 1", cli.ExitOK)
	c.run("", "topic trim t --partition 1 --before 2", cli.ExitOK)
	c.stops("consume t --group g -n 1", "", "deleted")

	c.run("a\nb\n", "produce grows", cli.ExitOK)
	c.prints("consume grows --group h --from 1 -n 1", "b\n")
	c.run("", "topic alter grows --partitions 2", cli.ExitOK)
	c.run("c\nd\n", "produce grows --partition 1", cli.ExitOK)
	c.prints("consume grows --group h --from 1 -n 1", "c\n")

	c.run("e\nf\ng\n", "produce grows --partition 0", cli.ExitOK)
	c.prints("consume grows --group short --from 4 -n 1", "g\n")
	c.run("h\n", "produce grows --partition 1", cli.ExitOK)
	c.prints("consume grows --group short --from 4 -n 1", "h\n")
}

func TestQueueCommandsSayWhatTheyWaitForOrSkip(t *testing.T) {
	t.Parallel()
	c := transactionTest{t, troupetest.Start(t, troupetest.WithTopic("t", 1)).Addr()}
	c.run("", "queue create q --topic t", cli.ExitOK)
	c.run("a\nb\n", "produce t", cli.ExitOK)
	c.run("", "queue reset q --to 1", cli.ExitOK, "skips up to 1 unfinished record")
	c.run("", "queue reset q --to end", cli.ExitOK)
	err := c.client(client.WithTransactionalID("import")).Transact(t.Context(), func(tx *client.Tx) error {
		err := errors.Join(tx.Produce(t.Context(), &client.Record{Topic: "t"}), tx.Flush(t.Context()))
		c.run("c\n", "produce t", cli.ExitOK)
		c.run("", "queue describe q", cli.ExitOK, "an open transaction hides the next records")
		c.run("", "queue list", cli.ExitOK, "behind a transaction")
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestFailedProduceSaysWhereTheTopicIsIncomplete(t *testing.T) {
	t.Parallel()
	c := transactionTest{t, troupetest.Start(t, troupetest.WithTopic("t", 1)).Addr()}
	c.run("a\nb\n"+strings.Repeat("x", 2<<20)+"\nc\n", "produce t", cli.ExitFailed, "only before record 3")
}
