package actors

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/partitions/transactions"
)

// transactingCluster is a walCluster with one transactional producer. Each record has its own key.
type transactingCluster struct {
	*walCluster
	writer             transactions.Writer
	written, committed []string
}

func newTransactingCluster(t *testing.T) *transactingCluster {
	c := &transactingCluster{walCluster: newWALCluster(t, 4, Limits{})}
	init := &transactions.Init{ID: "t", TimeoutMillis: 600_000, Writer: transactions.NoWriter}
	c.writer = transact[*transactions.Initialized](c.brokers[0], init).Writer
	return c
}

// begin opens a transaction with one record.
func (c *transactingCluster) begin() {
	key, builder := fmt.Sprint("key-", len(c.written)), batch.NewBuilder(batch.None)
	builder.Append(id.Timestamp(len(c.written)), []byte(key), []byte("value"), nil)
	records, err := builder.BuildTransactional(c.writer.Producer, c.writer.Epoch, 0)
	if err != nil {
		c.t.Fatal(err)
	}
	c.until("written", func() bool {
		got := &responses[partitions.ProduceAnswer]{}
		c.leader(c.p).node.Router().Produce(c.p, partitions.Produce{
			Batch: records, Acks: partitions.AcksQuorum, ExpectEnd: partitions.NoExpectation,
			Transaction: partitions.Transactional{ID: "t", Add: true},
		}, got.take)
		c.until("answered", func() bool { return len(got.all) > 0 })
		return got.only(c.t).Err == nil
	})
	c.written = append(c.written, key)
}

func (c *transactingCluster) end(commit bool) {
	c.writer = transact[*transactions.Ended](c.brokers[0], &transactions.End{ID: "t", Writer: c.writer, Commit: commit, Bump: true}).Writer
	c.until("the marker is applied", func() bool { return c.local(c.leader(c.p)).OpenTransactions == 0 })
	if commit {
		c.committed = append(c.committed, c.written[len(c.written)-1])
	}
}

func (c *transactingCluster) alternate(n int) {
	for i := range n {
		c.begin()
		c.end(i%2 == 0)
	}
}

// read returns the keys that a broker serves, and its last response.
func (c *transactingCluster) read(b *testBroker, i partitions.Isolation) (keys []string, a partitions.FetchAnswer) {
	for at := id.Offset(0); ; {
		got := &responses[partitions.FetchAnswer]{}
		b.node.Router().Fetch(c.p, partitions.Fetch{Offset: at, MaxBytes: 300, Isolation: i}, got.take)
		c.until("answered", func() bool { return len(got.all) > 0 })
		a = got.only(c.t)
		if a.Err != nil || len(a.Batches) == 0 {
			return keys, a
		}
		for _, raw := range a.Batches {
			h, _ := batch.ParseHeader(raw)
			if records, _ := batch.Decode(nil, raw, 1<<20); !h.Control() {
				for _, r := range records {
					keys = append(keys, string(r.Key))
				}
			}
			at = h.NextOffset()
		}
	}
}

// awaitCommitted retries a read until it succeeds. Every attempt must return only committed records.
func (c *transactingCluster) awaitCommitted(b *testBroker) {
	c.t.Helper()
	c.until("the read succeeds", func() bool {
		keys, a := c.read(b, partitions.ReadCommitted)
		if errors.Is(a.Err, partitions.ErrDamaged) || errors.Is(a.Err, partitions.ErrAbortedFile) ||
			!slices.Equal(keys, c.committed[:min(len(keys), len(c.committed))]) {
			c.t.Fatalf("got %v, want %v: %v", keys, c.committed, a.Err)
		}
		return a.Err == nil && len(keys) == len(c.committed)
	})
}

func (c *transactingCluster) removeAbortedFile(b *testBroker) {
	paths, _ := filepath.Glob(filepath.Join(c.disks[b].path, "replicas", "*", "aborted-*"))
	if len(paths) < 2 || os.Remove(paths[0]) != nil {
		c.t.Fatalf("cannot remove one of the files %v", paths)
	}
}

func TestIsolationBetweenBrokers(t *testing.T) {
	c := newTransactingCluster(t)
	c.alternate(2)
	c.begin()
	remote, want := c.brokers[0], partitions.Withheld{Unstable: 1, Unreadable: 4}
	for isolation, keys := range [][]string{partitions.ReadCommitted: c.committed, partitions.ReadUncommitted: c.written} {
		if got, a := c.read(remote, partitions.Isolation(isolation)); !slices.Equal(got, keys) || a.Withheld != want {
			t.Errorf("isolation %d: got %v and %+v, want %v", isolation, got, a, keys)
		}
	}
	var listed responses[partitions.OffsetAnswer]
	var described responses[partitions.Status]
	remote.node.Router().ListOffsets(c.p, partitions.ListOffsets{
		At: partitions.OffsetAtTime, Time: 0, Isolation: partitions.ReadUncommitted,
	}, listed.take)
	remote.node.Router().Describe(c.p, described.take)
	c.until("answered", func() bool { return len(listed.all) > 0 && len(described.all) > 0 })
	if a := listed.only(t); !a.Found() || a.Withheld != want {
		t.Errorf("got %+v", a)
	}
	s, local := described.only(t), c.local(c.leader(c.p))
	if s.Withheld != want || s.OpenTransactions != 1 || s.OldestTransaction != local.OldestTransaction {
		t.Errorf("got %+v, want %+v", s, local)
	}
}

func TestAbortedRangesSurviveLostFilesAndMoves(t *testing.T) {
	c := newTransactingCluster(t)
	c.alternate(10)
	c.removeAbortedFile(c.leader(c.p))
	c.awaitCommitted(c.brokers[0])

	// A pass also hits the lost file, and its result replaces the entries.
	c.pass(3 * time.Second)
	c.removeAbortedFile(c.followers()[0])
	c.compact(c.brokers[1:]...)
	c.alternate(6)
	c.assign(c.brokers[0], c.brokers[1], c.brokers[2])
	for _, b := range c.brokers[:3] {
		c.until("the broker leads", func() bool {
			leader := c.leader(c.p)
			leader.node.router.find(c.p).submit(&transferRequest{to: b.node.router.find(c.p).replica, done: func(transferResponse) {}})
			return leader == b
		})
		c.awaitCommitted(b)
	}
}

// The optional fields follow the bytes that older brokers know.
func TestIsolationFrames(t *testing.T) {
	const withheld = "0100000000000000" + "0200000000000000"
	w := partitions.Withheld{Unstable: 1, Unreadable: 2}
	request := func(q forwarded) []byte {
		frame := requestFrame(3, id.Partition{Topic: 16}, q, 0)
		setNumber(frame, 1)
		return frame
	}
	head := func(what byte) peerRequest { return peerRequest{number: 1, kindNumber: what} }
	open := partitions.OpenTransaction{ID: "t", Producer: 4, Number: 5, First: 6, Started: 7, Epoch: 8}
	for name, c := range map[string]struct {
		old, new []byte
		suffix   string
	}{
		"fetch": {request(&fetchRequest{}), request(&fetchRequest{Fetch: partitions.Fetch{Isolation: partitions.ReadUncommitted}}), "01"},
		"offsets": {
			request(offsetsKind.newCall(partitions.ListOffsets{At: partitions.OffsetAtTime}, nil)),
			request(offsetsKind.newCall(partitions.ListOffsets{At: partitions.OffsetAtTime, Isolation: partitions.ReadUncommitted}, nil)),
			"01",
		},
		"fetched": {head(reqFetch).fetched(partitions.FetchAnswer{}), head(reqFetch).fetched(partitions.FetchAnswer{Withheld: w}), withheld},
		"listed": {
			encodeOffsets(head(reqOffsets), partitions.OffsetAnswer{}), encodeOffsets(head(reqOffsets), partitions.OffsetAnswer{Withheld: w}),
			"0000000000000000" + withheld,
		},
		"status": {
			head(reqDescribe).described(partitions.Status{}),
			head(reqDescribe).described(partitions.Status{Withheld: w, OpenTransactions: 3, OldestTransaction: open}),
			strings.Repeat("00", 8*len(compactionNumbers(new(partitions.Status)))+1+2*8+4) + withheld + "0300000000000000" +
				"0400000000000000" + "0500000000000000" + "0600000000000000" + "0700000000000000" + "0800000000000000" + "0100000074",
		},
	} {
		if got, want := hex.EncodeToString(c.new), hex.EncodeToString(c.old)+c.suffix; got != want {
			t.Errorf("%s: got %s, want %s", name, got, want)
		}
		if got, err := reencode(c.new); err != nil || !bytes.Equal(got, c.new) {
			t.Errorf("%s: decoded and encoded as %x: %v", name, got, err)
		}
		if _, err := reencode(append(c.new, 0)); !errors.Is(err, partitions.ErrMalformed) {
			t.Errorf("%s with a trailing byte: %v", name, err)
		}
	}
}
