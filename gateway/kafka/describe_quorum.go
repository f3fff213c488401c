package kafka

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/access"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// metadataTopic is Kafka's name for the log that its controllers replicate. The catalog's
// partition has that role here.
const metadataTopic = "__cluster_metadata"

type replicaState = kmsg.DescribeQuorumResponseTopicPartitionReplicaState

var describeQuorumAPI = api{
	key: 55, name: "DescribeQuorum", minVersion: 0, maxVersion: 2, flexible: 0,
	shape:    []field{list(text, list(fixed(4)))},
	needs:    access.Needs{Cluster: catalog.OperationDescribe},
	ordering: reading,
	serve:    by((*Session).describeQuorum),
}

// describeQuorum describes the raft group of the catalog, as its leader sees it.
func (s *Session) describeQuorum(c *call, r *kmsg.DescribeQuorumRequest) {
	resp := r.ResponseKind().(*kmsg.DescribeQuorumResponse)
	resp.ErrorCode, resp.ErrorMessage = c.codeAndMessage(c.check())
	if resp.ErrorCode != codeNone {
		c.reply(resp)
		return
	}
	for _, t := range r.Topics {
		topic := kmsg.DescribeQuorumResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			topic.Partitions = append(topic.Partitions, kmsg.DescribeQuorumResponseTopicPartition{Partition: p.Partition})
		}
		resp.Topics = append(resp.Topics, topic)
	}
	if t := r.Topics; len(t) != 1 || t[0].Topic != metadataTopic || len(t[0].Partitions) != 1 || t[0].Partitions[0].Partition != 0 {
		err := fmt.Errorf("only partition 0 of %s can be described: %w", metadataTopic, partitions.ErrUnknownTopic)
		for _, t := range resp.Topics {
			for i := range t.Partitions {
				t.Partitions[i].ErrorCode, t.Partitions[i].ErrorMessage = c.codeAndMessage(err)
			}
		}
		c.reply(resp)
		return
	}
	s.cfg.Broker.Describe(catalog.Partition(), func(status partitions.Status) {
		c.replyWith(func() kmsg.Response {
			quorum := &resp.Topics[0].Partitions[0]
			if !status.Ready {
				quorum.LeaderID = -1
				quorum.ErrorCode, quorum.ErrorMessage = c.codeAndMessage(fmt.Errorf("the catalog has no leader: %w", partitions.ErrNotLeader))
				return resp
			}
			view := s.numbers.Look(s.cfg.Broker)
			s.fillQuorum(quorum, status, view)
			for _, b := range s.registeredBrokers(view) {
				if hasReplica(quorum.CurrentVoters, b.Number) {
					listener := kmsg.DescribeQuorumResponseNodeListener{Name: "BROKER", Host: b.Host, Port: uint16(b.Port)}
					resp.Nodes = append(resp.Nodes, kmsg.DescribeQuorumResponseNode{
						NodeID: b.Number, Listeners: []kmsg.DescribeQuorumResponseNodeListener{listener},
					})
				}
			}
			return resp
		})
	})
}

// fillQuorum lists the voters, the leader first, and all other live brokers as observers. The leader
// keeps no times: a replica that it heard from within the election timeout is given the current
// time, and any other -1. It does not know the offsets of brokers that hold no replica.
func (s *Session) fillQuorum(quorum *kmsg.DescribeQuorumResponseTopicPartition, leader partitions.Status, view View) {
	quorum.LeaderID, quorum.LeaderEpoch = view.number(leader.Node), int32(leader.Term)
	quorum.HighWatermark = int64(leader.HighWatermark)
	now := int64(s.cfg.Broker.Now().Time)
	add := func(to *[]replicaState, node id.Node, end id.Offset, active bool) {
		state := replicaState{ReplicaID: view.number(node), LogEndOffset: int64(end), LastFetchTimestamp: -1, LastCaughtUpTimestamp: -1}
		if state.ReplicaID < 0 || hasReplica(quorum.CurrentVoters, state.ReplicaID) || hasReplica(quorum.Observers, state.ReplicaID) {
			return // in single-address mode one number covers every broker
		}
		if active {
			state.LastFetchTimestamp = now
		}
		if active && end >= leader.HighWatermark {
			state.LastCaughtUpTimestamp = now
		}
		*to = append(*to, state)
	}
	end := leader.HighWatermark
	for _, p := range leader.Peers {
		end = max(end, p.Next) // a follower has nothing that the leader lacks
	}
	add(&quorum.CurrentVoters, leader.Node, end, true)
	for _, p := range leader.Peers {
		if p.Match == leader.Last {
			p.Next = end
		}
		if p.Learner {
			add(&quorum.Observers, p.Node, p.Next, p.Active)
		} else {
			add(&quorum.CurrentVoters, p.Node, p.Next, p.Active)
		}
	}
	for _, n := range view.Nodes {
		if n.Alive {
			add(&quorum.Observers, n.Node, -1, false)
		}
	}
}

func hasReplica(all []replicaState, number int32) bool {
	return slices.ContainsFunc(all, func(r replicaState) bool { return r.ReplicaID == number })
}
