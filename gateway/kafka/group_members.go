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

// The versions of JoinGroup from which on clients understand more.
const (
	joinTwiceVersion      = 4 // a first join may be refused with a member id to come again with
	skipAssignmentVersion = 9 // a leader can be told that there is nothing to assign
)

var joinGroupAPI = api{
	key: 11, name: "JoinGroup", minVersion: 0, maxVersion: 9, flexible: 6,
	shape: []field{
		text, fixed(4), fixed(4).from(1), text, text.from(5), text, list(text, blob), text.from(8),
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

// joinGroup has a client enter a group. The answer comes when all members have.
func (s *Session) joinGroup(c *call, r *kmsg.JoinGroupRequest) {
	answer, member := r.ResponseKind().(*kmsg.JoinGroupResponse), r.MemberID
	q := &groups.ClassicJoin{
		Group: r.Group, Member: r.MemberID, Instance: orEmpty(r.InstanceID), Client: c.client, Host: s.terms.Client,
		Session: r.SessionTimeoutMillis, Rebalance: max(0, r.RebalanceTimeoutMillis), Type: r.ProtocolType, Named: r.Version >= joinTwiceVersion,
	}
	for _, p := range r.Protocols {
		q.Protocols = append(q.Protocols, groups.Protocol{Name: p.Name, Metadata: p.Metadata})
	}
	done := func(a *groups.ClassicJoined) {
		answer.ErrorCode, answer.Generation, answer.MemberID = c.memberCode(a.Err), -1, member
		if a.Member != "" {
			answer.MemberID = a.Member
		}
		if a.Err != nil {
			c.reply(answer)
			return
		}
		answer.Generation, answer.ProtocolType, answer.Protocol, answer.LeaderID = a.Epoch, &a.Type, &a.Protocol, a.Leader
		for _, m := range a.Members {
			answer.Members = append(answer.Members,
				kmsg.JoinGroupResponseMember{MemberID: m.Member, InstanceID: orNull(m.Instance), ProtocolMetadata: m.Metadata})
		}
		answer.SkipAssignment = a.Keeps
		if a.Keeps && answer.Version < skipAssignmentVersion {
			answer.LeaderID, answer.Members = "", nil // a client that is not the leader assigns nothing
		}
		c.reply(answer)
	}
	if err := c.detach(q); err != nil {
		done(&groups.ClassicJoined{Outcome: groups.Outcome{Err: err}})
		return
	}
	await(c, r.Group, q, done)
}

var syncGroupAPI = api{
	key: 14, name: "SyncGroup", minVersion: 0, maxVersion: 5, flexible: 4,
	shape: []field{text, fixed(4), text, text.from(3), text.from(5), text.from(5), list(text, blob)},
	needs: access.Needs{Group: catalog.OperationRead},
	allowed: checking(func(_ *call, seen exchange.CatalogView, r *kmsg.SyncGroupRequest) bool {
		return allowedGroup(seen, r.Group)
	}),
	ordering: polling,
	serve:    by((*Session).syncGroup),
	describe: describing(func(d *exchange.Description, r *kmsg.SyncGroupRequest) {
		d.MayWait, d.About = mostSyncWait, fmt.Sprintf("group %q", r.Group) // it waits for the group's leader
	}),
}

// syncGroup takes what a group's leader has assigned, and tells each member its part once that is there.
func (s *Session) syncGroup(c *call, r *kmsg.SyncGroupRequest) {
	answer := r.ResponseKind().(*kmsg.SyncGroupResponse)
	q := &groups.ClassicSync{
		Group: r.Group, Member: r.MemberID, Instance: orEmpty(r.InstanceID), Epoch: r.Generation,
		Type: orEmpty(r.ProtocolType), Protocol: orEmpty(r.Protocol),
	}
	for _, a := range r.GroupAssignment {
		q.Assignments = append(q.Assignments, groups.Assigned{Member: a.MemberID, Assignment: a.MemberAssignment})
	}
	done := func(a *groups.ClassicSynced) {
		answer.ErrorCode = c.memberCode(a.Err)
		if a.Err == nil {
			answer.ProtocolType, answer.Protocol, answer.MemberAssignment = &a.Type, &a.Protocol, a.Assignment
		}
		c.reply(answer)
	}
	if err := c.detach(q); err != nil {
		done(&groups.ClassicSynced{Outcome: groups.Outcome{Err: err}})
		return
	}
	await(c, r.Group, q, done)
}

// waitingBytes is what a request that waits for other members holds beside what it brings.
const waitingBytes = 1 << 10

// detach has a request that is to wait hold what it brings, and its frame no longer: nothing may use that any more. It returns an error for one
// that brings more than a group may hold: it would not even reach a coordinator on another broker.
func (c *call) detach(q groups.Request) error {
	parts, held := brings(q), waitingBytes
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
		if !c.waited { // as in expect
			c.reserved = held
		}
	}
	return nil
}

// brings returns where a request has bytes of its frame.
func brings(q groups.Request) (parts []*[]byte) {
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
	shape: []field{text, fixed(4), text, text.from(3)},
	needs: access.Needs{Group: catalog.OperationRead},
	allowed: checking(func(_ *call, seen exchange.CatalogView, r *kmsg.HeartbeatRequest) bool {
		return allowedGroup(seen, r.Group)
	}),
	ordering: reading,
	serve:    by((*Session).heartbeat),
}

// heartbeat tells a group that a member lives, and the member whether it is to join anew.
func (s *Session) heartbeat(c *call, r *kmsg.HeartbeatRequest) {
	answer := r.ResponseKind().(*kmsg.HeartbeatResponse)
	q := &groups.ClassicBeat{Group: r.Group, Member: r.MemberID, Instance: orEmpty(r.InstanceID), Epoch: r.Generation}
	ask(c, r.Group, q, func(a *groups.Done) {
		answer.ErrorCode = c.memberCode(a.Err)
		c.reply(answer)
	})
}

var leaveGroupAPI = api{
	key: 13, name: "LeaveGroup", minVersion: 0, maxVersion: 5, flexible: 4,
	shape: []field{text, text.until(2), list(text, text, text.from(5)).from(3)},
	needs: access.Needs{Group: catalog.OperationRead},
	allowed: checking(func(_ *call, seen exchange.CatalogView, r *kmsg.LeaveGroupRequest) bool {
		return allowedGroup(seen, r.Group)
	}),
	ordering: exclusive,
	serve:    by((*Session).leaveGroup),
}

// leaveGroup takes members out of a group: the one that asks, or in later versions any that it names.
func (s *Session) leaveGroup(c *call, r *kmsg.LeaveGroupRequest) {
	answer, q := r.ResponseKind().(*kmsg.LeaveGroupResponse), &groups.Leave{Group: r.Group}
	if r.Version < 3 {
		q.Members = []groups.Leaving{{Member: r.MemberID}}
	}
	for _, m := range r.Members {
		q.Members = append(q.Members, groups.Leaving{Member: m.MemberID, Instance: orEmpty(m.InstanceID)})
		answer.Members = append(answer.Members, kmsg.LeaveGroupResponseMember{MemberID: m.MemberID, InstanceID: m.InstanceID})
	}
	ask(c, r.Group, q, func(a *groups.Left) {
		switch code := c.memberCode(a.Err); {
		case answer.Version < 3 && a.Err == nil && len(a.Errors) > 0:
			answer.ErrorCode = c.memberCode(a.Errors[0])
		case code == codeUnknownMember && answer.Version >= 3:
			for i := range answer.Members {
				answer.Members[i].ErrorCode = code
			}
		case a.Err != nil:
			answer.ErrorCode, answer.Members = code, nil
		default:
			for i := range a.Errors {
				answer.Members[i].ErrorCode = c.memberCode(a.Errors[i])
			}
		}
		c.reply(answer)
	})
}

// orEmpty and orNull turn what a client leaves out into what groups have for that, and back.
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
