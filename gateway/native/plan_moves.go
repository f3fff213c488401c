package native

import (
	"slices"
	"strings"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

var planMovesAPI = api{
	number: protocol.APIPlanMoves, ordering: afterChanges,
	needs: access.Needs{Cluster: catalog.OperationDescribe}, run: by((*Session).planMoves),
	size: sized(func(_ *Session, _ *protocol.PlanMovesRequest, state *catalog.State) int { return planBytes(state) }),
}

// planMoves returns the cluster's planned replica moves.
func (s *Session) planMoves(c call, _ *protocol.PlanMovesRequest, _ exchange.CatalogView) {
	s.broker.Plan(func(p partitions.MovePlan, err error) {
		if err != nil {
			c.reject(s.clientError("cannot get the reassignment plan", err))
			return
		}
		state := s.broker.Catalog()
		resp := &protocol.PlanMovesResponse{
			Moving: plannedMoves(state, p.Moving), Next: plannedMoves(state, p.Next), Held: plannedMoves(state, p.Held), Away: p.Away,
			SecondsLeft: p.SecondsLeft, BalancingOff: !state.Balances(),
			Deleted: deletedReplicas(state), Copied: p.Copied,
		}
		s.hideMoves(state.Security, resp)
		c.reply(resp)
	})
}

// hideMoves replaces the moves of topics that the client may not describe with counts, so that it
// can still wait for them. A client that may reassign every partition needs all names to do so.
func (s *Session) hideMoves(security *catalog.Security, plan *protocol.PlanMovesResponse) {
	if s.identity.MayCluster(security, catalog.OperationAlter) {
		return
	}
	for _, list := range []*[]protocol.PlannedMove{&plan.Moving, &plan.Next, &plan.Held} {
		*list = slices.DeleteFunc(*list, func(m protocol.PlannedMove) bool {
			if m.TopicID < catalog.FirstUserTopic ||
				s.identity.May(security, catalog.OperationDescribe, catalog.ResourceTopic, m.Topic) {
				return false
			}
			plan.Hidden++
			if list == &plan.Moving || list == &plan.Next && len(m.To) > len(m.From) {
				plan.HiddenUnsettled++
			}
			return true
		})
	}
}

// deletedReplicas counts the replicas of deleted topics on each draining broker.
func deletedReplicas(state *catalog.State) (all []protocol.DeletedReplicas) {
	counts := map[id.Node]int64{}
	for d := range state.Deleted.Values() {
		for _, a := range d.Topic.Partitions {
			for _, p := range a.All() {
				counts[p.Node]++
			}
		}
	}
	for _, n := range state.NodeIDs() {
		if counts[n] > 0 && state.Nodes[n].State == catalog.Draining {
			all = append(all, protocol.DeletedReplicas{Node: n, Replicas: counts[n]})
		}
	}
	return all
}

// plannedMoves adds topic names to moves, and leaves out topics that have been deleted.
func plannedMoves(state *catalog.State, moves []partitions.Move) []protocol.PlannedMove {
	var all []protocol.PlannedMove
	for _, m := range moves {
		if t := state.Topics.At(m.Partition.Topic); t != nil {
			all = append(all, protocol.PlannedMove{
				Topic: string(t.Name), TopicID: t.ID, Partition: m.Partition.Number, Assigned: m.Assigned, From: m.From, To: m.To,
				Why:   strings.TrimPrefix(m.Why, state.Name(m.Partition)+" "), // the partition has its own fields
				Bytes: m.Bytes,
			})
		}
	}
	return all
}

// planBytes returns an upper bound on the size of a plan, in which each partition appears at most
// once.
func planBytes(state *catalog.State) (bytes int) {
	for t := range state.Topics.Values() {
		bytes += len(t.Partitions) * (routeBytes + 2*protocol.MaxReplicas*replicaBytes + len(t.Name) + planWhyBytes)
	}
	return bytes + len(state.Nodes)*routeBytes
}

// planWhyBytes bounds the reason and the size of a move.
const planWhyBytes = 128 + 16
