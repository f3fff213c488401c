package groups

import (
	"fmt"
	"slices"
	"strings"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// A partition of a heartbeat group moves between two members without affecting the others:
//   - It enters the new member's Target and leaves the old one's, and the group's epoch increases.
//     The old member is sent what it may still read: the partitions that are in both its Owned and
//     its Target.
//   - The old member releases it with a Beat that lists what it reads and carries the epoch of that
//     assignment. Only then does the partition leave its Owned.
//   - The partition enters the new member's Owned, and the new member is notified.
//
// As in Kafka, a member gets no partition while it has others to release. Kafka's consumers keep
// positions by topic name. If one assignment replaced a deleted topic with a new one of that name,
// they would see no change, and continue at the old position.
//
// Member.Epoch increases exactly when the member's partitions change. So a delayed or duplicated
// Beat carries an older epoch, and releases nothing. Kafka's consumers do not repeat what they
// read, and need other rules: see Holding.givenUp.

// revision builds the next state of a heartbeat group, without changing the group itself.
type revision struct {
	current *Group             // empty for a new group
	kind    Kind               // Heartbeat or Streams
	put     map[string]*Member // new and changed members
	gone    []string

	application applicationChange
	// released lists the incremental members that release partitions. Their epoch increases, which
	// fences their earlier commits for those partitions: see commitAny.
	released []string
	// joined counts the new members. bytes is the size of the group without the members' partitions; 0: not measured yet.
	joined, bytes int
	// assigned is set once all members have their new targets.
	assigned bool
}

// member returns a member's next state, or nil. The caller must not change it.
func (r *revision) member(member string) *Member {
	if m := r.put[member]; m != nil {
		return m
	}
	if slices.Contains(r.gone, member) {
		return nil
	}
	return r.current.Member(member)
}

// instance returns the member that will hold an instance id, or nil.
func (r *revision) instance(name string) *Member {
	for _, m := range r.put { // any order: at most one matches
		if m.Instance == name && name != "" {
			return m
		}
	}
	if m := r.current.instance(name); m != nil && !slices.Contains(r.gone, m.ID) {
		return m
	}
	return nil
}

// edit returns a member's next state, for modification.
func (r *revision) edit(m *Member) *Member {
	if r.put[m.ID] == nil {
		changed := *m
		if m.Thread != nil {
			changed.Thread = new(*m.Thread)
		}
		r.put[m.ID] = &changed
	}
	return r.put[m.ID]
}

// members returns the next state of all members, ordered by id.
func (r *revision) members() []*Member {
	all := make([]*Member, 0, len(r.current.Members)+len(r.put))
	for i := range r.current.Members {
		if m := &r.current.Members[i]; r.put[m.ID] == nil && !slices.Contains(r.gone, m.ID) {
			all = append(all, m)
		}
	}
	for _, m := range r.put { // any order: sorted below
		all = append(all, m)
	}
	slices.SortFunc(all, func(a, b *Member) int { return strings.Compare(a.ID, b.ID) })
	return all
}

// applyBeat applies a Beat, and reports whether the partitions must be reassigned. A new member
// with another's instance id takes over its partitions.
func (r *revision) applyBeat(q *report) (reassign bool) {
	m := r.member(q.Member)
	switch {
	case m == nil:
		m = q.member()
		old := r.instance(q.Instance)
		reassign = old == nil
		if !reassign {
			reassign = !m.wantsSame(old)
			m.Owned, m.Target = old.reads(), old.Target
			m.Since = since(nil, m.Owned, r.current.Epoch+1)
			r.gone = append(r.gone, old.ID)
			delete(r.put, old.ID)
		}
		if m.Thread != nil && old != nil {
			m.Thread.inherit(old.Thread, r.current.Epoch+1)
			r.dropDuplicates(m)
		}
		if m.Thread != nil && len(r.current.Members)+r.joined == 0 {
			r.application.Topology = q.thread.request.Topology
		}
		r.put[m.ID] = m
		r.joined++
	case !m.isChangedBy(q):
		return false
	default:
		m, updated := r.edit(m), q.member()
		r.release(m, q)
		updated.Epoch, updated.Owned, updated.Since, updated.Target = m.Epoch, m.Owned, m.Since, m.Target
		reassign = !updated.wantsSame(m)
		if m.Thread != nil {
			updated.Thread.Active, updated.Thread.Standby = m.Thread.Active, m.Thread.Standby
		}
		if *m = *updated; m.Thread != nil && reassign {
			r.dropDuplicates(m)
		}
	}
	return reassign
}

// releaseUnseen frees the partitions that assign has just revoked from incremental members that
// never learned of them. The responses will not mention them, so no later report would either.
func (r *revision) releaseUnseen(accepted []*report) {
	for _, q := range accepted {
		m, old := r.member(q.Member), r.current.Member(q.Member)
		if !q.incremental || m == nil || old != nil && q.Epoch == old.Epoch {
			continue
		}
		r.release(m, q)
	}
}

// release frees the partitions or tasks that a member gives up by a report.
func (r *revision) release(m *Member, q *report) {
	if !m.releases(q) {
		return
	}
	if m = r.edit(m); m.Thread != nil {
		m.Thread.disown(m.tasksGivenUp(q))
	} else {
		m.disown(m.givesUp(q))
	}
	if q.incremental {
		r.released = append(r.released, m.ID)
	}
}

// member returns the member that a report describes.
func (q *report) member() *Member {
	m := &Member{
		ID: q.Member, Instance: q.Instance, Client: q.Client, Host: q.Host, Session: q.Session, Rebalance: q.Rebalance,
		Topics: q.Topics, Pattern: q.Pattern, Assignor: q.Assignor, Protocols: q.protocols(), Rack: q.Rack,
	}
	if q.thread != nil {
		m.Thread = &Thread{Profile: q.thread.profile}
	}
	return m
}

// wantsSame reports whether two members have the same subscription and assignor, or the same process.
func (m *Member) wantsSame(as *Member) bool {
	if m.Thread != nil {
		return m.Thread.Process == as.Thread.Process
	}
	return m.Assignor == as.Assignor && m.readsSame(as.Topics, as.Pattern)
}

// isChangedBy reports whether a Beat differs from the member's stored state.
func (m *Member) isChangedBy(q *report) bool {
	return m.Away || m.Client != q.Client || m.Host != q.Host || m.Session != q.Session || m.Rebalance != q.Rebalance ||
		!m.readsSame(q.Topics, q.Pattern) || m.Assignor != q.Assignor || m.Rack != q.Rack || m.releases(q) ||
		m.Thread != nil && m.Thread.Profile != q.thread.profile ||
		!slices.EqualFunc(m.Protocols, q.protocols(), func(a, b Protocol) bool { return a.Name == b.Name })
}

// partitions returns the partitions of a member, which may be nil.
func (m *Member) partitions() Holding[id.Partition] {
	if m == nil {
		return Holding[id.Partition]{}
	}
	return Holding[id.Partition]{Owned: m.Owned, Target: m.Target, Since: m.Since}
}

// reads returns the partitions that the member may read.
func (m *Member) reads() []id.Partition { return m.partitions().kept() }

// revoking returns the partitions that the member has yet to release.
func (m *Member) revoking() []id.Partition { return m.partitions().revoking() }

// numRevoking returns how many partitions or tasks the member has yet to release.
func (m *Member) numRevoking() int {
	if t := m.Thread; t != nil {
		return len(t.Active.revoking()) + len(t.standbys().revoking())
	}
	return len(m.revoking())
}

// usesSame reports whether the member may use the same partitions or tasks as old, which may be nil.
func (m *Member) usesSame(old *Member) bool {
	if m.Thread != nil {
		return old != nil && m.Thread.runsSame(old.Thread)
	}
	return slices.Equal(old.reads(), m.reads())
}

// moving reports whether partitions or tasks have yet to be moved or reassigned.
func (g *Group) moving() bool {
	return g.Left || slices.ContainsFunc(g.Members, func(m Member) bool {
		if t := m.Thread; t != nil {
			return !t.Active.settled() || !t.Standby.settled()
		}
		return !m.partitions().settled()
	})
}

// isAheadOf reports whether the group was last assigned from a newer catalog than s.
func (r *revision) isAheadOf(s *catalog.State) bool {
	if r.kind == Streams && r.current.Application != nil {
		return r.current.Application.isNewerThan(s)
	}
	return catalogIsStale(r.current.Members, s)
}

// assign gives all members new targets.
func (r *revision) assign(s *catalog.State) {
	members := r.members()
	for i, partitions := range targets(members, s) {
		if !slices.Equal(members[i].Target, partitions) {
			r.edit(members[i]).Target = partitions
		}
	}
	r.assigned = true
}

// grantPartitions gives each member the partitions of its target that no other member owns, unless it
// has some to release.
func (r *revision) grantPartitions(members []*Member) {
	var held []id.Partition // that members have yet to release
	for _, m := range members {
		held = append(held, m.revoking()...)
	}
	slices.SortFunc(held, id.Partition.Compare)
	for _, m := range members {
		if free := without(m.partitions().awaited(), held); len(free) > 0 && len(m.revoking()) == 0 {
			r.edit(m).Owned = merged(m.Owned, free)
		}
	}
}

// change grants what is free, and returns the command for the log, or nil if nothing changes.
func (r *revision) change() *change {
	r.releaseAway()
	members, k := r.members(), r.current.next()
	k.Kind, k.Type, k.Protocol, k.Leader, k.Gone, k.Application = r.kind, "", "", "", r.gone, r.application
	k.Epoch++
	if r.assigned {
		k.Left = false
	}
	if r.kind == Streams {
		r.grantTasks(members, k.Epoch)
		r.releaseAway() // the standbys that were promoted
	} else {
		r.grantPartitions(members)
	}
	for _, m := range members {
		if m = r.put[m.ID]; m == nil {
			continue
		}
		if m.Epoch == 0 || !m.usesSame(r.current.Member(m.ID)) || slices.Contains(r.released, m.ID) {
			m.Epoch = k.Epoch
		}
		m.Since = since(r.current.Member(m.ID), m.Owned, k.Epoch)
		k.Put = append(k.Put, *m)
	}
	if len(k.Put) == 0 && len(k.Gone) == 0 && k.Left == r.current.Left && k.Application.Topics == nil {
		return nil
	}
	return k
}

// since returns for each owned partition the epoch in which the member got it.
func since(before *Member, owned []id.Partition, now int32) []int32 {
	return before.partitions().owning(owned, now).Since
}

// ownsSince returns the epoch in which a member got a partition, and reports whether it owns it. In a
// streams group, it owns the partitions of its active tasks.
func (g *Group) ownsSince(m *Member, p id.Partition) (int32, bool) {
	if m.Thread == nil {
		return m.partitions().since(p)
	}
	task, read := g.Application.reader(p)
	if !read {
		return 0, false
	}
	return m.Thread.Active.since(task)
}

// mayCommitTo returns an error if a member of a heartbeat group may not commit these offsets.
//
// A member may commit for a partition that it has owned since the epoch in its request, because no
// other member can have read the partition since. So a change that the member has not learned of
// does not fail its commits for partitions that it keeps. For an unowned partition it must send its
// newest epoch.
//
// A streams group's member may commit only for its tasks. It names topics, so after an input was
// replaced it would otherwise commit its old positions in the new topic.
func (g *Group) mayCommitTo(m *Member, epoch int32, offsets []Commit) error {
	for _, o := range offsets {
		granted, own := g.ownsSince(m, o.Partition)
		if own && granted <= epoch && epoch <= m.Epoch {
			continue
		}
		if own || m.Thread != nil || epoch != m.Epoch || g.isOwned(o.Partition) {
			return fmt.Errorf("group %q: member %q committed an offset for %v with epoch %d, but the member is at "+
				"epoch %d: %w",
				g.Name, m.ID, o.Partition, epoch, m.Epoch, m.staleCommit(epoch))
		}
	}
	return nil
}

// isOwned reports whether any member owns a partition.
func (g *Group) isOwned(p id.Partition) bool {
	for i := range g.Members {
		if _, owns := g.ownsSince(&g.Members[i], p); owns {
			return true
		}
	}
	return false
}

// staleCommit returns the error that makes a member learn its newest epoch.
func (m *Member) staleCommit(epoch int32) error {
	switch {
	case !m.UsesClassic():
		return fmt.Errorf("%w: %w", ErrStaleEpoch, ErrHeartbeatDue)
	case epoch > m.Epoch:
		return ErrStaleEpoch
	}
	return ErrRebalancing
}
