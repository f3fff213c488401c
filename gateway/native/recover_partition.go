package native

import (
	"errors"
	"strings"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/internal/degraded"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

var recoverPartitionAPI = api{
	number: protocol.APIRecoverPartition, ordering: afterChanges,
	needs: access.Needs{Cluster: catalog.OperationAlter}, run: by((*Session).recoverPartition),
	knows: knowing(func(seen exchange.CatalogView, r *protocol.RecoverPartitionRequest) bool {
		return seen.Knows(r.Topic, r.TopicID, r.Partition)
	}),
}

// recoverPartition restarts a partition that has lost its quorum from the log of one surviving
// replica.
func (s *Session) recoverPartition(c call, r *protocol.RecoverPartitionRequest, seen exchange.CatalogView) {
	if !r.AcceptLoss && !r.DryRun {
		c.reject(protocol.NewError(protocol.CodeInvalidRequest,
			"%s: recovery permanently discards records stored only on the lost replicas; set accept_loss to confirm",
			subjectPartition(r.Topic, r.Partition)))
		return
	}
	topic, err := seen.ResolvePartition(r.Topic, r.TopicID, r.Partition)
	if err != nil {
		c.reject(s.clientError(subjectPartition(r.Topic, r.Partition), err))
		return
	}
	if r.DryRun {
		s.planRecovery(c, r, topic)
		return
	}
	if err := s.hiddenReplicaError(r, topic); err != nil {
		c.reject(err)
		return
	}
	s.broker.Recover(id.Partition{Topic: topic.ID, Number: r.Partition}, r.From, func(t *catalog.Topic, err error) {
		if err != nil {
			c.reject(s.clientError(subjectPartition(r.Topic, r.Partition), err))
			return
		}
		all := recoveries(t.Partitions[r.Partition])
		c.reply(&protocol.RecoverPartitionResponse{TopicID: t.ID, Recovery: all[len(all)-1]})
	})
}

// hiddenReplicaError returns an error if a replica is behind a broken link, where it may be the leader.
func (s *Session) hiddenReplicaError(r *protocol.RecoverPartitionRequest, topic *catalog.Topic) *protocol.Error {
	link, hidden := degraded.HiddenReplica(s.broker.Cluster(), topic.Partitions[r.Partition].All())
	if !hidden {
		return nil
	}
	return protocol.NewError(protocol.CodeNotRecoverable, "%s may have a leader that this broker cannot see: %v; "+
		"repair the link, or connect to that broker", subjectPartition(r.Topic, r.Partition), link)
}

// planRecovery responds with what a recovery would do.
func (s *Session) planRecovery(c call, r *protocol.RecoverPartitionRequest, topic *catalog.Topic) {
	subject := subjectPartition(r.Topic, r.Partition)
	s.broker.PlanRecovery(id.Partition{Topic: topic.ID, Number: r.Partition}, r.From, func(found partitions.RecoveryPlan, err error) {
		if !found.Available {
			if err := s.hiddenReplicaError(r, topic); err != nil {
				c.reject(err)
				return
			}
		}
		plan := &protocol.RecoveryPlan{Unreachable: found.Unreachable}
		switch survivor := found.Survivor; {
		case err == nil:
			plan.State, plan.Node, plan.Fuller = protocol.RecoveryPossible, survivor.Node, found.Fuller
			plan.LastIndex, plan.LastTerm = int64(survivor.Last), int64(survivor.LastTerm)
			// After a snapshot, the tier end may be ahead of the log.
			plan.HighWatermark, plan.TierEnd = max(survivor.HighWatermark, survivor.Tier.End), survivor.Tier.End
			plan.Compacted = topic.Compacted()
			if survivor.Role == partitions.RoleQuarantined {
				plan.Damage = strings.TrimPrefix(survivor.Problem, partitions.QuarantinedPrefix)
			}
		case found.Available:
			plan.State = protocol.RecoveryNeedless
		case errors.Is(err, partitions.ErrNotReady):
			plan.State = protocol.RecoveryWaiting
		case errors.Is(err, partitions.ErrNotRecoverable):
			plan.State = protocol.RecoveryRefused
		default:
			c.reject(s.clientError(subject, err))
			return
		}
		if err != nil {
			plan.Reason = s.clientError(subject, err).Message
		}
		none := protocol.Recovery{At: protocol.NoTimestamp, Assigned: protocol.NoOffset}
		c.reply(&protocol.RecoverPartitionResponse{TopicID: topic.ID, Recovery: none, Plan: plan})
	})
}

// recoveries lists a partition's past recoveries, oldest first.
func recoveries(a catalog.Assignment) []protocol.Recovery {
	var all []protocol.Recovery
	for _, r := range a.Recoveries {
		recovery := protocol.Recovery{At: r.At, Node: r.Survivor.Node, Survivor: r.Survivor.Replica, Heir: r.Heir, Assigned: r.Version}
		for _, p := range r.GivenUp {
			recovery.GivenUp, recovery.Nodes = append(recovery.GivenUp, p.Replica), append(recovery.Nodes, p.Node)
		}
		all = append(all, recovery)
	}
	return all
}
