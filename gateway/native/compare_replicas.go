package native

import (
	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/internal/degraded"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

var compareReplicasAPI = api{
	number: protocol.APICompareReplicas, ordering: afterChanges,
	needs: access.Needs{Cluster: catalog.OperationDescribe}, run: by((*Session).compareReplicas),
	knows: knowing(func(seen exchange.CatalogView, r *protocol.CompareReplicasRequest) bool {
		return seen.Knows(r.Topic, r.TopicID, r.Partition)
	}),
}

var compareScopes = map[string]partitions.CompareScope{
	protocol.CompareScopeLog: partitions.CompareLog, protocol.CompareScopeCompacted: partitions.CompareCompacted,
}

// compareReplicas compares one range of a partition's replicas.
func (s *Session) compareReplicas(c call, r *protocol.CompareReplicasRequest, seen exchange.CatalogView) {
	topic, err := seen.ResolvePartition(r.Topic, r.TopicID, r.Partition)
	if err != nil {
		c.reject(s.clientError(subjectPartition(r.Topic, r.Partition), err))
		return
	}
	at := id.Partition{Topic: topic.ID, Number: r.Partition}
	req := partitions.Compare{From: r.From, End: r.End, Scope: compareScopes[r.Scope], FromOffset: r.FromOffset}
	s.broker.Compare(at, req, func(a partitions.Comparison) {
		if a.Err != nil {
			c.reject(s.clientError(subjectPartition(r.Topic, r.Partition), a.Err))
			return
		}
		resp := &protocol.CompareReplicasResponse{
			TopicID: topic.ID, From: a.From, Through: a.Through, End: a.End,
			LogStart: a.LogStart, HighWatermark: a.HighWatermark, Offset: a.Offset, Bytes: a.Bytes,
			CompactedEnd: a.CompactedEnd, NextOffset: a.NextOffset, Records: a.Records, Pending: a.Pending,
		}
		for _, p := range a.Replicas {
			if p.Reason != "" {
				if link, hidden := degraded.HiddenReplica(s.broker.Cluster(), []partitions.Placed{{Node: p.Node}}); hidden {
					p.Reason, resp.RetryAt = link.String(), s.gatewayOf(link.Via)
				}
			}
			resp.Replicas = append(resp.Replicas, protocol.ComparedReplica{
				Node: p.Node, Replica: p.Replica, Verdict: p.Verdict.String(), Index: p.Index, Offset: p.Offset, Reason: p.Reason,
			})
		}
		c.reply(resp)
	})
}
