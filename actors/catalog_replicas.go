package actors

import (
	"cmp"
	"slices"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/replica"
	"troupe/partitions/sorted"
)

// hostedReplica is a partition that runs on this broker.
type hostedReplica struct {
	address *address
	// settings and assignment are those that were last sent to the partition.
	settings   partitions.Settings
	assignment id.Offset
	settled    bool
	leaving    bool
	created    bool // it was not on the disk when it was started
}

// isGhost reports whether the replica stems from an outdated catalog, and is empty. After a restart, a broker
// can create a replica of a purged topic that it has already reported as erased, so that it is not doomed again.
func (h *hostedReplica) isGhost(s *catalog.State) bool {
	return h.created && h.address.appendedBytes.Load() == 0 && s.StoredTopic(h.address.partition.Topic) == nil
}

// reconcile makes this broker's replicas match the newest state. It visits only the topics that
// have changed, so its cost does not grow with the number of topics.
func (c *catalogActor) reconcile() {
	s := c.routing.latest.Load()
	if s == nil || s.Level < catalog.MinLevel || c.state != nil && s.Version <= c.state.Version || c.halting != nil {
		return
	}
	before := cmp.Or(c.state, &catalog.State{})
	c.state = s
	var unwanted []id.Replica
	onlyCreated := true // all changes are new topics
	deletions := slices.Collect(sorted.Differing(before.Deleted, s.Deleted))
	changed := append(slices.Collect(sorted.Differing(before.Topics, s.Topics)), deletions...)
	slices.Sort(changed)
	for _, topic := range slices.Compact(changed) {
		was := before.StoredTopic(topic)
		onlyCreated = onlyCreated && was == nil && before.Topics.Len() > 0
		unwanted = append(unwanted, c.hostTopic(was, s.StoredTopic(topic))...)
	}
	if own, _ := s.Assignment(catalog.Partition()); c.own != nil && !slices.Contains(c.localReplicas(own), c.own.replica) {
		unwanted = append(unwanted, c.own.replica) // it may have started before any state listed it
	}
	slices.Sort(unwanted)
	for _, r := range slices.Compact(unwanted) {
		c.stopReplica(r)
	}
	marked := c.markDeleted(deletions)
	c.publish(s)
	for _, a := range marked { // after publish, so that the consumers that wake up see the new state
		c.send(a.pid, deletionChanged{})
	}
	for _, topic := range deletions {
		c.deleted.update(c, topic, before.Deleted.At(topic))
	}
	if c.ownIsLeaving() {
		c.follower.follow()
	}
	if !onlyCreated {
		c.reportStrays()
		c.controller.planSoon()
	}
	c.controller.reportMoved()
	c.leaders.forget(func(p id.Partition) bool {
		return p.Topic < s.NextTopic && p.Topic != catalog.TopicID && s.StoredTopic(p.Topic) == nil
	})
	c.eraseDoomed()
	c.bucket.Follow()
}

// markDeleted updates address.deleted in the topics, and returns the addresses in which it has changed.
func (c *catalogActor) markDeleted(topics []id.TopicID) (changed []*address) {
	for _, topic := range topics {
		deleted := c.state.Topics.At(topic) == nil
		for _, a := range c.routes.table.At(topic) {
			if a != nil && a.deleted.Swap(deleted) != deleted {
				changed = append(changed, a)
			}
		}
	}
	return changed
}

// hostTopic starts and configures the replicas of a topic that belong here, and returns those that
// no longer do. was is nil for a new topic, and now is nil for an erased one.
func (c *catalogActor) hostTopic(was, now *catalog.Topic) (unwanted []id.Replica) {
	if was == nil {
		was = &catalog.Topic{}
	}
	if now == nil {
		now = &catalog.Topic{}
	}
	altered := was.Effective() != now.Effective()
	for n, a := range now.Partitions {
		if n < len(was.Partitions) && !altered && sameReplicas(was.Partitions[n], a) {
			continue
		}
		for _, r := range c.localReplicas(a) {
			c.ensureReplica(now, int32(n), r)
		}
	}
	for n, a := range was.Partitions {
		var kept []id.Replica
		if n < len(now.Partitions) {
			if sameReplicas(a, now.Partitions[n]) {
				continue
			}
			kept = c.localReplicas(now.Partitions[n])
		}
		for _, r := range c.localReplicas(a) {
			if !slices.Contains(kept, r) {
				unwanted = append(unwanted, r)
			}
		}
	}
	return unwanted
}

// sameReplicas reports whether an assignment has the same replicas as before. Within one version
// only the list of leaving replicas changes, and it only shrinks, so comparing its length is
// enough.
func sameReplicas(was, now catalog.Assignment) bool {
	return was.Version == now.Version && len(was.Leaving) == len(now.Leaving)
}

// localReplicas returns the replicas of an assignment that run on this broker. It omits one whose
// log is lost; its files stay until the catalog dooms it.
func (c *catalogActor) localReplicas(a catalog.Assignment) (replicas []id.Replica) {
	for _, all := range [...][]partitions.Placed{a.Replicas, a.Leaving} {
		for _, r := range all {
			if r.Node == c.shared.node && !slices.Contains(a.Ruined, r.Replica) {
				replicas = append(replicas, r.Replica)
			}
		}
	}
	return replicas
}

// startSuccessors starts a replica that had to wait until another one of its partition had ended.
func (c *catalogActor) startSuccessors(at id.Partition) {
	c.reconcile()
	if c.state == nil || c.broken != nil {
		return
	}
	t := c.state.StoredTopic(at.Topic)
	if t == nil || int(at.Number) >= len(t.Partitions) {
		return
	}
	for _, r := range c.localReplicas(t.Partitions[at.Number]) {
		c.ensureReplica(t, at.Number, r)
	}
	if len(c.routes.edits) > 0 {
		c.publish(c.state)
	}
}

// ensureReplica starts a replica if it is not running, and sends it the catalog's settings and
// assignment.
func (c *catalogActor) ensureReplica(t *catalog.Topic, number int32, replica id.Replica) {
	switch known := c.hosted[replica]; {
	case known != nil && !known.leaving:
		c.configure(known, t, number)
	case known != nil:
	case t.ID == catalog.TopicID && c.own == nil:
		c.hostCatalog(replica, t.Partitions[number].Founders)
		c.configure(c.hosted[replica], t, number)
	case t.ID != catalog.TopicID && c.hosted[t.Partitions[number].Inherits(replica)] == nil: // otherwise it starts when that one has ended
		c.startReplica(t, number, replica)
	}
}

// startReplica starts a partition.
func (c *catalogActor) startReplica(t *catalog.Topic, number int32, replica id.Replica) {
	at, a := id.Partition{Topic: t.ID, Number: number}, t.Partitions[number]
	p := &replicaSpec{
		address: newAddress(c.shared, c.node, at, replica), founders: a.Founders, newStateMachine: stateMachineOf(t.ID, &c.limits),
		settings: t.Effective(), assignment: assignmentOf(a), limits: c.replicaLimits, survivor: a.Inherits(replica), create: true,
	}
	c.hosted[replica] = &hostedReplica{
		address: p.address, settings: p.settings, assignment: a.Version,
		created: p.survivor == 0 && !c.seams.Disk.Registered(replica),
	}
	p.address.deleted.Store(c.state.Deleted.At(t.ID) != nil)
	c.routes.set(at, p.address)
	c.send(c.node, spawnRequest{partition: newPartition(c.shared, p, c.self)})
}

// stateMachineOf returns the constructor of a topic's state machine, or nil for user topics. The
// catalog actor creates the catalog's own.
func stateMachineOf(topic id.TopicID, limits *Limits) func() partitions.StateMachine {
	if row := coordinatorTopicOf(topic); row != nil {
		return func() partitions.StateMachine { return row.newStateMachine(limits) }
	}
	return nil
}

func assignmentOf(a catalog.Assignment) replica.Assignment {
	return replica.Assignment{Version: a.Version, Replicas: a.Replicas, Moving: a.Moving()}
}

// configure sends a partition its topic's settings and its assignment, if they have changed.
func (c *catalogActor) configure(t *hostedReplica, topic *catalog.Topic, number int32) {
	settings, a := replicaSettings(topic, &c.limits), topic.Partitions[number]
	if t.settings == settings && t.assignment == a.Version {
		return
	}
	t.settings, t.assignment = settings, a.Version
	c.send(c.node, configureRequest{address: t.address, configure: configure{settings: settings, assignment: assignmentOf(a)}})
}

// stopReplica stops a replica that no longer belongs here. Its files are deleted only if the
// catalog has doomed this exact replica, or if it is a ghost. An abandoned one is left to eraseDoomed.
func (c *catalogActor) stopReplica(replica id.Replica) {
	t := c.hosted[replica]
	if replica >= c.state.NextReplica {
		return // the state is older than the replica
	}
	if t == nil || t.leaving || t.address == c.own && c.state.Topics.At(catalog.TopicID) == nil {
		return // it is not running, or the cluster is not bootstrapped and the catalog does not list its own partition yet
	}
	t.leaving = true
	c.routes.unset(t.address)
	_, doomed := slices.BinarySearchFunc(c.state.Doomed, replica, func(d catalog.Doomed, r id.Replica) int { return cmp.Compare(d.Replica, r) })
	remove := (doomed || t.isGhost(c.state)) && !isAbandoned(c.state, t.address.partition, replica)
	moved := c.state.Topics.At(t.address.partition.Topic) != nil
	c.send(c.node, leaveRequest{address: t.address, leave: leave{remove: remove, moved: moved}})
	c.complete(t.address.partition.Topic)
	if t.address == c.own {
		c.own = nil
		c.follower.follow()
	}
}

// publish makes the state and the current table visible to the router.
func (c *catalogActor) publish(s *catalog.State) {
	c.routing.published.Store(newRoutingView(s, c.routes.publish()))
}

// ownIsLeaving reports whether the catalog is moving off this broker's replica. Its leader will stop
// replicating to it without notice, so the broker must already follow the catalog by then.
func (c *catalogActor) ownIsLeaving() bool {
	if c.own == nil || c.state == nil {
		return false
	}
	a, _ := c.state.Assignment(catalog.Partition())
	return slices.Contains(a.Leaving, partitions.Placed{Replica: c.own.replica, Node: c.shared.node})
}
