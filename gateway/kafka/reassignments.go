package kafka

import (
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// errNoReassignment rejects the cancellation of a move that is not in progress.
var errNoReassignment = errors.New("kafka: no reassignment is in progress")

var alterPartitionReassignmentsAPI = api{
	key: 45, name: "AlterPartitionReassignments", minVersion: 0, maxVersion: 1, flexible: 0,
	shape:    []field{fixed(4), fixed(1).From(1), list(text, list(fixed(4), values(fixed(4))))},
	needs:    access.Needs{Cluster: catalog.OperationAlter},
	ordering: exclusive, needsController: true,
	serve: by((*Session).reassign),
}

// reassign moves partitions to the brokers that a client names. Each partition succeeds or fails on
// its own. The moves continue after the response.
func (s *Session) reassign(c *call, r *kmsg.AlterPartitionAssignmentsRequest) {
	resp := r.ResponseKind().(*kmsg.AlterPartitionAssignmentsResponse)
	resp.AllowReplicationFactorChange = r.AllowReplicationFactorChange
	resp.ErrorCode, resp.ErrorMessage = c.codeAndMessage(c.check())
	if resp.ErrorCode != codeNone {
		c.reply(resp)
		return
	}
	c.withCatalog(func(seen exchange.CatalogView) bool {
		return allowedAll(r.Topics, func(t *kmsg.AlterPartitionAssignmentsRequestTopic) bool { return !lacks(seen, &t.Topic, [16]byte{}) })
	}, func(seen exchange.CatalogView) {
		n := 0
		for i := range r.Topics {
			result := kmsg.NewAlterPartitionAssignmentsResponseTopic()
			result.Topic, result.Partitions = r.Topics[i].Topic, make([]kmsg.AlterPartitionAssignmentsResponseTopicPartition, len(r.Topics[i].Partitions))
			resp.Topics = append(resp.Topics, result)
			n += len(result.Partitions)
		}
		all, placer := exchange.NewGather(n, func() { c.reply(withControllerError(resp)) }), s.newPlacer()
		keepFactor := r.Version >= 1 && !r.AllowReplicationFactorChange
		for i := range r.Topics {
			for k := range r.Topics[i].Partitions {
				result := &resp.Topics[i].Partitions[k]
				result.Partition = r.Topics[i].Partitions[k].Partition
				done := func(_ *catalog.Topic, err error) {
					result.ErrorCode, result.ErrorMessage = c.codeAndMessage(err)
					if errors.Is(err, errNoReassignment) {
						result.ErrorCode = codeNoReassignment
					}
					all.Done()
				}
				command, err := reassignment(seen, placer, r.Topics[i].Topic, &r.Topics[i].Partitions[k], keepFactor)
				if err != nil || len(command.Nodes) == 0 {
					done(nil, err)
				} else {
					s.move(command, seen.Topics.At(command.Partition.Topic), done)
				}
			}
		}
	})
}

// withControllerError copies a partition's NOT_CONTROLLER to the top level of the response. Kafka's
// admin client retries only on the top-level code.
func withControllerError(r *kmsg.AlterPartitionAssignmentsResponse) *kmsg.AlterPartitionAssignmentsResponse {
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			if p.ErrorCode == codeNotController {
				r.ErrorCode, r.ErrorMessage = p.ErrorCode, p.ErrorMessage
				return r
			}
		}
	}
	return r
}

// move proposes a reassignment. A new replication factor becomes the topic's setting, which later
// partitions follow: once all partitions have it, or at once if the partition is not pinned, since
// the planner would otherwise change it back.
func (s *Session) move(command catalog.Assign, before *catalog.Topic, done func(*catalog.Topic, error)) {
	s.cfg.Broker.Assign(command, func(t *catalog.Topic, err error) {
		n := len(command.Nodes)
		other := func(a catalog.Assignment) bool { return len(a.Replicas) != n }
		if err != nil || n%2 == 0 || !other(before.Partitions[command.Partition.Number]) ||
			command.Pinned && slices.ContainsFunc(t.Partitions, other) {
			done(t, err)
			return
		}
		s.cfg.Broker.AlterTopic(catalog.AlterTopic{Topic: before.ID, Set: replicasOf(n)}, done)
	})
}

// replicasOf returns the topic setting for a replication factor.
func replicasOf(n int) map[string]string {
	return map[string]string{replicasSetting: strconv.Itoa(n | 1)}
}

// reassignment translates the request for one partition. A null list of replicas cancels a move.
// The command has no nodes if there is nothing to do.
func reassignment(seen exchange.CatalogView, p *placer, topic string,
	req *kmsg.AlterPartitionAssignmentsRequestTopicPartition, keepFactor bool,
) (catalog.Assign, error) {
	t, err := seen.ResolvePartition(topic, 0, req.Partition)
	if err != nil {
		return catalog.Assign{}, err
	}
	now := t.Partitions[req.Partition]
	command := catalog.Assign{Partition: id.Partition{Topic: t.ID, Number: req.Partition}, If: catalog.AnyVersion}
	if req.Replicas == nil {
		if !now.Moving() {
			return command, errNoReassignment
		}
		for _, r := range now.All() {
			if !isAdding(now, r.Replica) {
				command.Nodes = append(command.Nodes, r.Node)
			}
		}
		command.Pinned = now.Pinned
		return command, nil
	}
	nodes, err := p.place(req.Replicas, now.All())
	if err != nil || !p.named() {
		return command, err
	}
	command.Nodes, command.Pinned = nodes, p.named() && !exchange.Internal(t)
	switch from, to := len(now.Replicas), len(nodes); {
	case keepFactor && from != to:
		err = fmt.Errorf("the replication factor would change from %d to %d, but the request does not allow such a "+
			"change: %w", from, to, errReplicas)
	case to != from && !exchange.Internal(t):
		_, err = t.Altered(replicasOf(to), nil) // min.insync.replicas may not fit
	}
	return command, err
}

// isAdding reports whether a replica is being added by the current move.
func isAdding(a catalog.Assignment, r id.Replica) bool { return a.Fresh != 0 && r >= a.Fresh }

var listPartitionReassignmentsAPI = api{
	key: 46, name: "ListPartitionReassignments", minVersion: 0, maxVersion: 0, flexible: 0,
	shape:    []field{fixed(4), list(text, values(fixed(4)))},
	needs:    access.Needs{Cluster: catalog.OperationDescribe},
	ordering: reading,
	serve:    by((*Session).listReassignments),
}

// listReassignments lists the selected partitions that are moving.
func (s *Session) listReassignments(c *call, r *kmsg.ListPartitionReassignmentsRequest) {
	resp := r.ResponseKind().(*kmsg.ListPartitionReassignmentsResponse)
	resp.ErrorCode, resp.ErrorMessage = c.codeAndMessage(c.check())
	if resp.ErrorCode != codeNone {
		c.reply(resp)
		return
	}
	if bytes := routeBytes * listedMoves(r, s.cfg.Broker.Catalog()).size(); !c.reserve(bytes) {
		c.hangUp(fmt.Errorf("%w: ListPartitionReassignments needs %d bytes", errNoMemory, bytes))
		return
	}
	c.withCatalog(func(exchange.CatalogView) bool { return false }, func(seen exchange.CatalogView) {
		view := s.numbers.Look(s.cfg.Broker)
		for t, numbers := range listedMoves(r, seen.State).topics() {
			result := kmsg.NewListPartitionReassignmentsResponseTopic()
			result.Topic = string(t.Name)
			for _, number := range numbers {
				if a := t.Partitions[number]; a.Moving() {
					result.Partitions = append(result.Partitions, moving(number, a, view))
				}
			}
			if len(result.Partitions) > 0 {
				resp.Topics = append(resp.Topics, result)
			}
		}
		c.reply(resp)
	})
}

// moving describes a move: all replicas, those being added, and those being removed.
func moving(number int32, a catalog.Assignment, view View) kmsg.ListPartitionReassignmentsResponseTopicPartition {
	result := kmsg.NewListPartitionReassignmentsResponseTopicPartition()
	result.Partition = number
	for _, p := range a.Replicas {
		broker := view.number(p.Node)
		result.Replicas = appendBroker(result.Replicas, broker)
		if isAdding(a, p.Replica) {
			result.AddingReplicas = appendBroker(result.AddingReplicas, broker)
		}
	}
	for _, p := range a.Leaving {
		broker := view.number(p.Node)
		result.Replicas, result.RemovingReplicas = appendBroker(result.Replicas, broker), appendBroker(result.RemovingReplicas, broker)
	}
	return result
}

// listedMoves returns the partitions whose moves a request asks for.
func listedMoves(r *kmsg.ListPartitionReassignmentsRequest, state *catalog.State) selection {
	wanted := newSelection(state, r.Topics == nil)
	for _, t := range r.Topics {
		wanted.add(t.Topic, t.Partitions)
	}
	return wanted
}
