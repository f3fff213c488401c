package handover

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"troupe/gateway/exchange"
	"troupe/gateway/internal/fanout"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
)

// clockSkewMillis is how long before a deletion a group may seem to have stopped, and still count as
// having run since.
const clockSkewMillis = 60_000

// Offsets has the positions of a deleted topic's groups. They must be read before the undeletion, because
// then producers move the partitions' ends, and consumers commit their positions in another topic.
type Offsets struct {
	topic  id.TopicID
	groups map[string]groupOffsets
	ends   []partitionEnd // by partition number; zero if unknown
	// Streams has the applications whose state depends on another topic of the name, by group.
	Streams map[string]protocol.StreamsApplication
	search
}

type groupOffsets struct {
	commits map[int32]id.Offset
	// interrupted is set if the group has had members since the deletion. They may have lost positions
	// that they had not committed.
	interrupted bool
}

type partitionEnd struct {
	offset id.Offset // the stable offset
	empty  bool      // it is also the log start
}

// Read finds the groups that subscribe to d's name, or have a commit in d or in a later topic of the name:
// a deleted one, or replaced, which may be 0. It calls done on any goroutine.
func (o *Offsets) Read(b exchange.Broker, d *catalog.DeletedTopic, replaced id.TopicID, done func()) {
	o.topic, o.groups, o.ends = d.Topic.ID, map[string]groupOffsets{}, make([]partitionEnd, len(d.Topic.Partitions))
	o.Streams = map[string]protocol.StreamsApplication{}
	state := b.Catalog()
	reused := state.NameReused(d, d.Topic.Name)
	var other *catalog.Topic
	if replaced != 0 {
		other = state.Topics.At(replaced)
	}
	namesakes := append(NewerDeleted(state, d), o.topic, replaced)
	o.eachGroup(b, 0, func(g *groups.Group) {
		commits, reads := map[int32]id.Offset{}, len(g.Consumers(d.Topic.Name)) > 0
		for _, c := range g.Commits {
			reads = reads || slices.Contains(namesakes, c.Partition.Topic)
			if c.Partition.Topic == o.topic && c.Offset >= 0 {
				commits[c.Partition.Number] = c.Offset
			}
		}
		if app, depends := streamsApplication(g, d.Topic.Name, other, commits); depends && reused {
			o.Streams[g.Name] = app
		}
		if reads {
			stopped := g.Epoch > 0 && g.Emptied >= d.At-clockSkewMillis
			o.groups[g.Name] = groupOffsets{commits, len(g.Members) > 0 || stopped}
		}
	}, func() {
		if len(o.Uncommitted())+len(QueuesLeftBehind(state, d, replaced)) == 0 {
			done()
			return
		}
		o.readEnds(b, done)
	})
}

func (o *Offsets) readEnds(b exchange.Broker, done func()) {
	var lanes [][]id.Partition
	for n := range o.ends {
		lanes = append(lanes, []id.Partition{{Topic: o.topic, Number: int32(n)}})
	}
	f := &fanout.Batch[id.Partition, partitions.Status]{Window: 1, Send: b.Describe}
	f.Collect = func(p id.Partition, s partitions.Status) {
		if end := s.Withheld.StableOffset(s.HighWatermark); s.Ready {
			o.ends[p.Number] = partitionEnd{end, end == s.LogStart}
		} else {
			o.err = cmp.Or(o.err, fmt.Errorf("partition %d is unavailable", p.Number))
		}
	}
	f.Run(b, lanes, queryTimeout, o.then("partition", done))
}

// FindMissed calls done with the groups that have asked for their offsets while the topic was deleted. The
// brokers must know that it is back. A group may repeat.
func (o *Offsets) FindMissed(b exchange.Broker, name string, done func(groups []string)) {
	if len(o.groups) == 0 {
		done(nil)
		return
	}
	type report struct {
		groups []protocol.ListedGroup
		err    error
	}
	var missed []string
	f := &fanout.Batch[id.Node, report]{
		Window: 1,
		Send: func(node id.Node, done func(report)) {
			q, list := &protocol.ListDeletedTopicsRequest{Topic: name}, new(protocol.ListGroupsResponse)
			query(b, node, q, list, func(err error) { done(report{list.Groups, err}) })
		},
		Collect: func(_ id.Node, r report) {
			o.err = cmp.Or(o.err, r.err)
			for _, g := range r.groups {
				if o.HasCommit(g.Group) {
					missed = append(missed, g.Group)
				}
			}
		},
	}
	f.Run(b, running(b), queryTimeout, o.then("broker", func() { done(missed) }))
}

// Err returns why groups or the ends of partitions may be missing, or nil.
func (o *Offsets) Err() error { return o.err }

// Groups returns the groups in order.
func (o *Offsets) Groups() []string { return slices.Sorted(maps.Keys(o.groups)) }

// HasCommit reports whether a group has a commit in the topic.
func (o *Offsets) HasCommit(group string) bool { return len(o.groups[group].commits) > 0 }

// Uncommitted returns the groups that have run since the deletion, and lack a commit in some partition.
func (o *Offsets) Uncommitted() []string {
	return slices.DeleteFunc(o.Groups(), func(name string) bool {
		return !o.groups[name].interrupted || len(o.groups[name].commits) == len(o.ends)
	})
}

// Commits returns a group's offset in each partition, or 0 where it has none.
func (o *Offsets) Commits(group string) (all []protocol.OffsetCommit) {
	for n := range int32(len(o.ends)) {
		all = append(all, protocol.OffsetCommit{Partition: n, Offset: o.groups[group].commits[n]})
	}
	return all
}

// Ends returns the ends of the partitions in which a group has no commit.
func (o *Offsets) Ends(group string) (all []protocol.OffsetCommit) {
	for n, end := range o.ends {
		if _, committed := o.groups[group].commits[int32(n)]; !committed {
			all = append(all, protocol.OffsetCommit{Partition: int32(n), Offset: end.offset})
		}
	}
	return all
}

// FindStarts takes the offsets at which the broker starts the groups of Uncommitted for their commits. The ends
// of those partitions would make them skip records. The topic must be back.
func (o *Offsets) FindStarts(b exchange.Broker, done func()) {
	lanes := make([][]*groups.FetchOffsets, groups.Partitions)
	for _, group := range o.Uncommitted() {
		q := &groups.FetchOffsets{Group: group}
		for _, end := range o.Ends(group) {
			q.Partitions = append(q.Partitions, id.Partition{Topic: o.topic, Number: end.Partition})
		}
		lanes[q.At().Number] = append(lanes[q.At().Number], q)
	}
	f := &fanout.Batch[*groups.FetchOffsets, *groups.Fetched]{
		Window: groupsInFlight,
		Send: func(q *groups.FetchOffsets, done func(*groups.Fetched)) {
			exchange.PreviewUncommitted(b, q, &groups.Fetched{}, done)
		},
		Collect: func(q *groups.FetchOffsets, a *groups.Fetched) {
			for _, p := range a.Unstable {
				o.groups[q.Group].commits[p.Number] = 0 // no advice is better than one that skips records
				o.err = cmp.Or(o.err, fmt.Errorf("partition %d is unavailable", p.Number))
			}
			for _, c := range a.Offsets {
				o.groups[q.Group].commits[c.Partition.Number] = c.Offset
			}
			o.err = cmp.Or(o.err, a.Err)
		},
	}
	f.Run(b, lanes, queryTimeout, o.then("group", done))
}

// CommitEmpty gives the groups of Uncommitted a commit in the partitions that were empty. There, every
// auto.offset.reset had led to the same offset. The coordinators must know that the topic is back. They
// refuse groups with members, which stay in Uncommitted.
func (o *Offsets) CommitEmpty(b exchange.Broker, done func()) {
	lanes := make([][]*groups.CommitOffsets, groups.Partitions)
	for _, group := range o.Uncommitted() {
		q := &groups.CommitOffsets{Group: group, Epoch: -1}
		for _, end := range o.Ends(group) {
			if p := (id.Partition{Topic: o.topic, Number: end.Partition}); o.ends[p.Number].empty {
				q.Offsets = append(q.Offsets, groups.Commit{Partition: p, Offset: end.Offset, LeaderEpoch: -1})
			}
		}
		if n := q.At().Number; len(q.Offsets) > 0 {
			lanes[n] = append(lanes[n], q)
		}
	}
	f := &fanout.Batch[*groups.CommitOffsets, groups.Answer]{
		Window: groupsInFlight,
		Send:   func(q *groups.CommitOffsets, done func(groups.Answer)) { b.Coordinate(q, done) },
		Collect: func(q *groups.CommitOffsets, a groups.Answer) {
			if a.Refused() == nil && len(a.(*groups.Committed).Errors) == 0 {
				for _, c := range q.Offsets {
					o.groups[q.Group].commits[c.Partition.Number] = c.Offset
				}
			}
		},
	}
	f.Run(b, lanes, queryTimeout, func(bool) { done() })
}
