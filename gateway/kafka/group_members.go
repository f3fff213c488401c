package kafka

import (
	"bytes"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
)

// Versions of JoinGroup.
const (
	joinTwiceVersion      = 4 // a first join may be rejected with a member ID to retry with
	skipAssignmentVersion = 9 // the leader can be asked to skip the assignment
)

var joinGroupAPI = api{
	key: 11, name: "JoinGroup", minVersion: 0, maxVersion: 9, flexible: 6,
	shape: []field{
		text, fixed(4), fixed(4).From(1), text, text.From(5), text, list(text, blob), text.From(8),
	},
	needs: access.Needs{Group: catalog.OperationRead},
	allowed: checking(func(_ *call, seen exchange.CatalogView, r *kmsg.JoinGroupRequest) bool {
		return allowedGroup(seen, r.Group)
	}),
	ordering: polling,
	serve:    by((*Session).joinGroup),
	describe: describing(func(d *exchange.Description, r *kmsg.JoinGroupRequest) {
		d.MayWait = duration(max(r.RebalanceTimeoutMillis, r.SessionTimeoutMillis))
		d.About = fmt.Sprintf("group %q", r.Group)
	}),
}

// joinGroup adds a client to a group. The response is sent when all members have joined.
func (s *Session) joinGroup(c *call, r *kmsg.JoinGroupRequest) {
	resp, member := r.ResponseKind().(*kmsg.JoinGroupResponse), r.MemberID
	q := &groups.ClassicJoin{
		Group: r.Group, Member: r.MemberID, Instance: orEmpty(r.InstanceID), Client: c.client, Host: s.cfg.Client,
		Session: r.SessionTimeoutMillis, Rebalance: max(0, r.RebalanceTimeoutMillis), Type: r.ProtocolType, Named: r.Version >= joinTwiceVersion,
	}
	for _, p := range r.Protocols {
		q.Protocols = append(q.Protocols, groups.Protocol{Name: p.Name, Metadata: p.Metadata})
	}
	done := func(a *groups.ClassicJoined) {
		resp.ErrorCode, resp.Generation, resp.MemberID = c.memberCode(a.Err), -1, member
		if a.Member != "" {
			resp.MemberID = a.Member
		}
		if a.Err != nil {
			c.reply(resp)
			return
		}
		resp.Generation, resp.ProtocolType, resp.Protocol, resp.LeaderID = a.Epoch, &a.Type, &a.Protocol, a.Leader
		for _, m := range a.Members {
			resp.Members = append(resp.Members,
				kmsg.JoinGroupResponseMember{MemberID: m.Member, InstanceID: orNull(m.Instance), ProtocolMetadata: m.Metadata})
		}
		resp.SkipAssignment = a.Keeps
		if a.Keeps && resp.Version < skipAssignmentVersion {
			resp.LeaderID, resp.Members = "", nil // a client that is not the leader assigns nothing
		}
		c.reply(resp)
	}
	if err := c.detach(q); err != nil {
		done(&groups.ClassicJoined{Outcome: groups.Outcome{Err: err}})
		return
	}
	coordinateAndWait(c, r.Group, q, done)
}

var syncGroupAPI = api{
	key: 14, name: "SyncGroup", minVersion: 0, maxVersion: 5, flexible: 4,
	shape: []field{text, fixed(4), text, text.From(3), text.From(5), text.From(5), list(text, blob)},
	needs: access.Needs{Group: catalog.OperationRead},
	allowed: checking(func(_ *call, seen exchange.CatalogView, r *kmsg.SyncGroupRequest) bool {
		return allowedGroup(seen, r.Group)
	}),
	ordering: polling,
	serve:    by((*Session).syncGroup),
	describe: describing(func(d *exchange.Description, r *kmsg.SyncGroupRequest) {
		d.MayWait, d.About = maxSyncWait, fmt.Sprintf("group %q", r.Group) // it waits for the group's leader
	}),
}

// syncGroup accepts the leader's assignment, and returns each member its part once that has
// arrived.
func (s *Session) syncGroup(c *call, r *kmsg.SyncGroupRequest) {
	resp := r.ResponseKind().(*kmsg.SyncGroupResponse)
	q := &groups.ClassicSync{
		Group: r.Group, Member: r.MemberID, Instance: orEmpty(r.InstanceID), Epoch: r.Generation,
		Type: orEmpty(r.ProtocolType), Protocol: orEmpty(r.Protocol),
	}
	for _, a := range r.GroupAssignment {
		q.Assignments = append(q.Assignments, groups.Assigned{Member: a.MemberID, Assignment: a.MemberAssignment})
	}
	done := func(a *groups.ClassicSynced) {
		resp.ErrorCode = c.memberCode(a.Err)
		if a.Err == nil {
			resp.ProtocolType, resp.Protocol, resp.MemberAssignment = &a.Type, &a.Protocol, a.Assignment
		}
		c.reply(resp)
	}
	if err := c.detach(q); err != nil {
		done(&groups.ClassicSynced{Outcome: groups.Outcome{Err: err}})
		return
	}
	coordinateAndWait(c, r.Group, q, done)
}

// waitingBytes is the memory that a request holds while it waits for other members, without its
// payload.
const waitingBytes = 1 << 10

// detach copies a request's payload out of its frame before a long wait, and releases the rest of
// the frame's memory. The frame must not be used afterwards. It returns an error if the payload
// exceeds what a group may hold: it would not even reach a coordinator on another broker.
func (c *call) detach(q groups.Request) error {
	parts, held := frameSlices(q), waitingBytes
	for _, b := range parts {
		held += len(*b)
	}
	if held > groups.DefaultLimits.GroupBytes {
		return groups.ErrGroupFull
	}
	for _, b := range parts {
		*b = bytes.Clone(*b)
	}
	if more := c.reserved - held; more > 0 {
		c.hold.GiveBack(more)
		if !c.waited { // as in reserve
			c.reserved = held
		}
	}
	return nil
}

// frameSlices returns the fields of a request that point into its frame.
func frameSlices(q groups.Request) (parts []*[]byte) {
	switch q := q.(type) {
	case *groups.ClassicJoin:
		for i := range q.Protocols {
			parts = append(parts, &q.Protocols[i].Metadata)
		}
	case *groups.ClassicSync:
		for i := range q.Assignments {
			parts = append(parts, &q.Assignments[i].Assignment)
		}
	}
	return parts
}

var heartbeatAPI = api{
	key: 12, name: "Heartbeat", minVersion: 0, maxVersion: 4, flexible: 4,
	shape: []field{text, fixed(4), text, text.From(3)},
	needs: access.Needs{Group: catalog.OperationRead},
	allowed: checking(func(_ *call, seen exchange.CatalogView, r *kmsg.HeartbeatRequest) bool {
		return allowedGroup(seen, r.Group)
	}),
	ordering: reading,
	serve:    by((*Session).heartbeat),
}

// heartbeat keeps a member alive. The response says whether it must rejoin.
func (s *Session) heartbeat(c *call, r *kmsg.HeartbeatRequest) {
	resp := r.ResponseKind().(*kmsg.HeartbeatResponse)
	q := &groups.ClassicBeat{Group: r.Group, Member: r.MemberID, Instance: orEmpty(r.InstanceID), Epoch: r.Generation}
	coordinate(c, r.Group, q, func(a *groups.Done) {
		resp.ErrorCode = c.memberCode(a.Err)
		c.reply(resp)
	})
}

var leaveGroupAPI = api{
	key: 13, name: "LeaveGroup", minVersion: 0, maxVersion: 5, flexible: 4,
	shape: []field{text, text.Until(2), list(text, text, text.From(5)).From(3)},
	needs: access.Needs{Group: catalog.OperationRead},
	allowed: checking(func(_ *call, seen exchange.CatalogView, r *kmsg.LeaveGroupRequest) bool {
		return allowedGroup(seen, r.Group)
	}),
	ordering: exclusive,
	serve:    by((*Session).leaveGroup),
}

// leaveGroup removes members from a group: the sender, or from version 3 on those that it names.
func (s *Session) leaveGroup(c *call, r *kmsg.LeaveGroupRequest) {
	resp, q := r.ResponseKind().(*kmsg.LeaveGroupResponse), &groups.Leave{Group: r.Group}
	if r.Version < 3 {
		q.Members = []groups.Leaving{{Member: r.MemberID}}
	}
	for _, m := range r.Members {
		q.Members = append(q.Members, groups.Leaving{Member: m.MemberID, Instance: orEmpty(m.InstanceID)})
		resp.Members = append(resp.Members, kmsg.LeaveGroupResponseMember{MemberID: m.MemberID, InstanceID: m.InstanceID})
	}
	coordinate(c, r.Group, q, func(a *groups.Left) {
		switch code := c.memberCode(a.Err); {
		case resp.Version < 3 && a.Err == nil && len(a.Errors) > 0:
			resp.ErrorCode = c.memberCode(a.Errors[0])
		case code == codeUnknownMember && resp.Version >= 3:
			for i := range resp.Members {
				resp.Members[i].ErrorCode = code
			}
		case a.Err != nil:
			resp.ErrorCode, resp.Members = code, nil
		default:
			for i := range a.Errors {
				resp.Members[i].ErrorCode = c.memberCode(a.Errors[i])
			}
		}
		c.reply(resp)
	})
}

// orEmpty and orNull convert between Kafka's nullable strings and the empty strings of package
// groups.
func orEmpty(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

func orNull(s string) *string {
	if s == "" {
		return nil
	}
	return &s
}
