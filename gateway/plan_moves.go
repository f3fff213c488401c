package gateway

import (
	"strings"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/catalog"
)

var planMovesAPI = api{
	number: protocol.APIPlanMoves, ordering: afterChanges,
	needs: access.Needs{Cluster: catalog.OperationDescribe}, run: by((*Session).planMoves),
	size: sized(func(_ *Session, _ *protocol.PlanMovesRequest, state *catalog.State) int { return planBytes(state) }),
}

// planMoves tells what is to move in the cluster.
func (s *Session) planMoves(c call, _ *protocol.PlanMovesRequest, _ exchange.CatalogView) {
	s.broker.Plan(func(p partitions.MovePlan, err error) {
		if err != nil {
			c.refuse(s.refusal("cannot get the reassignment plan", err))
			return
		}
		state := s.broker.Catalog()
		c.reply(&protocol.PlanMovesResponse{
			Moving: plannedMoves(state, p.Moving), Next: plannedMoves(state, p.Next), Held: plannedMoves(state, p.Held), Away: p.Away,
		})
	})
}

// plannedMoves names the topics. One that was deleted meanwhile does not move any more.
func plannedMoves(state *catalog.State, moves []partitions.Move) []protocol.PlannedMove {
	var all []protocol.PlannedMove
	for _, m := range moves {
		if t := state.Topics.At(m.Partition.Topic); t != nil {
			all = append(all, protocol.PlannedMove{
				Topic: string(t.Name), TopicID: t.ID, Partition: m.Partition.Number, Assigned: m.Assigned, From: m.From, To: m.To,
				Why: strings.TrimPrefix(m.Why, state.Name(m.Partition)+" "), // which stands beside it, by name
			})
		}
	}
	return all
}

// planBytes bounds what a plan takes: each partition stands in it once at most.
func planBytes(state *catalog.State) (bytes int) {
	for t := range state.Topics.Values() {
		bytes += len(t.Partitions) * (routeBytes + 2*protocol.MaxReplicas*replicaBytes + len(t.Name) + planWhyBytes)
	}
	return bytes
}

// planWhyBytes bounds the reason of a move.
const planWhyBytes = 128
