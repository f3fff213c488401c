package client

import (
	"context"
	"fmt"
	"iter"
	"sync"
	"time"
)

// A Table is an in-memory view of a topic: the newest value of each key. It follows the topic in
// the background, through broker restarts and added partitions. It is safe for concurrent use.
//
// A tombstone (a nil value) deletes its key, and records without a key are ignored. If a key occurs
// in several partitions, the last record of each is considered and the one with the latest
// timestamp wins; see [Client.Lookup].
//
// If the table falls so far behind that it may have missed a tombstone (delete.retention.ms), or if
// unread records were deleted, it reloads the partition. It serves the previous values until the
// reload is complete. Retention that deletes records which the table has already read does not
// remove their keys.
//
// If a partition has lost records, the table stops with a [*GapError]; see [TableAcceptGaps].
type Table struct {
	changelog  *changelog
	onChange   func(Change)
	acceptGaps bool
	stopped    sync.WaitGroup

	mu    sync.RWMutex
	rows  tableRows
	ready bool // the first load is complete, and changes are reported
}

// A Change describes a new value or the deletion of a key. The slices must not be modified.
type Change struct {
	Key string
	Old []byte // nil if the key did not exist
	New []byte // nil if the key was deleted
}

// A TableOption configures a [Table].
type TableOption func(*Table)

// TableOnChange sets a function that is called for each key of the initial contents, before
// [Client.Table] returns, and then for each change, once [Table.Get] shows it. Values that were
// compacted away before the table read them are skipped.
//
// Calls are made one at a time, in offset order for each key, and the table reads nothing until a
// call returns. The function must not call [Table.Sync] or [Table.Close].
func TableOnChange(f func(Change)) TableOption { return func(t *Table) { t.onChange = f } }

// TableAcceptGaps makes a table use the records that remain after a loss, so its values may be outdated.
// It reloads a partition that loses records while it runs.
func TableAcceptGaps() TableOption { return func(t *Table) { t.acceptGaps = true } }

// tableRefresh is the interval at which a Table looks for new partitions and discards tombstones.
const tableRefresh = 10 * time.Second

// Table reads a topic into a [Table] and returns it once it has reached the current end of every
// partition. ctx applies only to this first load, which fails if it makes no progress for the
// request timeout, or if six consecutive reads of a partition take longer than delete.retention.ms
// and may have missed a tombstone. The caller must call [Table.Close] when done.
//
// The table reads committed records, so it stops before the oldest open transaction of a partition.
// Call [Table.Sync] if it must include the records that were written behind that transaction.
//
// The topic is normally compacted, but need not be. The table does not use a consumer group, and is
// independent of [Client.Consume].
//
// Error codes: UNKNOWN_TOPIC_OR_PARTITION and NOT_AUTHORIZED.
func (c *Client) Table(ctx context.Context, topic string, options ...TableOption) (*Table, error) {
	t := &Table{rows: newTableRows()}
	for _, option := range options {
		option(t)
	}
	known, err := c.topics.learn(ctx, topic)
	if err != nil {
		return nil, err
	}
	if err := t.open(ctx, c, known, nil); err != nil {
		return nil, err
	}
	t.spawn(t.refresh)
	return t, nil
}

// open loads the given partitions, or all if there are none.
func (t *Table) open(ctx context.Context, c *Client, known *topic, partitions []int32) error {
	t.changelog = newChangelog(c, known, partitions, t)
	t.changelog.acceptGaps = t.acceptGaps
	t.spawn(t.changelog.run)
	if err := t.changelog.awaitLoad(ctx); err != nil {
		t.Close()
		return err
	}
	return nil
}

// spawn starts a goroutine that Close waits for. After Client.Close, the table has ended anyway.
func (t *Table) spawn(f func()) {
	t.stopped.Add(1)
	if !t.changelog.client.run(func() { defer t.stopped.Done(); f() }) {
		t.stopped.Done()
	}
}

// Get returns the value of a key and reports whether the key exists. The value must not be modified.
func (t *Table) Get(key string) ([]byte, bool) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	value := t.rows.newest(key).liveValue()
	return value, value != nil
}

// Len returns the number of keys.
func (t *Table) Len() int {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.rows.live
}

// All returns an iterator over a snapshot of the keys and values, in no particular order. The
// snapshot is taken when the iteration starts. The values must not be modified.
func (t *Table) All() iter.Seq2[string, []byte] {
	return func(yield func(string, []byte) bool) {
		t.mu.RLock()
		all := t.rows.contents()
		t.mu.RUnlock()
		for _, c := range all {
			if !yield(c.Key, c.New) {
				return
			}
		}
	}
}

// Sync waits until the table reflects every record that was committed before the call, by any
// producer, and the [TableOnChange] function has returned for it. With the default [AcksQuorum], a
// program that calls Sync after [Client.ProduceSync] reads its own writes.
//
// An open transaction hides all later records of its partitions. Sync waits for such a transaction
// to end, and returns a [*BlockedError] if it is still open after the request timeout or when ctx is
// done. It does not wait if it can confirm that the transaction hides only its own records, which
// requires the permission to describe the transactional id, and at most 1 MiB of them per partition.
//
// Sync also fails if ctx is done or the table makes no progress for the request timeout. The table
// remains usable unless [Table.Err] is set.
func (t *Table) Sync(ctx context.Context) error { return t.changelog.sync(ctx) }

// Done returns a channel that is closed when the table has stopped following the topic.
func (t *Table) Done() <-chan struct{} { return t.changelog.ctx.Done() }

// Err returns nil while the table follows the topic. Afterwards it returns the reason: [ErrClosed],
// or a permanent error such as the topic's deletion or the loss of a permission. The table keeps
// its last contents. An unreachable cluster is not a permanent error; use [Table.Sync] to detect it.
func (t *Table) Err() error { return t.changelog.err() }

// Close stops the table and waits for a running [TableOnChange] function to return. Calling Close
// again has no effect.
func (t *Table) Close() {
	t.changelog.stop(fmt.Errorf("%s: %w", t.changelog.action, ErrClosed))
	t.stopped.Wait()
}

// refresh syncs periodically, which finds new partitions. After a sync, no partition has an unread
// value that is older than the tombstones from before it, so those can be discarded.
func (t *Table) refresh() {
	ctx := t.changelog.ctx
	for wait(ctx, ctx, tableRefresh) == nil {
		_ = t.discardTombstones(ctx) // retried in the next round; Err reports a permanent error
	}
}

func (t *Table) discardTombstones(ctx context.Context) error {
	t.mu.Lock()
	round := t.rows.nextRound()
	t.mu.Unlock()
	if err := t.Sync(ctx); err != nil {
		return err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.rows.discardTombstones(round)
	return nil
}

// update changes the rows, and then reports the changes without holding the lock.
func (t *Table) update(change func()) {
	t.mu.Lock()
	t.rows.tracking = t.ready && t.onChange != nil
	change()
	changes := t.rows.changes
	t.rows.changes = nil
	t.mu.Unlock()
	for _, c := range changes {
		if t.Err() != nil {
			return
		}
		t.onChange(c)
	}
}

// beginLoad, apply, endLoad and loaded implement changelogState.

func (t *Table) beginLoad(partition int32) { t.update(func() { t.rows.beginLoad(partition) }) }
func (t *Table) apply(records []Record)    { t.update(func() { t.rows.apply(records) }) }
func (t *Table) endLoad(partition int32)   { t.update(func() { t.rows.endLoad(partition) }) }

func (t *Table) loaded() {
	t.update(func() {
		t.ready = true
		if t.onChange != nil {
			t.rows.changes = t.rows.contents()
		}
	})
}
