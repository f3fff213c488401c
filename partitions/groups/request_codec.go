package groups

import (
	"troupe/partitions/codec"
	"troupe/partitions/id"
)

// At returns the group's partition.
func (q *ClassicJoin) At() id.Partition { return PartitionOf(q.Group) }

// Refuse returns a ClassicJoined.
func (q *ClassicJoin) Refuse(err error) Answer { return &ClassicJoined{Outcome: Outcome{err}} }

func (q *ClassicJoin) kind() kind { return kindClassicJoin }

func (q *ClassicJoin) code(c *codec.Coder) {
	codec.Text(c, &q.Group)
	codec.Text(c, &q.Member)
	codec.Text(c, &q.Instance)
	codec.Text(c, &q.Client)
	codec.Text(c, &q.Host)
	codec.Int(c, &q.Session)
	codec.Int(c, &q.Rebalance)
	codec.Text(c, &q.Type)
	codec.List(c, &q.Protocols, func(e *Protocol) { e.code(c) })
	c.Bool(&q.Named)
}

// At returns the group's partition.
func (q *ClassicSync) At() id.Partition { return PartitionOf(q.Group) }

// Refuse returns a ClassicSynced.
func (q *ClassicSync) Refuse(err error) Answer { return &ClassicSynced{Outcome: Outcome{err}} }

func (q *ClassicSync) kind() kind { return kindClassicSync }

func (q *ClassicSync) code(c *codec.Coder) {
	codec.Text(c, &q.Group)
	codec.Text(c, &q.Member)
	codec.Text(c, &q.Instance)
	codec.Int(c, &q.Epoch)
	codec.Text(c, &q.Type)
	codec.Text(c, &q.Protocol)
	codec.List(c, &q.Assignments, func(e *Assigned) { codec.Text(c, &e.Member); c.Bytes(&e.Assignment) })
}

// At returns the group's partition.
func (q *ClassicBeat) At() id.Partition { return PartitionOf(q.Group) }

// Refuse returns a Done.
func (q *ClassicBeat) Refuse(err error) Answer { return &Done{Outcome: Outcome{err}} }

func (q *ClassicBeat) kind() kind { return kindClassicBeat }

func (q *ClassicBeat) code(c *codec.Coder) {
	codec.Text(c, &q.Group)
	codec.Text(c, &q.Member)
	codec.Text(c, &q.Instance)
	codec.Int(c, &q.Epoch)
}

// At returns the group's partition.
func (q *Beat) At() id.Partition { return PartitionOf(q.Group) }

// Refuse returns a Beaten.
func (q *Beat) Refuse(err error) Answer { return &Beaten{Outcome: Outcome{err}} }

func (q *Beat) kind() kind {
	if q.Rack != "" {
		return kindBeatWithRack
	}
	return kindBeat
}

func (q *Beat) code(c *codec.Coder) {
	codec.Text(c, &q.Group)
	codec.Text(c, &q.Member)
	codec.Text(c, &q.Instance)
	codec.Text(c, &q.Client)
	codec.Text(c, &q.Host)
	codec.Int(c, &q.Epoch)
	codec.Int(c, &q.Session)
	codec.Int(c, &q.Rebalance)
	codec.List(c, &q.Topics, func(e *id.Topic) { codec.Text(c, e) })
	codec.Text(c, &q.Pattern)
	codec.Text(c, &q.Assignor)
	codec.List(c, &q.Owned, c.Partition)
	codec.Int(c, &q.Wait)
	codec.Uint(c, &q.Same)
	if q.Rack != "" {
		codec.Text(c, &q.Rack)
	}
}

// At returns the group's partition.
func (q *Leave) At() id.Partition { return PartitionOf(q.Group) }

// Refuse returns a Left.
func (q *Leave) Refuse(err error) Answer { return &Left{Outcome: Outcome{err}} }

func (q *Leave) kind() kind { return kindLeave }

func (q *Leave) code(c *codec.Coder) {
	codec.Text(c, &q.Group)
	codec.List(c, &q.Members, func(e *Leaving) { codec.Text(c, &e.Member); codec.Text(c, &e.Instance) })
}

// At returns the group's partition.
func (q *CommitOffsets) At() id.Partition { return PartitionOf(q.Group) }

// Refuse returns a Committed.
func (q *CommitOffsets) Refuse(err error) Answer { return &Committed{Outcome: Outcome{err}} }

func (q *CommitOffsets) kind() kind { return kindCommitOffsets }

func (q *CommitOffsets) code(c *codec.Coder) {
	codec.Text(c, &q.Group)
	codec.Text(c, &q.Member)
	codec.Text(c, &q.Instance)
	codec.Int(c, &q.Epoch)
	codec.List(c, &q.Offsets, func(e *Commit) { e.code(c) })
}

// At returns the group's partition.
func (q *FetchOffsets) At() id.Partition { return PartitionOf(q.Group) }

// Refuse returns a Fetched.
func (q *FetchOffsets) Refuse(err error) Answer { return &Fetched{Outcome: Outcome{err}} }

func (q *FetchOffsets) kind() kind {
	switch q.Pending {
	case ReportPending:
		return kindFetchReportPending
	case IgnorePending:
		return kindFetchIgnorePending
	}
	return kindFetchOffsets
}

func (q *FetchOffsets) code(c *codec.Coder) {
	codec.Text(c, &q.Group)
	codec.List(c, &q.Partitions, c.Partition)
	c.Bool(&q.All)
}

// At returns the group's partition.
func (q *Describe) At() id.Partition { return PartitionOf(q.Group) }

// Refuse returns a Described.
func (q *Describe) Refuse(err error) Answer { return &Described{Outcome: Outcome{err}} }

func (q *Describe) kind() kind { return kindDescribe }

func (q *Describe) code(c *codec.Coder) {
	codec.Text(c, &q.Group)
}

// At returns the group's partition.
func (q *List) At() id.Partition { return id.Partition{Topic: TopicID, Number: q.Number} }

// Refuse returns a Listed.
func (q *List) Refuse(err error) Answer { return &Listed{Outcome: Outcome{err}} }

func (q *List) kind() kind { return kindList }

func (q *List) code(c *codec.Coder) {
	codec.Int(c, &q.Number)
}

// At returns the group's partition.
func (q *Delete) At() id.Partition { return PartitionOf(q.Group) }

// Refuse returns a Done.
func (q *Delete) Refuse(err error) Answer { return &Done{Outcome: Outcome{err}} }

func (q *Delete) kind() kind { return kindDelete }

func (q *Delete) code(c *codec.Coder) {
	codec.Text(c, &q.Group)
}

// At returns the group's partition.
func (q *DeleteOffsets) At() id.Partition { return PartitionOf(q.Group) }

// Refuse returns a Committed.
func (q *DeleteOffsets) Refuse(err error) Answer { return &Committed{Outcome: Outcome{err}} }

func (q *DeleteOffsets) kind() kind { return kindDeleteOffsets }

func (q *DeleteOffsets) code(c *codec.Coder) {
	codec.Text(c, &q.Group)
	codec.List(c, &q.Partitions, c.Partition)
}

func (q *CommitInTransaction) kind() kind { return kindCommitInTransaction }

func (q *CommitInTransaction) code(c *codec.Coder) {
	q.CommitOffsets.code(c)
	codec.Text(c, &q.Transaction.ID)
	c.Bool(&q.Transaction.Add)
	codec.Int(c, &q.Producer)
	codec.Int(c, &q.ProducerEpoch)
}

// At returns the partition with the request's number.
func (q *EndTransaction) At() id.Partition { return id.Partition{Topic: TopicID, Number: q.Number} }

// Refuse returns a Done.
func (q *EndTransaction) Refuse(err error) Answer { return &Done{Outcome: Outcome{err}} }

func (q *EndTransaction) kind() kind { return kindEndTransaction }

func (q *EndTransaction) code(c *codec.Coder) {
	codec.Int(c, &q.Number)
	codec.Int(c, &q.Marker.Producer)
	codec.Int(c, &q.Marker.Number)
	c.Bool(&q.Marker.Commit)
}

// At returns the group's partition.
func (q *ShareBeat) At() id.Partition { return PartitionOf(q.Group) }

// Refuse returns a Beaten.
func (q *ShareBeat) Refuse(err error) Answer { return &Beaten{Outcome: Outcome{err}} }

func (q *ShareBeat) kind() kind { return kindShareBeat }

func (q *ShareBeat) code(c *codec.Coder) {
	codec.Text(c, &q.Group)
	codec.Text(c, &q.Member)
	codec.Text(c, &q.Client)
	codec.Text(c, &q.Host)
	codec.Text(c, &q.Rack)
	codec.Int(c, &q.Epoch)
	codec.List(c, &q.Topics, func(e *id.Topic) { codec.Text(c, e) })
	c.Bool(&q.SameTopics)
}
