package simulation

import (
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
	"troupe/simulation/oracle"
)

// incremental is the state of a member that sends heartbeats like a Kafka consumer with
// group.protocol=consumer: it omits unchanged fields, lists its partitions once after each change,
// and sends all fields only after an error. It commits and reads like other members.
type incremental struct {
	// assigned is the last assignment. It is applied before the next heartbeat.
	assigned []id.Partition
	// sent is the last list of partitions that the member has sent.
	sent []id.Partition
	// full is set until a heartbeat with all fields has succeeded.
	full bool
	// interval is the heartbeat interval that the coordinator has set.
	interval time.Duration
	// verified is the last epoch that verifyOwned has checked.
	verified int32
	// cluster is the first half of every topic id.
	cluster [8]byte
}

// The error codes that such a member handles.
const (
	kafkaCoordinatorNotAvailable = 15
	kafkaNotCoordinator          = 16
	kafkaUnknownMember           = 25
	kafkaGroupNotFound           = 69
	kafkaFencedInstance          = 82
	kafkaFencedEpoch             = 110
	kafkaUnreleasedInstance      = 111
)

// beatIncremental sends the next heartbeat when it is due, or immediately if there is a change to
// report.
func (m *Member) beatIncremental() {
	if k := m.incremental; k.full || !slices.Equal(k.sent, k.assigned) {
		m.sendIncremental()
		return
	}
	member := m.member
	m.world.scheduler.At(m.client.instance, m.incremental.interval, func() {
		if m.member == member {
			m.sendIncremental()
		}
	})
}

func (m *Member) sendIncremental() {
	k, member, held, invoked := m.incremental, m.member, slices.Clone(m.shares), m.world.scheduler.Now()
	req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	req.Version, req.Group, req.MemberID, req.MemberEpoch = 1, m.group, member, m.epoch
	if k.full {
		req.RebalanceTimeoutMillis = 300_000
		if m.static {
			req.InstanceID = &m.client.name
		}
		if m.mixed {
			req.SubscribedTopicNames = m.topicNames()
		} else {
			req.SubscribedTopicNames, req.SubscribedTopicRegex = []string{}, new(memberPattern)
		}
	}
	if k.full || !slices.Equal(k.sent, k.assigned) {
		req.Topics, k.sent = []kmsg.ConsumerGroupHeartbeatRequestTopic{}, k.assigned
		for _, p := range k.assigned {
			uuid := [16]byte(binary.BigEndian.AppendUint64(k.cluster[:], uint64(p.Topic)))
			req.Topics = append(req.Topics, kmsg.ConsumerGroupHeartbeatRequestTopic{TopicID: uuid, Partitions: []int32{p.Number}})
		}
	}
	if k.full {
		m.coordinator = m.kafka.Bootstrap() // any broker forwards
	}
	m.kafka.Ask(m.coordinator, req, memberTimeout, func(r kmsg.Response, err error) {
		if m.member != member {
			return
		}
		k.full = true
		if err != nil {
			m.failed(err)
			return
		}
		resp := r.(*kmsg.ConsumerGroupHeartbeatResponse)
		if resp.ErrorCode != 0 {
			m.handleIncrementalError(resp)
			return
		}
		k.full, k.interval = false, time.Duration(resp.HeartbeatIntervalMillis)*time.Millisecond
		if resp.Assignment != nil {
			k.assigned = nil
			for _, t := range resp.Assignment.Topics {
				k.cluster = [8]byte(t.TopicID[:])
				for _, n := range t.Partitions {
					k.assigned = append(k.assigned, id.Partition{Topic: id.TopicID(binary.BigEndian.Uint64(t.TopicID[8:])), Number: n})
				}
			}
		}
		m.world.checkAssignment(m, req.MemberEpoch, resp.MemberEpoch, k.assigned)
		m.epoch, m.lastHeartbeat = resp.MemberEpoch, invoked
		if !slices.Equal(k.sent, k.assigned) || k.verified == m.epoch {
			m.follow(held, k.assigned)
			return
		}
		m.verifyOwned(func() { m.follow(held, k.assigned) })
	})
}

func (m *Member) handleIncrementalError(resp *kmsg.ConsumerGroupHeartbeatResponse) {
	err := fmt.Errorf("error code %d", resp.ErrorCode)
	switch resp.ErrorCode {
	case kafkaUnknownMember, kafkaGroupNotFound, kafkaFencedInstance, kafkaFencedEpoch:
		m.restart(err)
	case kafkaCoordinatorNotAvailable, kafkaNotCoordinator, kafkaUnreleasedInstance:
		m.failed(err)
	default:
		m.world.violate(oracle.NewViolation("refused", "a valid heartbeat from %s to %s failed: %v",
			m.member, m.group, err))
	}
}

// verifyOwned is called once the member has reported its whole assignment in its epoch. If the
// coordinator still waits for it to give up a partition, no member will read that partition.
func (m *Member) verifyOwned(then func()) {
	k, member := m.incremental, m.member
	k.verified = m.epoch
	m.client.Call(&protocol.DescribeGroupRequest{Group: m.group}, memberTimeout, func(a protocol.Message, err error) {
		if m.member != member {
			return
		}
		if err != nil {
			m.client.moveOn()
		} else if p, found := k.withheld(a.(*protocol.DescribeGroupResponse), member); found {
			m.world.violate(oracle.NewViolation("partition-unread",
				"group %s keeps %v assigned to member %s, but that member (at epoch %d) does not consume the partition",
				m.group, p, member, m.epoch))
		}
		then()
	})
}

// withheld returns a partition that the group counts as the member's although it is not assigned.
func (k *incremental) withheld(g *protocol.DescribeGroupResponse, member string) (id.Partition, bool) {
	for _, described := range g.Members {
		if described.Member != member || described.Epoch != k.verified {
			continue
		}
		for _, t := range described.Partitions {
			for _, n := range t.Partitions {
				if p := (id.Partition{Topic: t.TopicID, Number: n}); !slices.Contains(k.assigned, p) {
					return p, true
				}
			}
		}
	}
	return id.Partition{}, false
}
