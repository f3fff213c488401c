package released

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"troupe/gateway/client"
	"troupe/partitions/catalog"
)

// exitIncomplete is the exit status of a read that an open transaction has stopped.
const exitIncomplete = 11

// continueTrimming lets a release write several segments behind a half-finished queue and an open
// transaction. This version trims first those segments and then its own. Each time it restarts from the
// base checkpoint alone, which must have the state of both.
func continueTrimming(t *testing.T, p platform, release Release, level int) {
	data := filepath.Join(t.TempDir(), "data")
	b := startBroker(t, newReleasedCLI(t, release).program, data, 1, level, p.store)
	fill := func() {
		b.run(strings.Repeat(strings.Repeat("x", 100_000)+"\n", 80), "produce jobs --compression none")
	}
	b.run("", "topic create jobs --partitions 1")
	b.run("a\nb\nc\n", "produce jobs")
	b.run("", "queue create mail --topic jobs")
	b.run("", "queue work mail --until drained -- cat")
	b.holdTransaction("holder", "jobs")
	fill()
	restart := func() { b = startBroker(t, p.current, data, 1, int(catalog.NewestLevel), p.store) }
	b.kill()
	restart()
	fill()
	files := func(pattern string) []string {
		paths, _ := filepath.Glob(pattern) // the pattern is valid
		return paths
	}
	var bases []string
	for _, start := range []int{50, 150} {
		b.run("", fmt.Sprint("topic trim jobs --before ", start))
		before := bases
		eventually(t, "the trim", func() bool {
			bases = files(filepath.Join(data, "replicas", "*", "base-*[0-9]"))
			return len(bases) == 1 && !slices.Equal(bases, before)
		})
		b.kill()
		for _, path := range files(filepath.Join(filepath.Dir(bases[0]), "checkpoint-*")) {
			if err := os.Remove(path); err != nil {
				t.Fatal(err)
			}
		}
		restart()
		got, err := b.try("", "consume", "jobs", "--until", "end", "--no-wait")
		if exit, ok := errors.AsType[*exec.ExitError](err); got != "" || !ok || exit.ExitCode() != exitIncomplete {
			t.Fatalf("after the trim to %d, %d bytes are readable behind the open transaction: %.500v", start, len(got), err)
		}
		if got := b.run("", "queue describe mail --output json"); !strings.Contains(got, `"accepted": 3`) {
			t.Fatalf("after the trim to %d, the queue is %s", start, got)
		}
	}
	b.run("last\n", "produce jobs --transaction holder") // aborts the open one
	eventually(t, "the remaining records", func() bool {
		return strings.Count(b.run("", "consume jobs --until end"), "\n") == 3+1+160-150+1
	})
}

// holdTransaction writes a record in a transaction that stays open until the test ends.
func (b *brokerProcess) holdTransaction(transactionalID, topic string) {
	c, err := client.New(client.WithBroker(b.address), client.WithTransactionalID(transactionalID),
		client.WithTransactionTimeout(10*time.Minute))
	if err != nil {
		b.t.Fatal(err)
	}
	ctx, results := b.t.Context(), make(chan error, 2)
	context.AfterFunc(ctx, func() { c.Close() })
	go func() {
		results <- c.Transact(ctx, func(tx *client.Tx) error {
			results <- errors.Join(tx.Produce(ctx, &client.Record{Topic: topic, Value: []byte("open")}), tx.Flush(ctx))
			<-ctx.Done()
			return ctx.Err()
		})
	}()
	if err := <-results; err != nil {
		b.t.Fatal(err)
	}
}
