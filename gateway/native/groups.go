package native

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
)

// Defaults for a member's session timeout and rebalance timeout.
const (
	defaultSessionMillis   = 45_000
	defaultRebalanceMillis = 60_000
)

// coordinate checks the group's ACL and sends a request to its coordinator. It passes a successful
// response to onSuccess, and otherwise rejects the call.
func coordinate[A groups.Answer](s *Session, c call, group string, q groups.Request, onSuccess func(A)) {
	allowed := func() error { return s.identity.CheckGroup(s.broker.Catalog().Security, c.row.needs, group) }
	if allowed() == nil {
		coordinateAllowed(s, c, group, q, allowed, onSuccess)
		return
	}
	s.broker.Refresh(func(error) { // the ACL may just have been created through another broker
		s.run(func() {
			if err := allowed(); err != nil {
				c.reject(s.clientError("group "+exchange.Quote(group), err))
				return
			}
			coordinateAllowed(s, c, group, q, allowed, onSuccess)
		})
	})
}

func coordinateAllowed[A groups.Answer](s *Session, c call, group string, q groups.Request, allowed func() error, onSuccess func(A)) {
	s.coordination.Coordinate(s.broker, q, func(a groups.Answer) {
		if err := cmp.Or(a.Refused(), allowed()); err != nil { // the ACLs may have changed during the wait
			c.reject(s.clientError("group "+exchange.Quote(group), err))
			return
		}
		onSuccess(a.(A))
	})
}

var groupHeartbeatAPI = api{
	number: protocol.APIGroupHeartbeat, ordering: afterChanges,
	run:   by((*Session).groupHeartbeat),
	needs: access.Needs{Group: catalog.OperationRead, Topic: catalog.OperationDescribe},
}

// groupHeartbeat keeps a member in its group, and returns its assignment.
func (s *Session) groupHeartbeat(c call, r *protocol.GroupHeartbeatRequest, seen exchange.CatalogView) {
	q := &groups.Beat{
		Group: r.Group, Member: r.Member, Instance: r.Instance, Client: s.client, Host: s.address, Epoch: r.Epoch,
		Session: cmp.Or(r.SessionMillis, defaultSessionMillis), Rebalance: cmp.Or(r.RebalanceMillis, defaultRebalanceMillis),
		Assignor: r.Assignor, Wait: min(r.WaitMillis, int32(s.limits.WaitMillis)),
	}
	s.pattern.Subscribe(q, seen, r.Topics, r.Pattern)
	for _, p := range r.Reads {
		// Ignore topics that were deleted or re-created.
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

// leaveGroup removes members from a group.
func (s *Session) leaveGroup(c call, r *protocol.LeaveGroupRequest, _ exchange.CatalogView) {
	q := &groups.Leave{Group: r.Group}
	for _, m := range r.Members {
		q.Members = append(q.Members, groups.Leaving{Member: m.Member, Instance: m.Instance})
	}
	coordinate(s, c, r.Group, q, func(a *groups.Left) {
		resp := &protocol.LeaveGroupResponse{}
		for i, m := range r.Members {
			left := protocol.LeftMember{Member: m.Member, Instance: m.Instance}
			left.Err = s.clientError("member "+exchange.Quote(cmp.Or(m.Member, m.Instance)), errorOf(a.Errors, i))
			resp.Members = append(resp.Members, left)
		}
		c.reply(resp)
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
		return partBytes * len(r.Offsets)
	}),
	errors: parts(func(a *protocol.CommitOffsetsResponse) []protocol.GroupOffset { return a.Offsets },
		func(p *protocol.GroupOffset) *protocol.Error { return p.Err }),
}

// commitOffsets commits a group's offsets for those of the partitions that exist.
func (s *Session) commitOffsets(c call, r *protocol.CommitOffsetsRequest, seen exchange.CatalogView) {
	q := &groups.CommitOffsets{Group: r.Group, Member: r.Member, Instance: r.Instance, Epoch: r.Epoch}
	var request groups.Request = q
	if r.TransactionalID != "" {
		if e := s.checkTransaction(seen, catalog.OperationWrite, r.TransactionalID); e != nil {
			c.reject(e)
			return
		}
		pending := &groups.CommitInTransaction{
			CommitOffsets: *q, Transaction: partitions.Transactional{ID: r.TransactionalID, Add: true},
			Producer: r.Producer, ProducerEpoch: r.ProducerEpoch,
		}
		request, q = pending, &pending.CommitOffsets
	}
	resp := &protocol.CommitOffsetsResponse{Offsets: make([]protocol.GroupOffset, len(r.Offsets))}
	sent := make([]*protocol.GroupOffset, 0, len(r.Offsets)) // in the order of q.Offsets
	for i, o := range r.Offsets {
		result := &resp.Offsets[i]
		topic, err := seen.ResolvePartition(o.Topic, o.TopicID, o.Partition)
		*result = s.groupOffset(o.Topic, o.TopicID, o.Partition, err)
		if err != nil {
			continue
		}
		result.TopicID, result.Offset, result.Metadata = topic.ID, o.Offset, o.Metadata
		q.Offsets = append(q.Offsets, groups.Commit{
			Partition: id.Partition{Topic: topic.ID, Number: o.Partition}, Offset: o.Offset, LeaderEpoch: -1, Metadata: o.Metadata,
		})
		sent = append(sent, result)
	}
	coordinate(s, c, r.Group, request, func(a *groups.Committed) {
		s.setOffsetErrors(sent, a.Errors)
		now := s.broker.Now().Time
		for _, result := range sent {
			if result.Err == nil {
				result.Time = now
			}
		}
		c.reply(resp)
	})
}

var groupOffsetsAPI = api{
	number: protocol.APIGroupOffsets, ordering: readingCommits,
	run:   by((*Session).groupOffsets),
	needs: access.Needs{Group: catalog.OperationDescribe, Topic: catalog.OperationDescribe},
	errors: parts(func(a *protocol.GroupOffsetsResponse) []protocol.GroupOffset { return a.Offsets },
		func(p *protocol.GroupOffset) *protocol.Error { return p.Err }),
}

// groupOffsets returns a group's committed offsets.
func (s *Session) groupOffsets(c call, r *protocol.GroupOffsetsRequest, seen exchange.CatalogView) {
	q := &groups.FetchOffsets{Group: r.Group, All: len(r.Partitions) == 0}
	if r.IgnorePending {
		q.Pending = groups.IgnorePending
	}
	var requested []protocol.GroupOffset
	requested, q.Partitions = s.resolveGroupPartitions(r.Partitions, seen)
	reply := func(a *groups.Fetched) {
		if a.Err != nil {
			c.reject(s.clientError("group "+exchange.Quote(r.Group), a.Err))
			return
		}
		offsets := s.fetchedOffsets(q, a, requested, seen)
		if !r.Starts {
			offsets = slices.DeleteFunc(offsets, func(o protocol.GroupOffset) bool { return o.Deleted })
		} else if q.All && hidesOffsets(seen, a) {
			offsets = append(offsets, protocol.GroupOffset{
				Offset: protocol.NoOffset, Time: protocol.NoTimestamp,
				Err: protocol.NewError(protocol.CodeNotAuthorized, "the group also reads topics that you may not describe"),
			})
		}
		c.reply(&protocol.GroupOffsetsResponse{Offsets: offsets})
	}
	coordinate(s, c, r.Group, q, func(a *groups.Fetched) {
		later := func(a *groups.Fetched) { s.run(func() { reply(a) }) }
		switch {
		case r.Starts:
			exchange.PreviewUncommitted(s.broker, q, a, later)
		case r.Joined:
			exchange.StartUncommitted(s.broker, q, s.client, a, later)
		default:
			reply(a)
		}
	})
}

func hidesOffsets(seen exchange.CatalogView, a *groups.Fetched) bool {
	return slices.ContainsFunc(a.Offsets, func(o groups.Commit) bool {
		t := seen.StoredTopic(o.Partition.Topic)
		return t != nil && !seen.Lists(string(t.Name))
	})
}

// fetchedOffsets fills in the results for the partitions in the request, or lists all that are known.
func (s *Session) fetchedOffsets(q *groups.FetchOffsets, a *groups.Fetched, results []protocol.GroupOffset,
	seen exchange.CatalogView) []protocol.GroupOffset {
	known, unavailable := make(map[id.Partition]groups.Commit, len(a.Offsets)), map[id.Partition]bool{}
	for _, o := range a.Offsets {
		if o.Offset >= 0 || o.At == protocol.NoTimestamp { // Kafka's clients commit a negative offset to clear the position
			known[o.Partition] = o
		}
	}
	for _, p := range a.Unstable {
		unavailable[p] = true
	}
	if q.All {
		all := slices.AppendSeq(slices.Clone(a.Unstable), maps.Keys(known))
		slices.SortFunc(all, id.Partition.Compare)
		state := s.broker.Catalog()
		for _, p := range all {
			if t := state.StoredTopic(p.Topic); t != nil && seen.Lists(string(t.Name)) {
				result := s.groupOffset(string(t.Name), t.ID, p.Number, nil)
				result.Deleted = state.Topics.At(t.ID) == nil
				results = append(results, result)
			}
		}
	}
	for i := range results {
		result := &results[i]
		p := id.Partition{Topic: result.TopicID, Number: result.Partition}
		if o, found := known[p]; found && result.Err == nil {
			result.Offset, result.Metadata, result.Time = o.Offset, o.Metadata, o.At
		} else if unavailable[p] && result.Err == nil {
			result.Err = protocol.NewError(protocol.CodeUnavailable,
				"cannot tell where group %s would start in %s/%d, which is unavailable", exchange.Quote(q.Group), result.Topic, p.Number)
		}
	}
	return results
}

var deleteGroupOffsetsAPI = api{
	number: protocol.APIDeleteGroupOffsets, ordering: changing,
	run:   by((*Session).deleteGroupOffsets),
	needs: access.Needs{Group: catalog.OperationDelete, Topic: catalog.OperationRead},
	errors: parts(func(a *protocol.DeleteGroupOffsetsResponse) []protocol.GroupOffset { return a.Offsets },
		func(p *protocol.GroupOffset) *protocol.Error { return p.Err }),
}

// deleteGroupOffsets deletes a group's committed offsets.
func (s *Session) deleteGroupOffsets(c call, r *protocol.DeleteGroupOffsetsRequest, seen exchange.CatalogView) {
	resp := &protocol.DeleteGroupOffsetsResponse{}
	q := &groups.DeleteOffsets{Group: r.Group}
	resp.Offsets, q.Partitions = s.resolveGroupPartitions(r.Partitions, seen)
	var sent []*protocol.GroupOffset
	for i := range resp.Offsets {
		if resp.Offsets[i].Err == nil {
			sent = append(sent, &resp.Offsets[i])
		}
	}
	coordinate(s, c, r.Group, q, func(a *groups.Committed) {
		s.setOffsetErrors(sent, a.Errors)
		c.reply(resp)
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
			c.reject(s.clientError("group "+exchange.Quote(r.Group), err))
			return
		}
		s.run(remove)
	})
}

// resolveGroupPartitions returns a result for each partition that a request names, and the
// partitions that exist.
func (s *Session) resolveGroupPartitions(all []protocol.GroupPartitions, seen exchange.CatalogView) (results []protocol.GroupOffset, found []id.Partition) {
	for _, p := range all {
		for _, number := range p.Partitions {
			topic, err := seen.ResolvePartition(p.Topic, p.TopicID, number)
			result := s.groupOffset(p.Topic, p.TopicID, number, err)
			if err == nil {
				result.TopicID = topic.ID
				found = append(found, id.Partition{Topic: topic.ID, Number: number})
			}
			results = append(results, result)
		}
	}
	return results, found
}

// groupOffset returns a result without an offset.
func (s *Session) groupOffset(name string, topic id.TopicID, number int32, err error) protocol.GroupOffset {
	return protocol.GroupOffset{
		Topic: name, TopicID: topic, Partition: number, Offset: protocol.NoOffset, Time: protocol.NoTimestamp,
		Err: s.clientError(subjectPartition(name, number), err),
	}
}

// setOffsetErrors copies the coordinator's errors into the results.
func (s *Session) setOffsetErrors(results []*protocol.GroupOffset, errs []error) {
	for i, result := range results {
		result.Err = s.clientError(subjectPartition(result.Topic, result.Partition), errorOf(errs, i))
	}
}

// errorOf returns errs[at], or nil. The list is nil if there are no errors.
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

// byTopic groups sorted partitions by topic name. It leaves out topics that were deleted, or that
// the client may not see.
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
