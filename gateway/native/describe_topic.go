package native

import (
	"maps"
	"slices"
	"strings"
	"sync"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/internal/degraded"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

var describeTopicAPI = api{
	number: protocol.APIDescribeTopic, ordering: afterChanges,
	needs: access.Needs{Topic: catalog.OperationDescribe}, run: by((*Session).describeTopic),
	knows: knowing(func(seen exchange.CatalogView, r *protocol.DescribeTopicRequest) bool {
		return seen.Knows(r.Topic, r.TopicID, 0)
	}),
	size: sized(func(_ *Session, r *protocol.DescribeTopicRequest, state *catalog.State) int {
		if t := state.Topic(id.Topic(r.Topic)); t != nil {
			return describedBytes(t, r)
		}
		return 0
	}),
}

// describeTopic collects the status of the selected partitions from their leaders.
func (s *Session) describeTopic(c call, r *protocol.DescribeTopicRequest, seen exchange.CatalogView) {
	topic, err := seen.Resolve(r.Topic, r.TopicID)
	if err != nil {
		c.reject(s.readError(subject(r.Topic), err))
		return
	}
	first, selected := selectedPartitions(topic, r)
	resp := &protocol.DescribeTopicResponse{
		Topic: string(topic.Name), TopicID: topic.ID, Created: topic.Created, Level: topic.Level,
		Partitions: make([]protocol.DescribedPartition, len(selected)),
		Compacted:  topic.Compacted(), PartitionCount: int32(len(topic.Partitions)), Mirror: mirrorPhase(topic),
		DueTimes: string(seen.DueTimesOf(topic)),
	}
	if seen.Keeps(topic) && s.broker.HasRoomToKeep(topic) {
		resp.UndeleteMillis = seen.DeletedRetention().Milliseconds()
	}
	if s.identity.May(seen.Security, catalog.OperationDescribeConfigs, catalog.ResourceTopic, r.Topic) {
		describeSettings(resp, topic, c.version)
	} else {
		resp.SettingsHidden = true
	}
	tiered := topic.Effective().Tiering.Used
	view := sync.OnceValue(s.broker.Cluster) // taken late: a link may be found broken during the wait
	all := exchange.NewGather(len(selected), func() { c.reply(resp) })
	for i, a := range selected {
		at, p := id.Partition{Topic: topic.ID, Number: int32(first + i)}, &resp.Partitions[i]
		s.broker.Describe(at, func(st partitions.Status) {
			*p = protocol.DescribedPartition{
				Partition: at.Number, Leader: st.LeaderNode, Role: roleText(st), Ready: st.Ready, Term: st.Term,
				LogStart: st.LogStart, HighWatermark: st.HighWatermark, Bytes: st.Log.Bytes, Segments: int64(st.Log.Segments),
				Replicas: nodesOf(a), Problem: st.Problem, Assigned: a.Version, Settled: st.Settled && len(a.Leaving) == 0,
				Members: members(a, st), Recoveries: recoveries(a),
			}
			if p.Offline() {
				markCutOff(p, view(), a)
			}
			if c.version >= compactionVersion {
				p.Compaction = compactionState(st, resp.Compacted)
			}
			if c.version >= describeTransactionsVersion {
				p.Transactions = partitionTransactions(seen, st)
			}
			if c.version >= gapsVersion {
				p.Gaps = st.Gaps
			}
			if c.version >= tierVersion {
				p.Tier = tierState(st, tiered)
			}
			if r.Replicas && p.Compaction != nil {
				s.describeReplicas(at, p, resp.Compacted, view, all.Done)
				return
			}
			all.Done()
		})
	}
}

// markCutOff names the broken link, if there is one, that may hide a partition's leader.
func markCutOff(p *protocol.DescribedPartition, view partitions.ClusterView, a catalog.Assignment) {
	link, hidden := degraded.HiddenLeader(view, a, p.Leader)
	if !hidden {
		return
	}
	p.CutOff = true
	if p.Role == "" || p.Problem == "" {
		p.Problem = link.String()
	} else { // the replica that responded has a problem of its own
		p.Problem += "; " + link.String()
	}
}

// selectedPartitions returns the partitions that a request asks for, and the number of the first.
func selectedPartitions(t *catalog.Topic, r *protocol.DescribeTopicRequest) (int, []catalog.Assignment) {
	first := min(int(r.First), len(t.Partitions))
	selected := t.Partitions[first:]
	if r.Limit > 0 {
		selected = selected[:min(int(r.Limit), len(selected))]
	}
	return first, selected
}

// gapsVersion is the first version of DescribeTopic with gaps.
const gapsVersion = 9

// tierVersion is the first version of DescribeTopic with the state of tiered storage.
const tierVersion = 11

// tierBytes is an upper bound on the size of an encoded protocol.TierState.
const tierBytes = 180 + maxTierProblem

// maxTierProblem limits the text of a problem. An outage gives every partition one, and a page of
// partitions must still fit in a frame.
const maxTierProblem = 512

// tierState returns a replica's state of tiered storage, or nil if there is nothing to report.
func tierState(st partitions.Status, tiered bool) *protocol.TierState {
	t := st.Tier
	if st.Replica == 0 || !tiered && t == (partitions.TierStatus{}) {
		return nil
	}
	if len(t.Problem) > maxTierProblem {
		t.Problem = strings.ToValidUTF8(t.Problem[:maxTierProblem-3], "") + "..."
	}
	return &protocol.TierState{
		Orphans: t.Orphans,
		End:     t.End, Bytes: t.Bytes, Segments: t.Segments, Backlog: t.Backlog, Problem: t.Problem,
		ManifestTerm: int64(t.Manifest.Term), ManifestAttempt: int64(t.Manifest.Attempt),
	}
}

// inheritedVersion is the first version of DescribeTopic with inherited settings.
const inheritedVersion = 5

// describeSettings fills in a topic's settings. An older client takes a setting that is not listed
// for the built-in default, and would show a topic with the default retention as keeping everything.
func describeSettings(resp *protocol.DescribeTopicResponse, t *catalog.Topic, version uint16) {
	resp.Settings, resp.Inherited, resp.LegacyPolicy = t.Settings, t.InheritedSettings(), t.LegacyPolicy
	if version < inheritedVersion && resp.Inherited != nil {
		resp.Settings = maps.Clone(resp.Inherited)
		maps.Copy(resp.Settings, t.Settings)
	}
}

// roleText returns the role of the replica that responded, or "" if none did.
func roleText(st partitions.Status) string {
	if st.Replica == 0 {
		return ""
	}
	return st.Role.String()
}

// describedBytes returns an upper bound on the size of the response.
func describedBytes(t *catalog.Topic, r *protocol.DescribeTopicRequest) int {
	_, selected := selectedPartitions(t, r)
	n, perMember := partBytes*len(selected), memberBytes
	if r.Replicas {
		perMember += compactionBytes
	}
	if t.Effective().Tiering.Used {
		n += tierBytes * len(selected)
	}
	for name, value := range t.Settings {
		n += len(name) + len(value)
	}
	for _, a := range selected {
		n += perMember*(len(a.Replicas)+len(a.Leaving)) + memberBytes*2*len(a.Recoveries)
	}
	return n
}

// members describes every replica that is assigned, or that the responding replica knows as a
// member.
func members(a catalog.Assignment, st partitions.Status) []protocol.DescribedReplica {
	all := a.All()
	for _, p := range slices.Concat(st.Voters, st.Learners) { // the Raft configuration may reflect an older assignment
		if !slices.Contains(all, p) {
			all = append(all, p)
		}
	}
	list := make([]protocol.DescribedReplica, len(all))
	for i, p := range all {
		list[i] = protocol.DescribedReplica{Replica: p.Replica, Node: p.Node, Role: memberRole(p, a, st), Lacks: -1}
		at := slices.IndexFunc(st.Peers, func(peer partitions.PeerStatus) bool { return peer.Replica == p.Replica })
		switch {
		case p.Replica == st.Replica:
			list[i].Match = st.Last
		case at >= 0 && st.Peers[at].Active:
			list[i].State, list[i].Match = st.Peers[at].State, st.Peers[at].Match
		case at >= 0:
			list[i].State, list[i].Match = "away", st.Peers[at].Match
		}
		switch {
		case p.Replica == st.Replica && st.Role == partitions.RoleLeader:
			list[i].Lacks = 0
		case at >= 0 && st.Peers[at].Next >= 0:
			list[i].Lacks = st.Gaps.Count(st.Peers[at].Next, st.HighWatermark)
		}
	}
	return list
}

// memberRole returns a replica's role for protocol.DescribedReplica.
func memberRole(p partitions.Placed, a catalog.Assignment, st partitions.Status) string {
	switch {
	case p.Replica == st.Leader:
		return "leader"
	case !slices.Contains(a.Replicas, p):
		return "leaving"
	case slices.Contains(st.Voters, p):
		return "voter"
	case slices.Contains(st.Learners, p):
		return "learner"
	case len(st.Voters) > 0:
		return "joining"
	}
	return ""
}
