package groups

import (
	"maps"
	"slices"

	"troupe/partitions"
	"troupe/partitions/codec"
	"troupe/partitions/id"
)

// The open transactions in a snapshot. Each list starts with its length.
//
//	transactions, by producer     id, producer, epoch, number, started
//	offsets, by group, partition  group, producer, superseded, the offset as Commit.code has it
//	and order of writing
//
// testdata/snapshot_pending.txt pins the bytes.

// storedOffset is a pending offset in a snapshot.
type storedOffset struct {
	group string
	pendingOffset
}

func codePending(c *codec.Coder, open *[]partitions.OpenTransaction, offsets *[]storedOffset) {
	codec.List(c, open, func(t *partitions.OpenTransaction) {
		codec.Text(c, &t.ID)
		codec.Int(c, &t.Producer)
		codec.Int(c, &t.Epoch)
		codec.Int(c, &t.Number)
		codec.Int(c, &t.Started)
	})
	codec.List(c, offsets, func(o *storedOffset) {
		codec.Text(c, &o.group)
		codec.Int(c, &o.producer)
		c.Bool(&o.superseded)
		o.Commit.code(c)
	})
}

func (f *StateMachine) writePending(c *codec.Coder) {
	var open []partitions.OpenTransaction
	for _, producer := range sorted(f.pending.transactions) {
		open = append(open, f.pending.transactions[producer].OpenTransaction)
	}
	var offsets []storedOffset
	for _, group := range sorted(f.pending.offsets) {
		lists := f.pending.offsets[group]
		for _, p := range slices.SortedFunc(maps.Keys(lists), comparePartitions) {
			for _, o := range lists[p] {
				offsets = append(offsets, storedOffset{group, o})
			}
		}
	}
	codePending(c, &open, &offsets)
}

// readPending reads what writePending wrote, into a state machine that has its groups and no
// transactions.
func (f *StateMachine) readPending(c *codec.Coder) {
	var open []partitions.OpenTransaction
	var offsets []storedOffset
	codePending(c, &open, &offsets)
	if len(open) == 0 {
		c.Refuse()
	}
	for i, t := range open {
		if t.ID == "" || t.Number <= 0 || i > 0 && t.Producer <= open[i-1].Producer {
			c.Refuse()
			return
		}
		f.pending.begin(t)
	}
	var last offsetKey
	for _, o := range offsets {
		t, k := f.pending.transactions[o.producer], offsetKey{o.group, o.Partition}
		if t == nil || f.groups[k.group] == nil || k.group < last.group ||
			k.group == last.group && k.partition.Less(last.partition) {
			c.Refuse()
			return
		}
		if _, repeated := t.keys[k]; repeated {
			c.Refuse()
			return
		}
		f.addPending(k.group, o.pendingOffset)
		last = k
	}
}

func comparePartitions(a, b id.Partition) int {
	switch {
	case a.Less(b):
		return -1
	case b.Less(a):
		return 1
	}
	return 0
}
