package actors

import (
	"strconv"
	"sync/atomic"

	"troupe/actors/internal/env"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Two files record every topic that a cluster has ever had: the catalog's log, and each broker's
// register of replicas. Both drop their old records.

// replicaSettings returns the settings of a topic's partitions.
func replicaSettings(t *catalog.Topic, limits *Limits) partitions.Settings {
	settings := t.Effective()
	if t.ID == catalog.TopicID {
		settings.Retention = partitions.Retention{BySize: true, Bytes: limits.InternalLogBytes}
	}
	return settings
}

// coordinatorSettings returns the settings of the topics of groups and transactions.
func coordinatorSettings(l *Limits) map[string]string {
	return map[string]string{
		"max.message.bytes": "4194304", catalog.RetentionBytes: strconv.FormatInt(l.InternalLogBytes, 10),
	}
}

// registerCompaction runs the jobs that compact the disk's register, one at a time.
type registerCompaction struct {
	running atomic.Bool
	removed int // replicas since the last job
}

// noteRemoved counts removed replicas, and may start a job. A job scans the whole catalog, so it waits
// for a number of removals that grows with the hosted replicas.
func (k *registerCompaction) noteRemoved(s *shared, state *catalog.State, removed, hosted int) {
	if k.removed += removed; k.removed < hosted/64 || k.running.Swap(true) {
		return
	}
	k.removed = 0
	s.seams.Pool.Run(env.WorkBackground, func() {
		defer k.running.Store(false)
		defer s.RecoverPanic("register", func(error) {})
		if err := s.seams.Disk.CompactRegister(firstUncreated(state, s.node, s.seams.Disk.Registered)); err != nil {
			s.log.Warn("cannot compact the list of this broker's replicas", "error", err,
				"next", "this is retried when more replicas are deleted; check the disk if it persists")
		}
	})
}

// firstUncreated returns the lowest ID of a replica that a node may still create. IDs only increase and
// never change their node, so the result also holds for all later states.
func firstUncreated(s *catalog.State, node id.Node, registered func(id.Replica) bool) id.Replica {
	first := s.NextReplica
	consider := func(n id.Node, r id.Replica) {
		if n == node && r < first && !registered(r) {
			first = r
		}
	}
	for t := range s.StoredTopics() {
		for _, a := range t.Partitions {
			for _, p := range a.All() {
				consider(p.Node, p.Replica)
			}
		}
	}
	for _, d := range s.Doomed { // its creation may be in progress
		consider(d.Node, d.Replica)
	}
	return first
}
