package queues

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"troupe/partitions/batch"
	"troupe/partitions/id"
)

const testQueue ID = 7

var (
	errNotDone = errors.New("not the leader")
	errUnknown = errors.New("outcome unknown")
	errDropped = errors.New("proposal dropped")
)

// rig is a partition with one queue. Its steps (commit, read) run only when a test calls them, or settle.
type rig struct {
	t       testing.TB
	config  *Config
	deleted bool

	batches       [][]byte
	cached        bool // all batches are in memory
	dropProposals bool // proposals are dropped
	view          View
	latest        id.Timestamp // the highest time that the clock has shown
	term          id.Term

	table       Table
	uncommitted [][]byte
	entries     int // ever proposed
	onPropose   func(payload []byte)
	leader      *Leader

	calls     uint64
	responses map[uint64]Answer
	reads     []*Read
	fetches   int
	letters   []*DeadLetters
}

func newRig(t testing.TB, change func(*Config)) *rig {
	r := &rig{t: t, responses: map[uint64]Answer{}, view: View{Time: 1_800_000_000_000, Now: time.Hour}}
	r.config = &Config{LockDuration: 30 * time.Second, DeliveryLimit: 5, MaxLocks: 2000, Renew: true, MaxBackoff: 15 * time.Minute}
	r.latest = r.view.Time
	r.configure(change)
	r.elect()
	r.do(Request{Op: OpStart})
	return r
}

func (r *rig) configure(change func(*Config)) {
	if c := *r.config; change != nil {
		change(&c)
		r.config = &c
	}
}

func (r *rig) Propose(payload []byte, _ id.Timestamp) error {
	if r.dropProposals {
		return errDropped
	}
	r.uncommitted = append(r.uncommitted, append([]byte(nil), payload...))
	if r.entries++; r.onPropose != nil {
		r.onPropose(r.uncommitted[len(r.uncommitted)-1])
	}
	return nil
}

func (r *rig) Cached(from, until id.Offset, maxBytes int, _ bool) ([][]byte, bool) {
	if !r.cached {
		return nil, false
	}
	return r.fetch(from, until, maxBytes), true
}

func (r *rig) fetch(from, until id.Offset, maxBytes int) (out [][]byte) {
	for _, b := range r.batches {
		if h, _ := batch.ParseHeader(b); h.NextOffset() > from && h.NextOffset() <= until {
			maxBytes -= len(b)
			if maxBytes < 0 && len(out) > 0 {
				break
			}
			out = append(out, b)
		}
	}
	return out
}

// produce appends a batch with one record for each key. "" is the null key.
func (r *rig) produce(keys ...string) {
	b := batch.NewBuilder(0)
	for _, key := range keys {
		var k []byte
		if key != "" {
			k = []byte(key)
		}
		b.Append(r.view.Time, k, []byte("value"), nil)
	}
	built, err := b.Build(batch.NoProducer, -1, -1)
	if err != nil {
		r.t.Fatal(err)
	}
	r.append(append([]byte(nil), built...))
}

func (r *rig) produceN(n int) { r.produce(make([]string, n)...) }

func (r *rig) append(b []byte) {
	batch.Stamp(b, r.view.HighWatermark, 1)
	h, _ := batch.ParseHeader(b)
	r.batches = append(r.batches, b)
	r.view.Stable, r.view.HighWatermark = h.NextOffset(), h.NextOffset()
}

// compact removes the records at the offsets from their batches.
func (r *rig) compact(gone func(id.Offset) bool) {
	for i, b := range r.batches {
		h, _ := batch.ParseHeader(b)
		if h.Records == 0 || h.Control() {
			continue
		}
		var p batch.Packer
		p.Begin(h.BaseOffset, &h)
		err := new(batch.Scanner).Scan(b, func(record batch.RawRecord) bool {
			if !gone(record.Offset) {
				p.Add(&record)
			}
			return true
		})
		r.batches[i] = batch.Hole(h.BaseOffset, h.NextOffset())
		if err == nil && !p.Empty() {
			r.batches[i], err = p.Finish()
		}
		if err != nil {
			r.t.Fatal(err)
		}
	}
}

// elect replaces the leader. The uncommitted entries survive.
func (r *rig) elect() {
	if r.leader != nil {
		r.leader.Resign(errNotDone, errUnknown)
		r.collect()
		r.leader = nil
	}
	for len(r.uncommitted) > 0 {
		r.commit()
	}
	table, err := ParseTable(r.table.Encode())
	if err != nil {
		r.t.Fatal(err)
	}
	r.table, r.reads, r.letters = table, nil, nil
	r.term++
	r.leader = NewLeader(r, r.lookup, r.term, r.table, r.view)
}

func (r *rig) lookup(ID) (*Config, bool) {
	if r.deleted {
		return nil, true
	}
	return r.config, false
}

func (r *rig) collect() {
	out := r.leader.Output()
	for _, reply := range out.Replies {
		if _, twice := r.responses[reply.Request]; twice {
			r.t.Fatalf("request %d was answered twice", reply.Request)
		}
		r.responses[reply.Request] = reply.Answer
	}
	r.reads, r.letters = append(r.reads, out.Reads...), append(r.letters, out.DeadLetters...)
}

// turn does what the host does after each event.
func (r *rig) turn() {
	if r.leader.Due(r.view.Bounds) {
		r.leader.Serve(r.view)
	}
	r.collect()
}

func (r *rig) commit() {
	if err := errors.Join(r.table.Apply(r.uncommitted[0]), r.table.Check()); err != nil {
		r.t.Fatal(err)
	}
	r.uncommitted = r.uncommitted[1:]
	if r.leader != nil {
		r.leader.Committed()
		r.turn()
	}
}

func (r *rig) read() {
	read := r.reads[0]
	r.reads = r.reads[1:]
	err := read.Run(func(from id.Offset, maxBytes int) ([][]byte, error) {
		r.fetches++
		return r.fetch(from, read.Until, maxBytes), nil
	}, func(use func(*batch.Decompressor)) { use(new(batch.Decompressor)) })
	r.leader.ReadDone(read, err, r.view.LogStart)
	r.turn()
}

func (r *rig) settle() {
	for r.turn(); len(r.reads)+len(r.uncommitted) > 0; {
		if len(r.reads) > 0 {
			r.read()
		} else {
			r.commit()
		}
	}
}

func (r *rig) tick(d time.Duration) {
	r.view.Now += d
	r.view.Time += id.Timestamp(d.Milliseconds())
	r.latest = max(r.latest, r.view.Time)
	r.leader.Tick(r.view.Now)
	r.turn()
}

func (r *rig) pass(d time.Duration) {
	r.tick(d)
	r.settle()
}

func (r *rig) send(req Request) uint64 {
	r.calls++
	req.Queue = testQueue
	if req.MaxBytes == 0 {
		req.MaxBytes = 50 << 20
	}
	r.leader.Handle(r.calls, req, r.config, r.view)
	r.turn()
	return r.calls
}

func (r *rig) do(req Request) Answer {
	r.t.Helper()
	n := r.send(req)
	r.settle()
	a, ok := r.responses[n]
	if !ok {
		r.t.Fatalf("no response to %+v", req)
	}
	delete(r.responses, n)
	return a
}

// take acquires records as a native worker, and compares them with a text as from spans.
func (r *rig) take(n int32, want string) Answer {
	r.t.Helper()
	return r.expect(Request{Op: OpAcquire, MaxRecords: n}, want)
}

func (r *rig) expect(req Request, want string) Answer {
	r.t.Helper()
	a := r.do(req)
	if got := spans(a); a.Err != nil || got != want {
		r.t.Fatalf("acquired %q (%v), want %q", got, a.Err, want)
	}
	return a
}

// ack acknowledges the offsets from first to last under a lock.
func (r *rig) ack(lock Lock, first, last id.Offset, typ AckType) error {
	r.t.Helper()
	return ackError(r.do(Request{Op: OpAcknowledge, Acks: []Ack{{Span: Span{first, last + 1}, Type: typ, Lock: lock}}}))
}

func (r *rig) mustAck(lock Lock, first, last id.Offset, typ AckType) {
	r.t.Helper()
	if err := r.ack(lock, first, last, typ); err != nil {
		r.t.Fatal(err)
	}
}

func (r *rig) status() *Status { return r.do(Request{Op: OpDescribe, Detail: true}).Status }

func ackError(a Answer) error { return errors.Join(append(a.AckErrs, a.Err)...) }

// spans prints acquired records as "0-4 7#2": inclusive offsets, and delivery counts above 1.
func spans(a Answer) string {
	var parts []string
	for _, s := range a.Acquired {
		text := fmt.Sprint(s.First)
		if s.Len() > 1 {
			text += fmt.Sprint("-", s.Next-1)
		}
		if s.Count != 1 {
			text += fmt.Sprint("#", s.Count)
		}
		parts = append(parts, text)
	}
	return strings.Join(parts, " ")
}

func wantError(t *testing.T, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Fatalf("got error %v, want %v", got, want)
	}
}
