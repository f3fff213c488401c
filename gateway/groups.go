package gateway

import (
	"cmp"
	"fmt"
	"slices"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
)

// Where a member does not say how long it may be silent, or take to stop reading a partition, in milliseconds.
const (
	usualSession   = 45_000
	usualRebalance = 60_000
)

// coordinate takes a request to the coordinator of its group, and an answer that is no refusal to answered.
func coordinate[A groups.Answer](s *Session, c call, group string, q groups.Request, answered func(A)) {
	allowed := func() error { return s.identity.CheckGroup(s.broker.Catalog().Security, c.row.needs, group) }
	if allowed() == nil {
		coordinateAllowed(s, c, group, q, allowed, answered)
		return
	}
	s.broker.Refresh(func(error) { // the right may have been given through another broker a moment ago
		s.run(func() {
			if err := allowed(); err != nil {
				c.refuse(s.refusal("group "+quote(group), err))
				return
			}
			coordinateAllowed(s, c, group, q, allowed, answered)
		})
	})
}

func coordinateAllowed[A groups.Answer](s *Session, c call, group string, q groups.Request, allowed func() error, answered func(A)) {
	s.coordination.Coordinate(s.broker, q, func(a groups.Answer) {
		if err := cmp.Or(a.Refused(), allowed()); err != nil { // the answer may have taken long
			c.refuse(s.refusal("group "+quote(group), err))
			return
		}
		answered(a.(A))
	})
}

var groupHeartbeatAPI = api{
	number: protocol.APIGroupHeartbeat, ordering: afterChanges,
	run:   by((*Session).groupHeartbeat),
	needs: access.Needs{Group: catalog.OperationRead, Topic: catalog.OperationDescribe},
}

// groupHeartbeat has a member of a group told what it is to read.
func (s *Session) groupHeartbeat(c call, r *protocol.GroupHeartbeatRequest, seen exchange.CatalogView) {
	q := &groups.Beat{
		Group: r.Group, Member: r.Member, Instance: r.Instance, Client: s.client, Host: s.address, Epoch: r.Epoch,
		Session: cmp.Or(r.SessionMillis, usualSession), Rebalance: cmp.Or(r.RebalanceMillis, usualRebalance),
		Assignor: r.Assignor, Wait: min(r.WaitMillis, int32(s.limits.WaitMillis)),
	}
	s.pattern.Subscribe(q, seen, r.Topics, r.Pattern)
	for _, p := range r.Reads {
		// A topic that is no more, or whose name means another one now, is read by nobody.
		if t, err := seen.Resolve(p.Topic, p.TopicID); err == nil {
			q.Owned = appendPartitions(q.Owned, t.ID, p.Partitions)
		}
	}
	sortPartitions(q.Owned)
	coordinate(s, c, r.Group, q, func(a *groups.Beaten) {
		c.reply(&protocol.GroupHeartbeatResponse{
			Member: a.Member, Epoch: a.Epoch, HeartbeatMillis: a.Every, Partitions: byTopic(s.view(c, s.broker.Catalog(), nil), a.Partitions),
		})
	})
}

var leaveGroupAPI = api{
	number: protocol.APILeaveGroup, ordering: changing,
	run:   by((*Session).leaveGroup),
	needs: access.Needs{Group: catalog.OperationRead},
}

// leaveGroup takes members out of a group.
func (s *Session) leaveGroup(c call, r *protocol.LeaveGroupRequest, _ exchange.CatalogView) {
	q := &groups.Leave{Group: r.Group}
	for _, m := range r.Members {
		q.Members = append(q.Members, groups.Leaving{Member: m.Member, Instance: m.Instance})
	}
	coordinate(s, c, r.Group, q, func(a *groups.Left) {
		answer := &protocol.LeaveGroupResponse{}
		for i, m := range r.Members {
			left := protocol.LeftMember{Member: m.Member, Instance: m.Instance}
			left.Err = s.refusal("member "+quote(cmp.Or(m.Member, m.Instance)), errorOf(a.Errors, i))
			answer.Members = append(answer.Members, left)
		}
		c.reply(answer)
	})
}

var commitOffsetsAPI = api{
	number: protocol.APICommitOffsets, ordering: committing,
	needs: access.Needs{Group: catalog.OperationRead, Topic: catalog.OperationRead}, run: by((*Session).commitOffsets),
	knows: knowing(func(seen exchange.CatalogView, r *protocol.CommitOffsetsRequest) bool {
		for i := range r.Offsets {
			if p := &r.Offsets[i]; !seen.Knows(p.Topic, p.TopicID, p.Partition) {
				return false
			}
		}
		return r.TransactionalID == "" || allowsTransaction(seen, catalog.OperationWrite, r.TransactionalID)
	}),
	size: sized(func(_ *Session, r *protocol.CommitOffsetsRequest, _ *catalog.State) int {
		return answerBytes * len(r.Offsets)
	}),
	errors: parts(func(a *protocol.CommitOffsetsResponse) []protocol.GroupOffset { return a.Offsets },
		func(p *protocol.GroupOffset) *protocol.Error { return p.Err }),
}

// commitOffsets remembers how far a group has come, in those of the partitions that there are.
func (s *Session) commitOffsets(c call, r *protocol.CommitOffsetsRequest, seen exchange.CatalogView) {
	q := &groups.CommitOffsets{Group: r.Group, Member: r.Member, Instance: r.Instance, Epoch: r.Epoch}
	var request groups.Request = q
	if r.TransactionalID != "" {
		if e := s.checkTransaction(seen, catalog.OperationWrite, r.TransactionalID); e != nil {
			c.refuse(e)
			return
		}
		pending := &groups.CommitInTransaction{
			CommitOffsets: *q, Transaction: partitions.Transactional{ID: r.TransactionalID, Add: true},
			Producer: r.Producer, ProducerEpoch: r.ProducerEpoch,
		}
		request, q = pending, &pending.CommitOffsets
	}
	answer := &protocol.CommitOffsetsResponse{Offsets: make([]protocol.GroupOffset, len(r.Offsets))}
	asked := make([]*protocol.GroupOffset, 0, len(r.Offsets)) // in the order of q.Offsets
	for i, o := range r.Offsets {
		told := &answer.Offsets[i]
		topic, err := seen.ResolvePartition(o.Topic, o.TopicID, o.Partition)
		*told = s.groupOffset(o.Topic, o.TopicID, o.Partition, err)
		if err != nil {
			continue
		}
		told.TopicID, told.Offset, told.Metadata = topic.ID, o.Offset, o.Metadata
		q.Offsets = append(q.Offsets, groups.Commit{
			Partition: id.Partition{Topic: topic.ID, Number: o.Partition}, Offset: o.Offset, LeaderEpoch: -1, Metadata: o.Metadata,
		})
		asked = append(asked, told)
	}
	coordinate(s, c, r.Group, request, func(a *groups.Committed) {
		s.tell(asked, a.Errors)
		now := s.broker.Now().Time
		for _, told := range asked {
			if told.Err == nil {
				told.Time = now
			}
		}
		c.reply(answer)
	})
}

var groupOffsetsAPI = api{
	number: protocol.APIGroupOffsets, ordering: readingCommits,
	run:   by((*Session).groupOffsets),
	needs: access.Needs{Group: catalog.OperationDescribe, Topic: catalog.OperationDescribe},
	errors: parts(func(a *protocol.GroupOffsetsResponse) []protocol.GroupOffset { return a.Offsets },
		func(p *protocol.GroupOffset) *protocol.Error { return p.Err }),
}

// groupOffsets tells how far a group has come.
func (s *Session) groupOffsets(c call, r *protocol.GroupOffsetsRequest, seen exchange.CatalogView) {
	answer := &protocol.GroupOffsetsResponse{}
	q := &groups.FetchOffsets{Group: r.Group, All: len(r.Partitions) == 0}
	if r.IgnorePending {
		q.Pending = groups.IgnorePending
	}
	answer.Offsets, q.Partitions = s.named(r.Partitions, seen)
	coordinate(s, c, r.Group, q, func(a *groups.Fetched) {
		known := make(map[id.Partition]groups.Commit, len(a.Offsets))
		for _, o := range a.Offsets {
			if o.Offset < 0 {
				continue // Kafka's clients commit a negative offset to clear the position
			}
			known[o.Partition] = o
			if t := s.broker.Catalog().Topics.At(o.Partition.Topic); q.All && t != nil && seen.Lists(string(t.Name)) {
				answer.Offsets = append(answer.Offsets, s.groupOffset(string(t.Name), t.ID, o.Partition.Number, nil))
			}
		}
		for i := range answer.Offsets {
			told := &answer.Offsets[i]
			if o, found := known[id.Partition{Topic: told.TopicID, Number: told.Partition}]; found && told.Err == nil {
				told.Offset, told.Metadata, told.Time = o.Offset, o.Metadata, o.At
			}
		}
		c.reply(answer)
	})
}

var deleteGroupOffsetsAPI = api{
	number: protocol.APIDeleteGroupOffsets, ordering: changing,
	run:   by((*Session).deleteGroupOffsets),
	needs: access.Needs{Group: catalog.OperationDelete, Topic: catalog.OperationRead},
	errors: parts(func(a *protocol.DeleteGroupOffsetsResponse) []protocol.GroupOffset { return a.Offsets },
		func(p *protocol.GroupOffset) *protocol.Error { return p.Err }),
}

// deleteGroupOffsets forgets how far a group has come.
func (s *Session) deleteGroupOffsets(c call, r *protocol.DeleteGroupOffsetsRequest, seen exchange.CatalogView) {
	answer := &protocol.DeleteGroupOffsetsResponse{}
	q := &groups.DeleteOffsets{Group: r.Group}
	answer.Offsets, q.Partitions = s.named(r.Partitions, seen)
	var asked []*protocol.GroupOffset
	for i := range answer.Offsets {
		if answer.Offsets[i].Err == nil {
			asked = append(asked, &answer.Offsets[i])
		}
	}
	coordinate(s, c, r.Group, q, func(a *groups.Committed) {
		s.tell(asked, a.Errors)
		c.reply(answer)
	})
}

var deleteGroupAPI = api{
	number: protocol.APIDeleteGroup, ordering: changing,
	run:   by((*Session).deleteGroup),
	needs: access.Needs{Group: catalog.OperationDelete},
}

// deleteGroup deletes a consumer group. It leaves a queue alone.
func (s *Session) deleteGroup(c call, r *protocol.DeleteGroupRequest, seen exchange.CatalogView) {
	remove := func() {
		coordinate(s, c, r.Group, &groups.Delete{Group: r.Group}, func(*groups.Done) { c.reply(&protocol.DeleteGroupResponse{}) })
	}
	if seen.Queue(r.Group) == nil {
		remove()
		return
	}
	coordinate(s, c, r.Group, &groups.Describe{Group: r.Group}, func(a *groups.Described) {
		if a.Group.Kind == groups.Share {
			err := fmt.Errorf("it is a queue; run `troupe queue delete`: %w", groups.ErrUnknownGroup)
			c.refuse(s.refusal("group "+quote(r.Group), err))
			return
		}
		s.run(remove)
	})
}

// named resolves partitions that a request names: an answer for each, and those that there are.
func (s *Session) named(all []protocol.GroupPartitions, seen exchange.CatalogView) (answers []protocol.GroupOffset, there []id.Partition) {
	for _, p := range all {
		for _, number := range p.Partitions {
			topic, err := seen.ResolvePartition(p.Topic, p.TopicID, number)
			told := s.groupOffset(p.Topic, p.TopicID, number, err)
			if err == nil {
				told.TopicID = topic.ID
				there = append(there, id.Partition{Topic: topic.ID, Number: number})
			}
			answers = append(answers, told)
		}
	}
	return answers, there
}

// groupOffset is an answer that knows of no offset.
func (s *Session) groupOffset(name string, topic id.TopicID, number int32, err error) protocol.GroupOffset {
	return protocol.GroupOffset{
		Topic: name, TopicID: topic, Partition: number, Offset: protocol.NoOffset, Time: protocol.NoTimestamp,
		Err: s.refusal(subjectPartition(name, number), err),
	}
}

// tell puts into each answer why nothing was done; nil where something was.
func (s *Session) tell(asked []*protocol.GroupOffset, errs []error) {
	for i, told := range asked {
		told.Err = s.refusal(subjectPartition(told.Topic, told.Partition), errorOf(errs, i))
	}
}

// errorOf returns the error at a place of a list that is nil where there are none.
func errorOf(errs []error, at int) error {
	if at < len(errs) {
		return errs[at]
	}
	return nil
}

func appendPartitions(to []id.Partition, topic id.TopicID, numbers []int32) []id.Partition {
	for _, n := range numbers {
		to = append(to, id.Partition{Topic: topic, Number: n})
	}
	return to
}

func sortPartitions(all []id.Partition) {
	slices.SortFunc(all, func(a, b id.Partition) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Number, b.Number))
	})
}

// byTopic names ordered partitions as clients know them. Those of topics that are no more, or that the client may not know of, are left out.
func byTopic(seen exchange.CatalogView, all []id.Partition) []protocol.GroupPartitions {
	var named []protocol.GroupPartitions
	for _, p := range all {
		t := seen.Topics.At(p.Topic)
		if t == nil || !seen.Lists(string(t.Name)) {
			continue
		}
		if n := len(named); n == 0 || named[n-1].TopicID != t.ID {
			named = append(named, protocol.GroupPartitions{Topic: string(t.Name), TopicID: t.ID})
		}
		last := &named[len(named)-1]
		last.Partitions = append(last.Partitions, p.Number)
	}
	return named
}
