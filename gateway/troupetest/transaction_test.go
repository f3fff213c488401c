package troupetest_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
	"troupe/partitions/transactions"
	"troupe/simulation/testenv"
)

var errChangedMind = errors.New("changed my mind")

// writeValues returns a transaction function that stores records, keyed by their values, and then
// returns result.
func writeValues(ctx context.Context, topic string, result error, values ...string) func(*client.Tx) error {
	return func(tx *client.Tx) error {
		for _, v := range values {
			if err := tx.Produce(ctx, &client.Record{Topic: topic, Key: []byte(v), Value: []byte(v)}); err != nil {
				return err
			}
		}
		return errors.Join(tx.Flush(ctx), result)
	}
}

// valuesToEnd reads a topic up to its current end.
func valuesToEnd(t *testing.T, c *client.Client, topic string) (values []string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	listed, err := c.ListOffsets(ctx, topic, client.FromEnd())
	if err = errors.Join(err, c.Consume(ctx, topic, client.FromStart())); err != nil {
		t.Fatal(err)
	}
	defer c.Forget(topic)
	ends := map[int32]client.Offset{}
	for _, l := range listed {
		if l.Offset > l.LogStart {
			ends[l.Partition] = l.Offset
		}
	}
	for len(ends) > 0 {
		fetches := c.Poll(ctx)
		if err := fetches.Err(); err != nil {
			t.Fatalf("%v; still waiting for %v", err, ends)
		}
		for _, f := range fetches.Partitions {
			if len(f.Gaps) > 0 {
				t.Errorf("reported as lost: %v", f.Gaps)
			}
			for _, r := range f.Records {
				values = append(values, string(r.Value))
			}
			if f.Next >= ends[f.Partition] {
				delete(ends, f.Partition)
			}
		}
	}
	return values
}

func wantValues(t *testing.T, c *client.Client, topic, want string) {
	t.Helper()
	if got := strings.Join(valuesToEnd(t, c, topic), " "); got != want {
		t.Errorf("%s has %q, want %q", topic, got, want)
	}
}

func wantOutcome(t *testing.T, err error, want ...error) {
	t.Helper()
	for _, w := range want {
		if !errors.Is(err, w) {
			t.Fatalf("got %v, want %v", err, w)
		}
	}
}

func TestTransactions(t *testing.T) {
	t.Parallel()
	broker := troupetest.Start(t)
	for name, test := range map[string]func(*testing.T, *troupetest.Broker, string){
		"aborts": testAborts, "open": testOpenTransaction, "fencing": testTransactFencing, "timeout": testTransactionTimeout,
		"operator": testTransactOperatorAbort, "table": testTableOfTransactions, "lag": testLagBehindMarkers,
		"concurrent": testConcurrentTransactions, "split": testSplitInTransaction,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if _, err := broker.Client(t).CreateTopic(t.Context(), name, 1, nil); err != nil {
				t.Fatal(err)
			}
			test(t, broker, name)
		})
	}
}

func testAborts(t *testing.T, broker *troupetest.Broker, topic string) {
	c, ctx := broker.Client(t), t.Context()
	wantOutcome(t, c.Transact(ctx, writeValues(ctx, topic, nil, "a", "b")), nil)
	wantOutcome(t, c.Transact(ctx, writeValues(ctx, topic, errChangedMind, "error")), client.ErrAborted, errChangedMind)
	wantOutcome(t, c.Transact(ctx, func(tx *client.Tx) error {
		return tx.Produce(ctx, &client.Record{Topic: topic, Value: []byte("unflushed")})
	}), nil)
	wantOutcome(t, c.Transact(ctx, func(tx *client.Tx) error {
		err := writeValues(ctx, topic, nil, "rejected")(tx)
		_ = tx.Produce(ctx, &client.Record{Topic: topic, Value: make([]byte, 2<<20)})
		return err
	}), client.ErrAborted, client.CodeBatchTooLarge)
	cancelled, cancel := context.WithCancel(ctx)
	var leaked *client.Tx
	wantOutcome(t, c.Transact(cancelled, func(tx *client.Tx) error {
		defer cancel()
		leaked = tx
		return writeValues(ctx, topic, nil, "cancelled")(tx)
	}), client.ErrAborted, context.Canceled)
	wantOutcome(t, leaked.Produce(ctx, &client.Record{Topic: topic}), client.ErrTxDone)
	func() {
		defer func() {
			if r := recover(); r != "on purpose" {
				t.Errorf("recovered %v", r)
			}
		}()
		_ = c.Transact(ctx, func(tx *client.Tx) error {
			_ = writeValues(ctx, topic, nil, "panicked")(tx)
			panic("on purpose")
		})
	}()
	wantOutcome(t, c.Transact(ctx, writeValues(ctx, topic, nil, "c")), nil)
	wantValues(t, c, topic, "a b unflushed c")
	wantValues(t, broker.Client(t, client.WithUncommittedReads()), topic, "a b error unflushed rejected cancelled panicked c")
}

func testOpenTransaction(t *testing.T, broker *troupetest.Broker, topic string) {
	c, ctx := broker.Client(t), t.Context()
	wantOutcome(t, c.Transact(ctx, writeValues(ctx, topic, nil, "before")), nil)
	wantOutcome(t, c.Transact(ctx, func(tx *client.Tx) error {
		err := errors.Join(writeValues(ctx, topic, nil, "open")(tx),
			c.ProduceSync(ctx, &client.Record{Topic: topic, Value: []byte("plain")}))
		wantValues(t, c, topic, "before")
		for _, at := range []client.Position{client.FromEnd(), client.FromTime(time.Now().Add(time.Hour))} {
			listed, err := c.ListOffsets(ctx, topic, at)
			if err != nil || fmt.Sprint(listed[0].Offset, listed[0].HighWatermark, listed[0].StableOffset, listed[0].LogEnd) != "1 1 2 4" {
				t.Errorf("offset at %v: %+v, %v", at, listed, err)
			}
		}
		described, describeErr := c.DescribeTopic(ctx, topic)
		wantOutcome(t, describeErr, nil)
		if p := described.Partitions[0]; p.StableOffset() != 2 || p.ReadableEnd() != 1 || p.Transactions.Oldest.ID != tx.ID() {
			t.Errorf("described as %+v", p.Transactions)
		}
		return err
	}), nil)
	wantValues(t, c, topic, "before open plain")
}

func testTransactFencing(t *testing.T, broker *troupetest.Broker, topic string) {
	ctx := t.Context()
	old, successor := broker.Client(t, client.WithTransactionalID(topic)), broker.Client(t, client.WithTransactionalID(topic))
	wantOutcome(t, old.Transact(ctx, func(tx *client.Tx) error {
		return errors.Join(writeValues(ctx, topic, nil, "zombie")(tx),
			successor.Transact(ctx, writeValues(ctx, topic, nil, "successor")))
	}), client.ErrFenced)
	wantOutcome(t, old.Transact(ctx, writeValues(ctx, topic, nil, "zombie")), client.ErrFenced)
	wantOutcome(t, successor.Transact(ctx, writeValues(ctx, topic, nil, "again")), nil)
	wantValues(t, successor, topic, "successor again")
}

func testTransactionTimeout(t *testing.T, broker *troupetest.Broker, topic string) {
	ctx := t.Context()
	c := broker.Client(t, client.WithTransactionalID(topic), client.WithTransactionTimeout(300*time.Millisecond))
	wantOutcome(t, c.Consume(ctx, topic, client.FromStart()), nil)
	err := c.Transact(ctx, func(tx *client.Tx) error {
		err := errors.Join(writeValues(ctx, topic, nil, "slow")(tx),
			c.ProduceSync(ctx, &client.Record{Topic: topic, Value: []byte("plain")}))
		return errors.Join(err, c.Poll(ctx).Err()) // returns when the timeout has released the plain record
	})
	wantOutcome(t, err, client.ErrAborted)
	if !client.Retriable(err) {
		t.Errorf("not retriable: %v", err)
	}
	for client.Retriable(err) {
		err = c.Transact(ctx, writeValues(ctx, topic, nil, "quick"))
	}
	wantOutcome(t, err, nil)
	wantValues(t, c, topic, "plain quick")
	tooLong := broker.Client(t, client.WithTransactionTimeout(2*time.Hour))
	wantOutcome(t, tooLong.Transact(ctx, writeValues(ctx, topic, nil, "x")), client.CodeInvalidTransactionTimeout)
}

func testTransactOperatorAbort(t *testing.T, broker *troupetest.Broker, topic string) {
	c, ctx := broker.Client(t, client.WithTransactionalID(topic)), t.Context()
	for _, abort := range []func(number int64) (*client.AbortedTransaction, error){
		func(n int64) (*client.AbortedTransaction, error) { return c.AbortTransaction(ctx, topic, n) },
		func(n int64) (*client.AbortedTransaction, error) {
			return c.AbortPartitionTransaction(ctx, topic, 0, n)
		},
	} {
		wantOutcome(t, c.Transact(ctx, func(tx *client.Tx) error {
			wantOutcome(t, writeValues(ctx, topic, nil, "stuck")(tx), nil)
			open, err := c.ListTransactions(ctx, "Ongoing")
			if err != nil || !slices.ContainsFunc(open, func(o client.Transaction) bool { return o.ID == topic }) {
				t.Errorf("open transactions: %v, %v", open, err)
			}
			described, err := c.DescribeTransaction(ctx, topic)
			if err != nil || described.State != "Ongoing" || len(described.Partitions) != 1 || described.Partitions[0].Topic != topic {
				t.Fatalf("described as %+v, %v", described, err)
			}
			_, err = abort(described.Number + 1)
			wantOutcome(t, err, client.CodeTransactionState)
			aborted, err := abort(described.Number)
			if err != nil || *aborted != (client.AbortedTransaction{ID: topic, Number: described.Number}) {
				t.Errorf("aborted %+v, %v", aborted, err)
			}
			return nil
		}), client.ErrAborted)
	}
	wantOutcome(t, c.Transact(ctx, writeValues(ctx, topic, nil, "later")), nil)
	wantValues(t, c, topic, "later")
	_, err := c.DescribeTransaction(ctx, "never used")
	wantOutcome(t, err, client.CodeUnknownTransactionalID)
}

func testTableOfTransactions(t *testing.T, broker *troupetest.Broker, topic string) {
	c, ctx := broker.Client(t, client.WithUncommittedReads()), t.Context()
	_, err := c.AlterTopic(ctx, topic, map[string]string{"cleanup.policy": "compact"}, nil)
	wantOutcome(t, err, nil)
	write := func(kept, aborted string) {
		wantOutcome(t, c.Transact(ctx, writeValues(ctx, topic, nil, kept)), nil)
		wantOutcome(t, c.Transact(ctx, writeValues(ctx, topic, errChangedMind, aborted)), client.ErrAborted)
	}
	check := func(want int) *client.Table {
		table, err := c.Table(ctx, topic)
		wantOutcome(t, err, nil)
		t.Cleanup(table.Close)
		if table.Len() != want {
			t.Errorf("a new table has %d keys, want %d", table.Len(), want)
		}
		return table
	}
	write("a", "x")
	table := check(1)
	write("b", "y")
	if err := table.Sync(ctx); err != nil || table.Len() != 2 {
		t.Errorf("the table has %d keys: %v", table.Len(), err)
	}
	wantOutcome(t, broker.Compact(ctx, topic), nil)
	check(2)
	wantValues(t, broker.Client(t), topic, "a b")
}

func testLagBehindMarkers(t *testing.T, broker *troupetest.Broker, topic string) {
	c, ctx := broker.Client(t), t.Context()
	wantOutcome(t, c.Transact(ctx, writeValues(ctx, topic, nil, "a")), nil)
	wantOutcome(t, c.Transact(ctx, writeValues(ctx, topic, errChangedMind, "x")), client.ErrAborted)
	group, err := c.Group(ctx, topic, []string{topic})
	wantOutcome(t, err, nil)
	records := slices.Collect(group.Poll(ctx).Records())
	wantOutcome(t, errors.Join(group.Commit(ctx, records...), group.Close()), nil)
	lag, err := c.GroupLag(ctx, client.GroupLagRequest{Groups: []string{topic}})
	if err != nil || len(records) != 1 || lag.Groups[0].LagSum != (client.LagSum{}) {
		t.Errorf("after %d records the lag is %+v, %v", len(records), lag, err)
	}
}

func testConcurrentTransactions(t *testing.T, broker *troupetest.Broker, topic string) {
	c, ctx := broker.Client(t), t.Context()
	const workers, rounds = 4, 6
	var ids sync.Map
	var wg sync.WaitGroup
	for range workers {
		wg.Go(func() {
			for i := range rounds {
				result := []error{nil, errChangedMind}[i%2]
				err := c.Transact(ctx, func(tx *client.Tx) error {
					ids.Store(tx.ID(), true)
					return writeValues(ctx, topic, result, fmt.Sprint(result))(tx)
				})
				if !errors.Is(err, result) {
					t.Errorf("got %v, want %v", err, result)
				}
			}
		})
	}
	wg.Wait()
	wantValues(t, c, topic, strings.TrimSpace(strings.Repeat("<nil> ", workers*rounds/2)))
	n := 0
	for range ids.Range {
		n++
	}
	if n > workers {
		t.Errorf("%d goroutines used %d transactional ids", workers, n)
	}
}

// Batches that are too large are split, and the broker's recompression keeps them transactional.
func testSplitInTransaction(t *testing.T, broker *troupetest.Broker, topic string) {
	c, ctx := broker.Client(t, client.WithLinger(time.Minute)), t.Context()
	_, err := c.AlterTopic(ctx, topic, map[string]string{"max.message.bytes": "1024", "compression.type": "gzip"}, nil)
	wantOutcome(t, err, nil)
	var values []string
	for i := range 200 {
		values = append(values, fmt.Sprint("value-", i))
	}
	wantOutcome(t, c.Transact(ctx, writeValues(ctx, topic, errChangedMind, values...)), client.ErrAborted, errChangedMind)
	wantOutcome(t, c.Transact(ctx, writeValues(ctx, topic, nil, values...)), nil)
	wantValues(t, c, topic, strings.Join(values, " "))
}

func TestTransactionsWithACLs(t *testing.T) {
	t.Parallel()
	const topic = "read,write topic:orders"
	broker := troupetest.Start(t, troupetest.WithTopic("orders", 1), troupetest.WithUser("ben", "secret", topic),
		troupetest.WithUser("ann", "secret", topic, "write transactional-id:__temporary-*"))
	ctx := t.Context()
	ann, ben := broker.Client(t, client.WithLogin("ann", "secret")), broker.Client(t, client.WithLogin("ben", "secret"))
	wantOutcome(t, ann.Transact(ctx, writeValues(ctx, "orders", nil, "ann")), nil)
	err := ben.Transact(ctx, writeValues(ctx, "orders", nil, "ben"))
	wantOutcome(t, err, client.CodeNotAuthorized)
	if !strings.Contains(err.Error(), "'transactional-id:__temporary-*'") {
		t.Errorf("the error does not name the missing ACL: %v", err)
	}
	for c, want := range map[*client.Client]int{ann: 1, ben: 0} {
		if listed, err := c.ListTransactions(ctx); err != nil || len(listed) != want {
			t.Errorf("listed %v, want %d ids: %v", listed, want, err)
		}
	}
	wantValues(t, ben, "orders", "ann")
}

// copier copies the topic "in" to "out" as a member of a group, and aborts every third transaction.
type copier struct {
	t       *testing.T
	aborts  atomic.Int64
	during  atomic.Pointer[func(*client.Tx)] // called once, by the next transaction that has written
	running sync.WaitGroup
}

func (c *copier) start(ctx context.Context, member *client.Client) {
	group, err := member.Group(ctx, "copier", []string{"in"})
	wantOutcome(c.t, err, nil)
	c.running.Go(func() {
		defer group.Close()
		for n := 0; ctx.Err() == nil; n++ {
			err := group.Transact(ctx, func(tx *client.Tx, fetches client.Fetches) error {
				var values []string
				for r := range fetches.Records() {
					values = append(values, string(r.Value))
				}
				if err := writeValues(ctx, "out", fetches.Err(), values...)(tx); err != nil {
					return err
				}
				if n%3 == 0 {
					c.aborts.Add(1)
					return errChangedMind
				}
				if f := c.during.Swap(nil); f != nil {
					(*f)(tx)
				}
				return nil
			})
			if err != nil && ctx.Err() == nil && !errors.Is(err, errChangedMind) && !client.Retriable(err) {
				c.t.Errorf("the copier stops: %v", err)
				return
			}
		}
	})
}

// Members join and leave, and the coordinator is killed while a transaction is open.
func TestCopyExactlyOnce(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	cluster := troupetest.StartCluster(t, 3, troupetest.WithTopic("in", 4), troupetest.WithTopic("out", 3))
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	c, copies := cluster.Client(t), &copier{t: t}
	defer copies.running.Wait()
	defer cancel()
	wantOutcome(t, c.Consume(ctx, "out", client.FromStart()), nil)
	var want []string
	seen := map[string]bool{}
	feed := func() {
		var records []*client.Record
		for range 20 {
			want = append(want, fmt.Sprint(len(want)))
			records = append(records, &client.Record{Topic: "in", Key: []byte(want[len(want)-1]), Value: []byte(want[len(want)-1])})
		}
		wantOutcome(t, c.ProduceSync(ctx, records...), nil)
	}
	catchUp := func() {
		for feed(); len(seen) < len(want); {
			fetches := c.Poll(ctx)
			wantOutcome(t, fetches.Err(), nil)
			for r := range fetches.Records() {
				seen[string(r.Value)] = true
			}
		}
	}
	first, leave := context.WithCancel(ctx)
	defer leave()
	copies.start(first, cluster.Client(t))
	catchUp()
	feed()
	copies.start(ctx, cluster.Client(t, client.WithTransactionalID("second")))
	catchUp()

	open, killed := make(chan string, 1), make(chan struct{})
	pause := func(tx *client.Tx) {
		open <- tx.ID()
		select {
		case <-killed:
		case <-ctx.Done():
		}
	}
	copies.during.Store(&pause)
	feed()
	var coordinator int
	select {
	case transactionalID := <-open:
		coordinator = cluster.Leader(string(transactions.TopicName), transactions.PartitionOf(transactionalID).Number)
	case <-ctx.Done():
		t.Fatal("no transaction was opened")
	}
	cluster.Kill(t, coordinator)
	close(killed)
	catchUp()
	cluster.Start(t, coordinator)
	feed()
	leave()
	catchUp()

	cancel()
	copies.running.Wait()
	got := valuesToEnd(t, c, "out")
	slices.Sort(got)
	if !slices.Equal(got, slices.Sorted(slices.Values(want))) || copies.aborts.Load() == 0 {
		t.Errorf("%d records were copied as %d, with %d aborts: %v", len(want), len(got), copies.aborts.Load(), got)
	}
}
