package client

import (
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// fakeGroup is the coordinator of a group with at most one member, which is assigned all partitions
// of topic t. fakeBroker.mu guards it.
type fakeGroup struct {
	member  string
	epoch   int32
	until   time.Time // end of the member's session
	expired int       // sessions that ended
	joined  []string  // member IDs of the heartbeats with epoch 0
	offsets map[int32]id.Offset
	taken   time.Time // until then, every instance ID is in use
}

// handle serves group requests and rejects all others. The caller holds the broker's mu.
func (g *fakeGroup) handle(s *fakeSession, correlation uint64, m protocol.Message) {
	if g.member != "" && time.Now().After(g.until) {
		g.member, g.expired = "", g.expired+1
	}
	all := s.broker.topics["t"]
	reject := func(c protocol.Code) {
		s.respond(protocol.EncodeError(correlation, protocol.NewError(c, "the fake says so")))
	}
	switch m := m.(type) {
	case *protocol.GroupHeartbeatRequest:
		g.heartbeatRequest(s, correlation, m, reject)
	case *protocol.GroupOffsetsRequest:
		resp := &protocol.GroupOffsetsResponse{}
		for _, number := range m.Partitions[0].Partitions {
			offset, known := g.offsets[number]
			if !known {
				offset = protocol.NoOffset
			}
			resp.Offsets = append(resp.Offsets, protocol.GroupOffset{Topic: "t", TopicID: all.id, Partition: number, Offset: offset})
		}
		s.respond(protocol.EncodeResponse(correlation, resp))
	case *protocol.CommitOffsetsRequest:
		if m.Member != g.member {
			reject(protocol.CodeUnknownMember)
			return
		}
		resp := &protocol.CommitOffsetsResponse{}
		for _, o := range m.Offsets {
			g.offsets[o.Partition] = o.Offset
			resp.Offsets = append(resp.Offsets, protocol.GroupOffset{Topic: "t", Partition: o.Partition, Offset: o.Offset})
		}
		s.respond(protocol.EncodeResponse(correlation, resp))
	case *protocol.LeaveGroupRequest:
		g.member = ""
		s.respond(protocol.EncodeResponse(correlation, &protocol.LeaveGroupResponse{}))
	default:
		reject(protocol.CodeUnknownAPI)
	}
}

// heartbeatRequest delays its response for the full wait, because the assignment never changes.
func (g *fakeGroup) heartbeatRequest(s *fakeSession, correlation uint64, m *protocol.GroupHeartbeatRequest, reject func(protocol.Code)) {
	if m.Instance != "" && time.Now().Before(g.taken) {
		reject(protocol.CodeInstanceInUse)
		return
	}
	if m.Epoch == 0 {
		g.joined = append(g.joined, m.Member)
	}
	if m.Member != g.member {
		if m.Epoch != 0 || g.member != "" {
			reject(protocol.CodeUnknownMember)
			return
		}
		g.member = m.Member
		g.epoch++
	}
	g.until = time.Now().Add(time.Duration(m.SessionMillis) * time.Millisecond)
	topic := s.broker.topics["t"]
	resp := &protocol.GroupHeartbeatResponse{Member: m.Member, Epoch: g.epoch, HeartbeatMillis: m.SessionMillis / 3}
	reads := protocol.GroupPartitions{Topic: "t", TopicID: topic.id}
	for i := range topic.partitions {
		reads.Partitions = append(reads.Partitions, int32(i))
	}
	resp.Partitions = []protocol.GroupPartitions{reads}
	if m.Epoch != g.epoch {
		m.WaitMillis = 0
	}
	go func() {
		waited := time.NewTimer(time.Duration(m.WaitMillis) * time.Millisecond)
		defer waited.Stop()
		select {
		case <-waited.C:
			s.respond(protocol.EncodeResponse(correlation, resp))
		case <-s.closed:
		}
	}()
}
