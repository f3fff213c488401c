package native

import (
	"cmp"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// listedPrefixBytes is an upper bound on the size of an encoded topic name or prefix.
const listedPrefixBytes = 320

var takeOverBucketAPI = api{
	number: protocol.APITakeOverBucket, ordering: afterChanges,
	needs: access.Needs{Cluster: catalog.OperationAlter}, run: by((*Session).takeOverBucket),
	size: sized(func(_ *Session, _ *protocol.TakeOverBucketRequest, state *catalog.State) int {
		return listedPrefixBytes * state.Topics.Len()
	}),
}

var repairTierAPI = api{
	number: protocol.APIRepairTier, ordering: afterChanges,
	needs: access.Needs{Cluster: catalog.OperationAlter}, run: by((*Session).repairTier),
	knows: knowing(func(seen exchange.CatalogView, r *protocol.RepairTierRequest) bool {
		t := seen.State.Topic(id.Topic(r.Topic))
		return t != nil && t.Tiered && seen.Holds(t, r.Partition) == nil
	}),
}

var abandonPurgesAPI = api{
	number: protocol.APIAbandonPurges, ordering: changing,
	needs: access.Needs{Cluster: catalog.OperationAlter}, run: by((*Session).abandonPurges),
	size: sized(func(_ *Session, _ *protocol.AbandonPurgesRequest, state *catalog.State) int {
		return listedPrefixBytes * len(state.Purging)
	}),
}

// admitsTakeover reports whether the client may take over the bucket, and otherwise rejects the call.
func (s *Session) admitsTakeover(c call) bool {
	if s.identity.User() != catalog.Operator {
		c.reject(protocol.NewError(protocol.CodeNotAuthorized, "a takeover of the bucket requires the cluster secret; "+
			"use --secret-file"))
		return false
	}
	return true
}

func (s *Session) takeOverBucket(c call, r *protocol.TakeOverBucketRequest, seen exchange.CatalogView) {
	if !s.admitsTakeover(c) {
		return
	}
	done := func(err error) {
		if err != nil {
			exchange.AuditChange(s.identity, err, "bucket taken over",
				"bucket", cmp.Or(r.URL, seen.TierBucket()), "accept_loss", r.AcceptLoss)
			c.reject(s.clientError("tiered storage", err))
			return
		}
		state := s.broker.Catalog()
		s.identity.TellChange("bucket taken over", "bucket", state.TierBucket(), "accept_loss", r.AcceptLoss)
		resp := &protocol.TakeOverBucketResponse{URL: state.TierBucket()}
		for t := range state.Topics.Values() {
			if t.Tiered {
				resp.Topics = append(resp.Topics, string(t.Name))
			}
		}
		c.reply(resp)
	}
	set := catalog.AlterSettings{Scope: catalog.ScopeCluster, Set: map[string]string{catalog.RemoteStorageURL: r.URL}}
	if err := set.Check(seen.State); err != nil && r.URL != "" {
		done(err)
		return
	}
	s.broker.ChangeBucket(partitions.BucketChange{URL: set.NewBucket(seen.State), Takeover: true, AcceptLoss: r.AcceptLoss}, done)
}

func (s *Session) repairTier(c call, r *protocol.RepairTierRequest, seen exchange.CatalogView) {
	what := subjectPartition(r.Topic, r.Partition)
	if r.Action >= protocol.TierAdopt && !s.admitsTakeover(c) {
		return
	}
	topic := seen.State.Topic(id.Topic(r.Topic))
	if topic == nil || !topic.Tiered || seen.Holds(topic, r.Partition) != nil {
		c.reject(protocol.NewError(protocol.CodeInvalidRequest, "%s does not exist, or was never tiered", what))
		return
	}
	req := partitions.TierRepair{ID: uint64(r.ID), Action: partitions.TierAction(r.Action)} // the values are the same
	s.broker.RepairTier(id.Partition{Topic: topic.ID, Number: r.Partition}, req, func(a partitions.TierRepairAnswer) {
		if a.Err != nil {
			if r.Action != protocol.TierCheck {
				exchange.AuditChange(s.identity, a.Err, "tiered storage repaired",
					"topic", r.Topic, "partition", r.Partition)
			}
			c.reject(s.readError(what, a.Err))
			return
		}
		if a.Done && a.Changes != "" {
			s.identity.TellChange("tiered storage repaired", "topic", r.Topic, "partition", r.Partition, "changes", a.Changes)
		}
		c.reply(&protocol.RepairTierResponse{Done: a.Done, Changes: a.Changes, Problem: a.Problem})
	})
}

func (s *Session) abandonPurges(c call, _ *protocol.AbandonPurgesRequest, _ exchange.CatalogView) {
	s.broker.AbandonPurges(func(prefixes []string, err error) {
		exchange.AuditChange(s.identity, err, "removal of deleted topics' objects abandoned", "prefixes", prefixes)
		if err != nil {
			c.reject(s.clientError("tiered storage", err))
			return
		}
		c.reply(&protocol.AbandonPurgesResponse{Prefixes: prefixes})
	})
}
