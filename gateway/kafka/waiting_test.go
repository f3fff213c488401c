package kafka

import (
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/access"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
)

// staleBroker learns of ACLs only when it refreshes its catalog.
type staleBroker struct {
	aclBroker
	rules     []catalog.Rule
	held      bool // refreshes wait in waiting
	waiting   []func(error)
	refreshes int
	requests  []id.Partition
}

func (b *staleBroker) Catalog() *catalog.State { return b.state }

func (b *staleBroker) Refresh(done func(error)) {
	b.refreshes++
	if b.held {
		b.waiting = append(b.waiting, done)
		return
	}
	b.learn()
	done(nil)
}

func (b *staleBroker) learn() {
	state := *b.state
	state.Security = &catalog.Security{Rules: b.rules}
	b.state = &state
}

func (b *staleBroker) ListOffsets(p id.Partition, _ partitions.ListOffsets, done func(partitions.OffsetAnswer)) {
	b.requests = append(b.requests, p)
	done(partitions.OffsetAnswer{})
}

// allowing returns ACLs that allow ann everything on resources of the given types.
func allowing(all ...catalog.ResourceType) (rules []catalog.Rule) {
	for _, of := range all {
		name := "ab"
		if of == catalog.ResourceCluster {
			name = catalog.ClusterName
		}
		rules = append(rules, catalog.Rule{Resource: of, Pattern: catalog.PatternLiteral, Name: name, Principal: "User:ann", Host: "*",
			Operation: catalog.OperationAll, Permission: catalog.PermissionAllow})
	}
	return rules
}

// An ACL that was just created through another broker applies to every API.
func TestRightsUnheardOf(t *testing.T) {
	for i := range apis {
		b := &staleBroker{aclBroker: newACLBroker(t), rules: allowing(catalog.ResourceTopic, catalog.ResourceGroup, catalog.ResourceCluster)}
		resp := sendAsAnn(t, b, single(&apis[i]))
		if codes := codesIn(reflect.ValueOf(resp)); resp == nil || slices.ContainsFunc(codes, func(code int16) bool { return code == 29 || code == 30 || code == 31 }) {
			t.Errorf("%s: %v after %d refreshes", apis[i].name, codes, b.refreshes)
		}
		if b.refreshes > 2 { // requests about users and ACLs always refresh the catalog themselves
			t.Errorf("%s: %d refreshes", apis[i].name, b.refreshes)
		}
	}
}

// While a request waits for an ACL, the next one waits behind it although it is allowed. They share
// one refresh, and closing the session ends a wait.
func TestNothingOvertakesWhatWaits(t *testing.T) {
	list := func(partition int32) *kmsg.ListOffsetsRequest {
		r := kmsg.NewPtrListOffsetsRequest()
		r.Version, r.Topics = 5, []kmsg.ListOffsetsRequestTopic{{Topic: "ab", Partitions: []kmsg.ListOffsetsRequestTopicPartition{{Partition: partition, Timestamp: latestTime, CurrentLeaderEpoch: -1}}}}
		return r
	}
	b := &staleBroker{aclBroker: newACLBroker(t), rules: allowing(catalog.ResourceTopic), held: true}
	s, shared, frames := newTestSession(b)
	s.cfg.Identity = (&access.Policy{}).Begin(access.Peer{Certificate: "ann"})
	submit(t, s, shared, list(0))
	b.learn()
	submit(t, s, shared, list(1))
	if len(b.requests) != 0 || b.refreshes != 1 {
		t.Fatalf("%v were asked after %d refreshes", b.requests, b.refreshes)
	}
	b.waiting[0](nil)
	if len(b.requests) != 2 || b.requests[0].Number != 0 || len(*frames) != 2 || b.refreshes != 1 {
		t.Errorf("%v were asked, %d answers, %d refreshes", b.requests, len(*frames), b.refreshes)
	}
	b.rules = nil
	b.learn()
	submit(t, s, shared, list(0))
	s.Close()
	if a := read[*kmsg.ListOffsetsResponse](t, list(0), (*frames)[2]); a.Topics[0].Partitions[0].ErrorCode != deniedCodes[catalog.ResourceTopic] || shared.Bytes.Used() != 0 {
		t.Errorf("%+v, %d bytes held", a, shared.Bytes.Used())
	}
}

// With acks=0, a missing ACL closes the connection, also if the request has waited for a refresh.
func TestUnansweredWritesThatWaited(t *testing.T) {
	b := &staleBroker{aclBroker: newACLBroker(t)}
	s, shared, _ := newTestSession(b)
	s.cfg.Identity = (&access.Policy{}).Begin(access.Peer{Certificate: "ann"})
	r := kmsg.NewPtrProduceRequest()
	r.Version, r.Topics = 7, []kmsg.ProduceRequestTopic{{Topic: "ab", Partitions: make([]kmsg.ProduceRequestTopicPartition, 1)}}
	submit(t, s, shared, r)
	next := kmsg.NewRequestFormatter().AppendRequest(nil, r, 8)[4:]
	if _, err := s.Take(next, shared.Bytes.Hold(), time.Time{}); err == nil {
		t.Error("the connection goes on")
	}
}

// A member that subscribes by pattern is assigned only topics that it may read. A later ACL adds
// topics without the pattern being sent again.
func TestPatternsAreNarrowedToWhatMayBeRead(t *testing.T) {
	var received *groups.Beat
	b := newScripted(t, func(q groups.Request) groups.Answer { received = q.(*groups.Beat); return q.Refuse(nil) })
	b.change(t, catalog.CreateTopic{Name: "ac", Partitions: 1, Placements: catalog.PlaceOn(1, 1), At: 1})
	b.change(t, catalog.Raise{Level: catalog.NewestLevel})
	allow := func(of catalog.ResourceType, name string) {
		t.Helper()
		b.change(t, catalog.PutRules{Rules: []catalog.Rule{{Resource: of, Pattern: catalog.PatternLiteral, Name: name, Principal: "User:ann", Host: "*",
			Operation: catalog.OperationRead, Permission: catalog.PermissionAllow}}})
	}
	allow(catalog.ResourceGroup, "g")
	allow(catalog.ResourceTopic, "ab")
	s, shared, _ := newTestSession(b)
	s.cfg.Identity = (&access.Policy{}).Begin(access.Peer{Certificate: "ann"})
	beats := func(epoch int32, pattern *string, wanted string, topics ...id.Topic) {
		t.Helper()
		r := kmsg.NewPtrConsumerGroupHeartbeatRequest()
		r.Version, r.Group, r.MemberID, r.MemberEpoch, r.SubscribedTopicRegex = 1, "g", "m", epoch, pattern
		submit(t, s, shared, r)
		if received.Pattern != wanted || !slices.Equal(received.Topics, topics) || received.Same&(groups.SamePattern|groups.SameTopics) != 0 {
			t.Errorf("%+v, want the pattern %q and the topics %q", received, wanted, topics)
		}
	}
	pattern := "a.*"
	beats(0, &pattern, "", "ab")
	beats(1, nil, "", "ab")
	allow(catalog.ResourceTopic, "ac")
	beats(1, nil, pattern)
}
