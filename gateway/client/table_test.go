package client

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/batch"
	"troupe/partitions/id"

	"github.com/google/go-cmp/cmp"
)

// mirror rebuilds a table from its changes.
type mirror struct {
	t      *testing.T
	mu     sync.Mutex
	values map[string]string
}

func (m *mirror) change(c Change) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if string(c.Old) != m.values[c.Key] || string(c.Old) == string(c.New) {
		m.t.Errorf("key %s changed from %q to %q, but was %q", c.Key, c.Old, c.New, m.values[c.Key])
	}
	m.values[c.Key] = string(c.New)
	if c.New == nil {
		delete(m.values, c.Key)
	}
}

// openTable returns a table of the topic "t", and a function that syncs it and checks its contents.
func openTable(t *testing.T, c *Client, options ...TableOption) (*Table, func(want map[string]string)) {
	t.Helper()
	m := &mirror{t: t, values: map[string]string{}}
	table, err := c.Table(t.Context(), "t", append(options, TableOnChange(m.change))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(table.Close)
	return table, func(want map[string]string) {
		t.Helper()
		if err := table.Sync(t.Context()); err != nil {
			t.Fatal(err)
		}
		got := map[string]string{}
		for key, value := range table.All() {
			got[key] = string(value)
		}
		m.mu.Lock()
		defer m.mu.Unlock()
		if !maps.Equal(got, want) || !maps.Equal(m.values, want) || table.Len() != len(want) {
			t.Fatalf("the table has %v (Len %d) and its changes give %v, want %v", got, table.Len(), m.values, want)
		}
	}
}

// churn writes, deletes and compacts at random, and remembers every value of each key.
type churn struct {
	broker  *fakeBroker
	random  *rand.Rand
	left    int        // steps
	purges  int        // how many more passes may remove tombstones
	history [][]string // by key; "" is a deletion
}

func (c *churn) step() {
	for n := c.random.IntN(8); n > 0 && c.left > 0; n, c.left = n-1, c.left-1 {
		key, value := c.random.IntN(len(c.history)), fmt.Sprint(c.random.Uint64())
		switch c.random.IntN(10) {
		case 0, 1, 2:
			purge := c.random.IntN(3) == 0 && c.purges > 0
			if purge {
				c.purges--
			}
			c.broker.compact(int32(key%2), purge)
			continue
		case 3, 4:
			value = ""
		}
		c.broker.put(int32(key%2), 0, fmt.Sprint(key), value)
		c.history[key] = append(c.history[key], value)
	}
}

// during runs read while the topic changes before every fetch. Each key that read returns must have
// had that value at some time during the call.
func (c *churn) during(t *testing.T, read func() (get func(key int) []byte, keys []int)) {
	t.Helper()
	var first []int
	c.broker.locked(func() {
		c.left, c.purges = 25, maxReloads // each purge causes at most one reload
		c.step()
		for _, values := range c.history {
			first = append(first, len(values)-1)
		}
	})
	get, keys := read()
	for _, key := range keys {
		got := string(get(key))
		c.broker.locked(func() {
			if allowed := c.history[key][first[key]:]; !slices.Contains(allowed, got) {
				t.Errorf("key %d is %q, want one of %q", key, got, allowed)
			}
		})
	}
}

func TestTableAndLookupWhileTheTopicIsCompacted(t *testing.T) {
	for seed := range uint64(60) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { checkTableUnderChurn(t, seed) })
		})
	}
}

func checkTableUnderChurn(t *testing.T, seed uint64) {
	b := newFakeBroker("t", 2)
	w := &churn{broker: b, random: rand.New(rand.NewPCG(seed, 0)), left: 60, purges: 60}
	var keys []int
	for key := range 12 {
		keys, w.history = append(keys, key), append(w.history, []string{""})
	}
	for w.left > 0 {
		w.step()
	}
	b.onFetch = w.step
	c := b.client(t, WithFetchBytes(1))
	for key := range 4 {
		w.during(t, func() (func(int) []byte, []int) {
			found, err := c.Lookup(t.Context(), "t", fmt.Append(nil, key))
			if err != nil {
				t.Fatal(err)
			}
			return func(int) []byte { return append(found, Record{})[0].Value }, []int{key}
		})
	}
	var table *Table
	var check func(map[string]string)
	get := func(key int) []byte {
		value, _ := table.Get(fmt.Sprint(key))
		return value
	}
	w.during(t, func() (func(int) []byte, []int) {
		table, check = openTable(t, c)
		return get, keys
	})
	for range 4 {
		w.during(t, func() (func(int) []byte, []int) {
			if err := table.Sync(t.Context()); err != nil {
				t.Fatal(err)
			}
			return get, keys
		})
	}
	want := map[string]string{}
	b.locked(func() {
		w.left = 0
		for key, values := range w.history {
			if last := values[len(values)-1]; last != "" {
				want[fmt.Sprint(key)] = last
			}
		}
	})
	check(want)
}

func TestTableReloadsOnlyWhenItMust(t *testing.T) {
	for name, row := range map[string]struct {
		change    func(b *fakeBroker, p *fakePartition)
		want      map[string]string
		describes int // to check for purged tombstones, and to reload
	}{
		"it keeps up": {func(b *fakeBroker, _ *fakePartition) {
			b.put(0, 0, "a", "")
			b.put(0, 0, "c", "3")
		}, map[string]string{"b": "2", "c": "3"}, 0},
		"a value was compacted away": {func(b *fakeBroker, _ *fakePartition) {
			b.put(0, 0, "a", "3")
			b.put(0, 0, "a", "4")
			b.compact(0, false)
		}, map[string]string{"a": "4", "b": "2"}, 1},
		"a tombstone has expired": {func(b *fakeBroker, _ *fakePartition) {
			b.put(0, 0, "a", "")
			b.put(0, 0, "c", "3")
			b.compact(0, true)
		}, map[string]string{"b": "2", "c": "3"}, 2},
		"the log start has passed it": {func(b *fakeBroker, p *fakePartition) {
			b.put(0, 0, "a", "")
			b.put(0, 0, "c", "3")
			p.start = p.next - 1
		}, map[string]string{"c": "3"}, 1},
		"a record that it has read was lost": {func(b *fakeBroker, p *fakePartition) {
			p.batches, p.next = p.batches[:1], 1000
			b.put(0, 0, "c", "3")
		}, map[string]string{"a": "1", "c": "3"}, 2},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := newFakeBroker("t", 1)
				b.put(0, 0, "a", "1")
				b.put(0, 0, "b", "2")
				_, check := openTable(t, b.client(t), TableAcceptGaps())
				check(map[string]string{"a": "1", "b": "2"})
				b.locked(func() {
					b.describes = 0
					row.change(b, &b.topics["t"].partitions[0])
				})
				check(row.want)
				if b.describes != row.describes {
					t.Errorf("sent %d DescribeTopic requests, want %d", b.describes, row.describes)
				}
			})
		})
	}
}

func TestTableStopsAtLostRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFakeBroker("t", 1)
		b.put(0, 0, "a", "1")
		running, _ := openTable(t, b.client(t))
		b.locked(func() {
			b.topics["t"].partitions[0].next = 1000
			b.put(0, 0, "b", "2")
		})
		_, loadErr := b.client(t).Table(t.Context(), "t")
		for name, err := range map[string]error{"load": loadErr, "sync": running.Sync(t.Context())} {
			if lost, ok := errors.AsType[*GapError](err); !ok || lost.Gap != (Gap{1, 1000}) {
				t.Errorf("%s: got %v, want the gap", name, err)
			}
		}
	})
}

func TestOnlyTheFirstLoadLimitsReloads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFakeBroker("t", 1)
		b.put(0, 0, "a", "1")
		purges, describes := 100, 0
		b.onFetch = func() { // one purge per DescribeTopic request, however far the reader fetches ahead
			if purges > 0 && describes != b.describes {
				purges, describes = purges-1, b.describes
				b.put(0, 0, "b", "")
				b.put(0, 0, "c", fmt.Sprint(purges))
				b.compact(0, true)
			}
		}
		c := b.client(t)
		_, err := c.Lookup(t.Context(), "t", []byte("a"))
		if err == nil || !strings.Contains(err.Error(), "6 consecutive attempts; raise the topic's delete.retention.ms") {
			t.Errorf("Lookup returned %v", err)
		}

		b.locked(func() { purges = 0 })
		_, check := openTable(t, c)
		b.locked(func() { purges, describes = 4*maxReloads, 0 })
		pass(5 * time.Minute)
		check(map[string]string{"a": "1", "c": "0"})
	})
}

func TestTableFollowsAKeyToANewPartition(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFakeBroker("t", 1)
		for _, key := range []string{"moved", "deleted", "late", "gone"} {
			b.put(0, 10, key, "old")
		}
		b.put(0, 11, "gone", "")
		c := b.client(t)
		table, check := openTable(t, c)
		b.grow("t", 2)
		b.locked(func() {
			b.put(1, 20, "moved", "new")
			b.put(1, 20, "deleted", "")
			b.put(1, 5, "late", "older")
			b.put(1, 20, "racing", "")
		})
		pass(tableRefresh + time.Second) // no Sync: the table finds the partition by itself
		if value, _ := table.Get("moved"); string(value) != "new" {
			t.Errorf("the moved key is %q", value)
		}
		b.locked(func() { b.put(0, 15, "racing", "read after its tombstone") })
		want := map[string]string{"moved": "new", "late": "old"}
		check(want)
		pass(2 * tableRefresh)
		check(want)
		if table.rows.byKey["gone"] != nil || len(table.rows.tombstones) > 0 {
			t.Errorf("tombstones were not discarded: %v", table.rows.tombstones)
		}
		found, err := c.Lookup(t.Context(), "t", []byte("deleted"))
		if err != nil || len(found) != 2 || found[0].Partition != 1 || found[0].Value != nil || string(found[1].Value) != "old" {
			t.Errorf("Lookup returned %+v, %v", found, err)
		}
		if found, err := c.Lookup(t.Context(), "t", []byte("deleted"), 0); err != nil || len(found) != 1 {
			t.Errorf("Lookup in partition 0 returned %+v, %v", found, err)
		}
	})
}

func TestTableOutlivesAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFakeBroker("t", 1)
		b.put(0, 0, "a", "1")
		table, check := openTable(t, b.client(t))
		b.locked(func() { b.down = true })
		b.closeConnections()
		if err := table.Sync(t.Context()); !errors.Is(err, ErrUnreachable) || table.Err() != nil {
			t.Errorf("Sync returned %v and Err %v", err, table.Err())
		}
		b.locked(func() {
			b.put(0, 0, "a", "2")
			b.down = false
		})
		check(map[string]string{"a": "2"})
	})
}

func TestTableWaitsForASlowCallback(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFakeBroker("t", 1)
		b.put(0, 0, "a", "1")
		calls := 0
		table, err := b.client(t).Table(t.Context(), "t", TableOnChange(func(Change) {
			pass(time.Hour)
			calls++
		}))
		if err != nil || calls != 1 {
			t.Fatalf("%v after %d calls", err, calls)
		}
		table.Close()
	})
}

func TestTableStops(t *testing.T) {
	for name, row := range map[string]struct {
		stop func(*fakeBroker, *Client, *Table)
		want error
	}{
		"Close":        {func(_ *fakeBroker, _ *Client, table *Table) { table.Close() }, ErrClosed},
		"Client.Close": {func(_ *fakeBroker, c *Client, _ *Table) { c.Close() }, ErrClosed},
		"recreated": {func(b *fakeBroker, _ *Client, _ *Table) {
			b.locked(func() {
				b.create("t", 1)
				b.topics["t"].partitions[0].next = 1
			})
		}, CodeTopicRecreated},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := newFakeBroker("t", 1)
				b.put(0, 0, "a", "1")
				c := b.client(t)
				table, _ := openTable(t, c)
				row.stop(b, c, table)
				<-table.Done()
				if err := table.Sync(t.Context()); !errors.Is(err, row.want) || !errors.Is(table.Err(), row.want) {
					t.Errorf("Sync returned %v and Err %v, want %v", err, table.Err(), row.want)
				}
				if value, _ := table.Get("a"); string(value) != "1" {
					t.Errorf("the last value is %q", value)
				}
			})
		})
	}
}

func TestLookupDoesNotSkipAnUnreadablePartition(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFakeBroker("t", 2)
		b.put(0, 0, "a", "1")
		b.put(1, 1, "a", "2")
		stored := b.topics["t"].partitions[1].batches[0]
		stored[len(stored)-2] ^= 1
		_, err := b.client(t).Lookup(t.Context(), "t", []byte("a"))
		if !errors.Is(err, CodeNotReady) || !strings.Contains(err.Error(), "partition 1 made no progress") ||
			!strings.Contains(err.Error(), "cannot decode") {
			t.Errorf("got %v", err)
		}
	})
}

// Offsets that compaction removed are not a gap, wherever the consumer starts.
func TestConsumeCompactedBatches(t *testing.T) {
	const far = id.Offset(1<<31 + 20)
	at := func(offset id.Offset) batch.Record { return batch.Record{Offset: offset, Value: []byte("v")} }
	offsets := []id.Offset{2, 5, 9, far}
	for _, from := range []id.Offset{0, 2, 3, 6, 10, 1 << 30, far} {
		synctest.Test(t, func(t *testing.T) {
			b := newFakeBroker("t", 1)
			p := &b.topics["t"].partitions[0]
			p.batches = [][]byte{pack(0, at(2), at(5)), pack(6, at(9)), batch.Hole(10, far), pack(10+1<<31, at(far))}
			p.next = far + 1
			c := b.client(t, WithFetchBytes(1))
			if err := c.Consume(t.Context(), "t", FromOffset(from)); err != nil {
				t.Fatal(err)
			}
			var got []id.Offset
			for !slices.Contains(got, far) {
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				f := c.Poll(ctx)
				cancel()
				if f.Err() != nil || len(f.Partitions[0].Gaps) > 0 {
					t.Fatalf("from %d: %+v", from, f)
				}
				for r := range f.Records() {
					got = append(got, r.Offset)
				}
			}
			first, _ := slices.BinarySearch(offsets, from)
			if !slices.Equal(got, offsets[first:]) {
				t.Errorf("from %d: got offsets %v", from, got)
			}
		})
	}
}

func TestDescribeTopicPages(t *testing.T) {
	b := newFakeBroker("t", describePage+2)
	c := b.client(t)
	all, err := c.DescribeTopic(t.Context(), "t")
	if err != nil || len(all.Partitions) != describePage+2 || all.Partitions[describePage].Partition != describePage {
		t.Fatalf("got %d partitions and %v", len(all.Partitions), err)
	}
	some, err := c.DescribeCompaction(t.Context(), "t", describePage+1, 1, describePage+2)
	want := []protocol.DescribedPartition{all.Partitions[1], all.Partitions[describePage+1]}
	if diff := cmp.Diff(want, some.Partitions); err != nil || diff != "" {
		t.Errorf("%v (-want +got):\n%s", err, diff)
	}
}
