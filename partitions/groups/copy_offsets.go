package groups

import (
	"cmp"
	"fmt"

	"troupe/partitions/codec"
	"troupe/partitions/id"
)

// A migration copies a group's offsets from another cluster, while the group may already run in this
// one. The state machine remembers which offsets are copies, and decides for each new copy:
//
//	the stored offset is     the copy replaces it
//	missing                  always
//	a copy                   always; after the cut-over, only with a higher offset
//	the group's own          only with a higher offset that the source has committed since the last copy
//	from before any copy     unless that lowers it; after the cut-over, never

// CopyOffsets stores offsets that a group has in the source of mirrored topics. Unlike CommitOffsets, it
// works while the group has members, except for the topics that they subscribe to. The response is
// OffsetsCopied.
type CopyOffsets struct {
	Group   string
	Offsets []Commit
	Force   bool // replace the group's own offsets too
	DryRun  bool // only compare
}

// OffsetsCopied has a result for each offset of a CopyOffsets.
type OffsetsCopied struct {
	Outcome
	Results []CopyResult
}

// CopyResult is a group's position in a partition after a CopyOffsets.
type CopyResult struct {
	Offset id.Offset // -1 if there is none
	// Own reports that the position belongs to this cluster, so it may differ from the source's.
	Own bool
	Err error // why the source's offset cannot be stored
}

// At returns the group's partition.
func (q *CopyOffsets) At() id.Partition { return PartitionOf(q.Group) }

// Refuse returns an OffsetsCopied.
func (q *CopyOffsets) Refuse(err error) Answer { return &OffsetsCopied{Outcome: Outcome{err}} }

func (*CopyOffsets) kind() kind   { return kindCopyOffsets }
func (*OffsetsCopied) kind() kind { return kindOffsetsCopied }

func (q *CopyOffsets) code(c *codec.Coder) {
	codec.Text(c, &q.Group)
	codec.List(c, &q.Offsets, func(e *Commit) { e.code(c) })
	c.Bool(&q.Force)
	c.Bool(&q.DryRun)
}

func (a *OffsetsCopied) code(c *codec.Coder) {
	codec.List(c, &a.Results, func(e *CopyResult) { codec.Int(c, &e.Offset); c.Bool(&e.Own); codeError(c, &e.Err) })
}

// lastCopy is what the state machine remembers of the copies to one of a group's partitions.
type lastCopy struct {
	source   id.Offset // the source's offset at the last copy
	replaced bool      // the stored offset is not that copy
}

// copyCommits is the command of a CopyOffsets.
type copyCommits struct {
	Group   string
	Epoch   int32 // at which the subscriptions were checked
	Force   bool
	Offsets []copiedCommit
}

type copiedCommit struct {
	Commit
	CutOver bool // the topic no longer follows the source
}

func (*copyCommits) kind() commandKind { return kindCopyCommits }

func (k *copyCommits) code(c *codec.Coder) {
	codec.Text(c, &k.Group)
	codec.Int(c, &k.Epoch)
	c.Bool(&k.Force)
	codec.List(c, &k.Offsets, func(e *copiedCommit) { e.code(c); c.Bool(&e.CutOver) })
}

func (k *copyCommits) apply(f *StateMachine, at id.Timestamp) error {
	if g := f.groups[k.Group]; g != nil && g.Kind == Share {
		return notConsumerGroup(k.Group, ErrUnknownGroup)
	} else if g != nil && len(g.Members) > 0 && g.Epoch != k.Epoch {
		return fmt.Errorf("group %q changed while its offsets were copied: %w", k.Group, ErrRebalancing)
	}
	for _, o := range k.Offsets {
		take := k.Force || f.takesCopy(k.Group, o)
		key := offsetKey{k.Group, o.Partition}
		if take {
			(&commit{Group: k.Group, Offsets: []Commit{o.Commit}}).store(f, at)
		}
		f.copies[key] = lastCopy{source: o.Offset, replaced: !take}
	}
	return nil
}

// takesCopy implements the table at the top of this file.
func (f *StateMachine) takesCopy(group string, o copiedCommit) bool {
	stored, found := f.groups[group].Commit(o.Partition)
	switch last, copied := f.copies[offsetKey{group, o.Partition}]; {
	case !found:
		return true
	case !copied:
		return !o.CutOver && o.Offset >= stored.Offset
	case last.replaced:
		return o.Offset != last.source && o.Offset > stored.Offset
	}
	return !o.CutOver || o.Offset > stored.Offset
}

// isCopy reports whether a stored offset is the source's.
func (f *StateMachine) isCopy(key offsetKey) bool {
	last, copied := f.copies[key]
	return copied && !last.replaced
}

// noteCommit records that a stored offset is no longer a copy.
func (f *StateMachine) noteCommit(key offsetKey) {
	if last, copied := f.copies[key]; copied && !last.replaced {
		f.copies[key] = lastCopy{source: last.source, replaced: true}
	}
}

// codeCopies codes the last part of a snapshot, for each commit of each group in order:
//
//	copied bool | source varint, if copied | replaced bool, if copied
func (f *StateMachine) codeCopies(c *codec.Coder, all []*Group) {
	for _, g := range all {
		for i := 0; g != nil && i < len(g.Commits); i++ { // a truncated list has nil groups
			key := offsetKey{g.Name, g.Commits[i].Partition}
			last, copied := f.copies[key]
			if c.Bool(&copied); !copied {
				continue
			}
			codec.Int(c, &last.source)
			if c.Bool(&last.replaced); c.Reading() {
				f.copies[key] = last
			}
		}
	}
}

func (c *Coordinator) copyOffsets(req *pendingRequest, q *CopyOffsets) {
	g, k := c.machine.Group(q.Group), &copyCommits{Group: q.Group, Force: q.Force}
	err := c.limits.checkGroupName(q.Group)
	if g != nil {
		k.Epoch = g.Epoch
	} else if err == nil && !q.DryRun {
		err = c.checkGroupLimit()
	}
	all, results := make([]copiedCommit, len(q.Offsets)), make([]CopyResult, len(q.Offsets))
	var valid []Commit
	for i, o := range q.Offsets {
		all[i] = copiedCommit{o, !c.isMirroring(o.Partition.Topic)}
		if g != nil && c.subscribed(g, o.Partition.Topic) {
			results[i].Err = fmt.Errorf("%v: %w", o.Partition, ErrSubscribed)
		}
		if results[i].Err = cmp.Or(c.committable(&o), results[i].Err); results[i].Err == nil && !q.DryRun {
			k.Offsets, valid = append(k.Offsets, all[i]), append(valid, o)
		}
	}
	respond := func(err error) {
		for i, o := range all {
			results[i].Offset = -1
			if stored, found := c.machine.Group(q.Group).Commit(o.Partition); found {
				results[i].Offset = stored.Offset
				results[i].Own = c.machine.copies[offsetKey{q.Group, o.Partition}].replaced || !c.machine.takesCopy(q.Group, o)
			}
		}
		c.respond(req, &OffsetsCopied{Outcome{err}, results})
	}
	if err == nil {
		err = c.checkCommitLimits(q.Group, g, valid)
	}
	if err != nil || len(valid) == 0 {
		respond(err)
		return
	}
	c.propose(k, func(err error) {
		if err != nil {
			respond(err)
			return
		}
		c.subscribeToCommitted(q.Group, valid, true, func() { respond(nil) })
	})
}

func (c *Coordinator) isMirroring(topic id.TopicID) bool {
	if c.topics == nil {
		return true
	}
	t := c.topics.Topics.At(topic)
	return t != nil && t.Restore.Mirroring()
}
