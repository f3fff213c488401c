package main

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	recordscmd "troupe/cmd/troupe/internal/command/records"
	"troupe/gateway/client"
	"troupe/gateway/tools/position"
	"troupe/simulation/testenv"
)

func TestTransactions(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	broker := startBroker(t).Gateway
	for name, test := range map[string]func(*testing.T, transactionTest){
		"commit": testProduceTransaction, "open": testOpenTransaction, "input": testTransactionInput,
		"errors": testTransactionErrors, "trim": testTrimAfterTransaction,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := transactionTest{t, broker}
			c.run("", "topic create "+name+" --partitions 1", cli.ExitOK)
			test(t, c)
		})
	}
}

type transactionTest struct {
	t      *testing.T
	broker string
}

// run checks a command's exit code, and that its output has each text, ignoring how it is spaced.
func (c transactionTest) run(in, line string, code int, texts ...string) string {
	c.t.Helper()
	r := troupe(c.t, in, append(strings.Fields(line), "--broker="+c.broker)...)
	all := strings.Join(strings.Fields(r.out+r.problems), " ")
	if r.code != code {
		c.t.Fatalf("troupe %s: exit %d, want %d\n%s%s", line, r.code, code, r.out, r.problems)
	}
	for _, text := range texts {
		if !strings.Contains(all, text) {
			c.t.Errorf("troupe %s: missing %q in\n%s%s", line, text, r.out, r.problems)
		}
	}
	return r.out
}

func (c transactionTest) prints(line, want string) {
	c.t.Helper()
	if got := c.run("", line, cli.ExitOK); got != want {
		c.t.Errorf("troupe %s printed %q, want %q", line, got, want)
	}
}

func testProduceTransaction(t *testing.T, c transactionTest) {
	c.run("a\nb\n", "produce commit --transaction import", cli.ExitOK, "wrote 2 records")
	c.run("c\n", "produce commit --transaction import --output json", cli.ExitOK, `"acknowledged": 1`)
	c.prints(`consume commit --until end --format %o=%v,`, "0=a,1=b,3=c,")
	c.prints("consume commit --until 5", "a\nb\nc\n") // offset 4 is a marker
	c.prints("consume commit --from 4 --until 5", "")
	c.prints("consume commit --partition 0 --from 5 --until end", "")
	c.prints("consume commit --until end --uncommitted", "a\nb\nc\n")
	c.prints("consume commit --group readers -n 3", "a\nb\nc\n")
	c.run("", "group describe readers", cli.ExitOK, "total lag is 0 records")
	c.run("", "topic describe commit --output json", cli.ExitOK, `"last_stable_offset": 5`, `"readable_end": 4`)
	c.run("", "transaction list", cli.ExitOK, "import CompleteCommit - 1m0s producer")
	c.run("", "transaction abort import", cli.ExitFailed)
	c.prints("consume commit --until end", "a\nb\nc\n")
	c.run("", "topic trim commit --before 5 --dry-run", cli.ExitOK)
}

// A segment leaves the disk only if the log start passes its markers too.
func testTrimAfterTransaction(_ *testing.T, c transactionTest) {
	const trim = "topic trim trim --before end"
	c.run("a\nb\n", "produce trim --transaction trim", cli.ExitOK)
	c.prints("consume trim -n 2", "a\nb\n")
	c.run("", trim+" --output json", cli.ExitOK, `"log_start": 3`, `"high_watermark": 3`, `"deleted": 2`)

	c.run("c\n", "produce trim --transaction trim", cli.ExitOK)
	c.prints("consume trim -n 1", "c\n")
	c.run("", "group reset trimmed --topic trim --to 4", cli.ExitOK)
	c.run("", trim, cli.ExitOK, "group trimmed needs", "--partition 0 --before 5", "RECORDS 0 3 4 1")
	c.run("", "group delete trimmed", cli.ExitOK)
	c.run("", trim, cli.ExitOK, "RECORDS 0 4 5 0")
}

func testOpenTransaction(t *testing.T, c transactionTest) {
	c.run("before\n", "produce open", cli.ExitOK)
	producer, err := client.New(client.WithBroker(c.broker), client.WithTransactionalID("payments"),
		client.WithTransactionTimeout(time.Hour))
	if err != nil {
		t.Fatal(err)
	}
	defer producer.Close()
	for _, abort := range []string{"payments", "--partition open/0"} {
		err := producer.Transact(t.Context(), func(tx *client.Tx) error {
			err := tx.Produce(t.Context(), &client.Record{Topic: "open", Value: []byte("aborted")})
			if err = errors.Join(err, tx.Flush(t.Context())); err != nil {
				t.Fatal(err)
			}
			if abort == "payments" {
				checkHeldPartition(t, c, producer)
			} else { // only the abort will bring the partition to this bound
				scan := recordscmd.NewTopicScan(func(r *client.Record) { t.Errorf("read %+v", r) })
				from := position.Position{Kind: position.Offset, Offset: 4}
				if err := scan.Begin(t.Context(), producer, "open", from, recordscmd.Bound{Offset: 6}, nil); err != nil {
					t.Fatal(err)
				}
				defer func() {
					ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
					defer cancel()
					if err := scan.Run(ctx, producer); err != nil {
						t.Errorf("scan past aborted records: %v", err)
					}
				}()
			}
			c.run("", "transaction abort --number 999999 "+abort, cli.ExitFailed)
			c.run("", "transaction abort "+abort, cli.ExitOK, "aborted transaction", "of payments")
			c.run("", "transaction describe payments", cli.ExitOK, "an operator aborted it")
			return nil
		})
		if err == nil {
			t.Fatal("an aborted transaction was committed")
		}
	}
	c.prints("consume open --until end", "before\nbehind\n")
	c.prints("consume open --until end --uncommitted", "before\naborted\nbehind\naborted\n")
	if out := c.run("", "topic describe open", cli.ExitOK); strings.Contains(out, "HELD BY") {
		t.Errorf("no transaction is open:\n%s", out)
	}
}

func checkHeldPartition(t *testing.T, c transactionTest, broker *client.Client) {
	c.run("behind\n", "produce open", cli.ExitOK)
	const blocked = `the open transaction of "payments" holds back partition 0 at offset 1`
	if got := c.run("", "consume open --no-wait", cli.ExitIncomplete, "newer records were not read: "+blocked); got != "before\n" {
		t.Errorf("printed %q", got)
	}
	c.prints("consume open --until 1 --no-wait", "before\n")
	c.prints("consume open --until end --uncommitted", "before\naborted\nbehind\n")
	c.run("", "topic describe open", cli.ExitOK, "HELD BY NUMBER OPEN FOR 0 1 1 payments")
	c.run("", "transaction list --open", cli.ExitOK, "payments Ongoing")
	c.run("", "transaction describe payments", cli.ExitOK, "has been open for", "TOPIC PARTITION open 0")
	c.run("", "transaction describe payments --output json", cli.ExitOK, `"timeout_ms": 3600000`, `"topic": "open"`)
	notices := func(after time.Duration) string {
		return strings.Join(view.TransactionNotices(t.Context(), broker, time.Now().Add(after)), "\n")
	}
	if got := notices(-time.Hour); got != "" {
		t.Errorf("notices about short transactions: %s", got)
	}
	for began := time.Now(); !strings.Contains(notices(time.Hour), "blocks read_committed consumers of open/0"); {
		if time.Since(began) > time.Minute { // each attempt has a short timeout
			t.Fatalf("notices: %s", notices(time.Hour))
		}
	}
}

// testTransactionInput checks that input that fails or is interrupted commits nothing.
func testTransactionInput(t *testing.T, c transactionTest) {
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	blocked, unblock := io.Pipe()
	defer unblock.Close()
	for _, rest := range []io.Reader{iotest.ErrReader(io.ErrClosedPipe), interruptingReader{interrupt, blocked}} {
		var problems strings.Builder
		in := io.MultiReader(strings.NewReader(strings.Repeat("line\n", 100_000)), rest)
		code := execute(ctx, strings.Fields("produce input --transaction input --broker="+c.broker), in, io.Discard, &problems)
		if code != cli.ExitFailed || !strings.Contains(problems.String(), "no records were committed") {
			t.Errorf("exit %d: %s", code, &problems)
		}
		c.run("after\n", "produce input", cli.ExitOK)
	}
	c.prints("consume input --until end", "after\nafter\n")
}

// interruptingReader interrupts the command, and then blocks like a terminal.
type interruptingReader struct {
	interrupt func()
	blocked   io.Reader
}

func (r interruptingReader) Read(b []byte) (int, error) {
	r.interrupt()
	return r.blocked.Read(b)
}

func testTransactionErrors(t *testing.T, c transactionTest) {
	for _, line := range []string{
		"produce errors --transaction=", "produce errors --transaction x --acks none", "transaction abort",
		"produce errors --transaction x --partition 0 --expect-end 0", "produce errors --transaction-timeout 1s",
		"produce errors --transaction x --transaction-timeout 0s", "transaction abort x --partition errors/0",
		"transaction abort --partition errors", "transaction abort x --number -1", "transaction describe",
	} {
		c.run("a\n", line, cli.ExitUsage)
	}
	c.run("a\n", "produce errors --transaction x --transaction-timeout 2h", cli.ExitFailed, "timeout")
	c.run("a\n", "produce missing --transaction x", cli.ExitFailed, "missing")
	c.run("", "topic create elsewhere", cli.ExitOK)
	c.run("a\n", "produce elsewhere --transaction somebody", cli.ExitOK) // so that coordinators exist
	if r := troupe(t, "", "transaction", "describe", "nobody", "--broker="+c.broker); r.code != cli.ExitFailed ||
		strings.Count(r.problems, "nobody") != 1 {
		t.Errorf("the error must name the id once; exit %d: %s", r.code, r.problems)
	}
	c.run("", "transaction abort --partition errors/0", cli.ExitFailed)
	c.prints("consume errors --until end --uncommitted", "")
}
