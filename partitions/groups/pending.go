package groups

import (
	"fmt"
	"slices"

	"troupe/partitions"
	"troupe/partitions/id"
)

// pending is the part of a StateMachine that holds the offsets of open transactions. Nothing is kept of a
// transaction once it has ended.
//
// Invariants: every offset belongs to an open transaction, which lists its key, and to a group that
// exists. StateMachine.topics counts the offsets. No list or inner map is empty.
type pending struct {
	transactions map[id.Producer]*transaction
	// offsets has, by group and partition, at most one offset per producer, in the order of writing.
	offsets map[string]map[id.Partition][]pendingOffset
	bytes   int // the total size of the offsets
}

// transaction is a transaction that has written to this partition of __groups and has not ended.
type transaction struct {
	partitions.OpenTransaction // First is 0
	keys                       map[offsetKey]struct{}
}

type offsetKey struct {
	group     string
	partition id.Partition
}

// pendingOffset is an offset that takes effect if its transaction commits.
type pendingOffset struct {
	Commit
	producer id.Producer
	// superseded is set once an offset that was written later has taken effect.
	superseded bool
}

func newPending() pending {
	return pending{
		transactions: map[id.Producer]*transaction{}, offsets: map[string]map[id.Partition][]pendingOffset{},
	}
}

// OpenTransactions returns the number of open transactions, and the one that started first.
func (f *StateMachine) OpenTransactions() (count int, oldest partitions.OpenTransaction) {
	for _, t := range f.pending.transactions { // any order: ties go to the lower producer id
		if count == 0 || t.Started < oldest.Started || t.Started == oldest.Started && t.Producer < oldest.Producer {
			oldest = t.OpenTransaction
		}
		count++
	}
	return count, oldest
}

// begin opens a transaction. Its producer must have none.
func (p *pending) begin(open partitions.OpenTransaction) *transaction {
	t := &transaction{OpenTransaction: open, keys: map[offsetKey]struct{}{}}
	p.transactions[open.Producer] = t
	return t
}

// size returns the bytes of a group's pending offsets.
func (p *pending) size(group string) (bytes int) {
	for _, list := range p.offsets[group] { // any order: only a sum
		for i := range list {
			bytes += list[i].size()
		}
	}
	return bytes
}

// checkNone returns an error if a group has pending offsets.
func (p *pending) checkNone(group string) error {
	if n := len(p.offsets[group]); n > 0 {
		return fmt.Errorf("group %q has offsets for %d partitions in open transactions: %w", group, n, ErrGroupInUse)
	}
	return nil
}

// supersede marks the first n pending offsets of a key, so that they never take effect.
func (p *pending) supersede(k offsetKey, n int) {
	list := p.offsets[k.group][k.partition]
	for i := range list[:min(n, len(list))] {
		list[i].superseded = true
	}
}

// addPending stores an offset of an open transaction, in place of its earlier one for that partition.
func (f *StateMachine) addPending(group string, o pendingOffset) {
	p, k := &f.pending, offsetKey{group, o.Partition}
	if _, found := p.transactions[o.producer].keys[k]; found {
		f.takePending(k, o.producer)
	}
	if p.offsets[group] == nil {
		p.offsets[group] = map[id.Partition][]pendingOffset{}
	}
	p.offsets[group][o.Partition] = append(p.offsets[group][o.Partition], o)
	p.transactions[o.producer].keys[k] = struct{}{}
	p.bytes += o.size()
	f.topics[o.Partition.Topic]++
}

// takePending removes a producer's pending offset, which must exist. It returns the offset, and how
// many of the remaining ones were written before it.
func (f *StateMachine) takePending(k offsetKey, producer id.Producer) (o pendingOffset, earlier int) {
	p := &f.pending
	lists := p.offsets[k.group]
	earlier = slices.IndexFunc(lists[k.partition], func(o pendingOffset) bool { return o.producer == producer })
	o = lists[k.partition][earlier]
	lists[k.partition] = slices.Delete(lists[k.partition], earlier, earlier+1)
	if len(lists[k.partition]) == 0 {
		delete(lists, k.partition)
	}
	if len(lists) == 0 {
		delete(p.offsets, k.group)
	}
	delete(p.transactions[producer].keys, k)
	p.bytes -= o.size()
	f.uncount(k.partition.Topic)
	return o, earlier
}

// dropPending removes all pending offsets of a key. Their transactions stay open.
func (f *StateMachine) dropPending(k offsetKey) {
	for len(f.pending.offsets[k.group][k.partition]) > 0 {
		f.takePending(k, f.pending.offsets[k.group][k.partition][0].producer)
	}
}

// dropPendingTopics removes the pending offsets of deleted topics.
func (f *StateMachine) dropPendingTopics(topics []id.TopicID) {
	for group, lists := range f.pending.offsets { // any order: keys are independent
		for p := range lists { // any order: keys are independent
			if slices.Contains(topics, p.Topic) {
				f.dropPending(offsetKey{group, p})
			}
		}
	}
}

// endTransaction commits or discards a transaction's offsets.
func (f *StateMachine) endTransaction(t *transaction, commit bool, at id.Timestamp) {
	for k := range t.keys { // any order: keys are independent
		o, earlier := f.takePending(k, t.Producer)
		if !commit || o.superseded {
			continue
		}
		f.pending.supersede(k, earlier)
		g := f.groups[k.group]
		if len(g.Members) > 0 {
			f.beforeCommit(g)
		}
		f.putCommit(g, o.Commit)
		if len(g.Members) == 0 {
			g.Emptied = at
		}
	}
	delete(f.pending.transactions, t.Producer)
}
