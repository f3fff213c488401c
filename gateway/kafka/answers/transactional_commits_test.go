package answers

import (
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// transactionalCommitsSuite sends TxnOffsetCommit with every combination of member id, instance id and
// epoch, to groups of each kind. Member a is dynamic, and member b is static.
func transactionalCommitsSuite() suite {
	var all []sequence
	for _, protocols := range [][2]groupProtocol{{classic, classic}, {consumer, consumer}, {classic, consumer}, {consumer, classic}} {
		name := fmt.Sprintf("commits-%s-%s", protocols[0], protocols[1])
		c := &committer{group: &group{name: name}, producer: &producer{name: name, versions: transactionVersions{name: "v2", init: 5}}}
		all = append(all, sequence{name, slices.Concat(
			[]step{c.group.start(), c.producer.start(), c.producer.init("new")}, c.strangers("no group"),
			[]step{
				c.group.join("a", profile{protocols[0], false, []string{"orders"}}), c.rememberEpoch("a"),
				c.group.join("b", profile{protocols[1], true, []string{"orders"}}),
			},
			c.strangers("two members"), c.members(),
			[]step{c.group.leave("a"), c.group.leave("b")}, c.strangers("an empty group"),
		)})
	}
	all = append(all, sequence{"long ids", []step{initLongID(1024), initLongID(1025)}})
	return suite{name: "transactional-commits", setUp: setUpGroups, concurrent: true, recordAlone: true, sequences: all}
}

// committer commits a group's offsets in one transaction.
type committer struct {
	group    *group
	producer *producer
	previous int32 // the epoch of member a before b joined
}

func (c *committer) rememberEpoch(name string) step {
	return step{"Remember: the epoch of " + name, func(*broker) outcome {
		c.previous = c.group.members[name].epoch
		return nil
	}}
}

// commit adds the error code of a commit to o, for the versions before and after topic ids.
func (c *committer) commit(b *broker, o *outcome, label, member string, instance *string, epoch, partition int32) {
	for _, version := range []int16{5, 6} {
		req := versioned(version, c.producer.current.commitOffset(c.group.name, "orders", partition, 1))
		req.MemberID, req.InstanceID, req.Generation, req.Topics[0].TopicID = member, instance, epoch, b.ids["orders"]
		var code int16
		b.until("TxnOffsetCommit", func() bool {
			code = b.must(req).(*kmsg.TxnOffsetCommitResponse).Topics[0].Partitions[0].ErrorCode
			return !transient(code)
		})
		o.addError(fmt.Sprint(label, "/v", version), code)
	}
}

// instance returns the instance id with a name, or nil for "none".
func instance(name string) *string {
	if name == "none" {
		return nil
	}
	return &name
}

// strangers returns commits that name no member of the group. The accepted ones, which create the
// group, come last.
func (c *committer) strangers(state string) (steps []step) {
	for _, epoch := range []int32{7, -1} {
		for _, member := range []string{"nobody", ""} {
			name := fmt.Sprintf("TxnOffsetCommit: %s, member '%s', epoch %d", state, member, epoch)
			steps = append(steps, step{name, func(b *broker) (o outcome) {
				for _, name := range []string{"x", "b", "none"} {
					c.commit(b, &o, "instance-"+name, member, instance(name), epoch, 0)
				}
				return o
			}})
		}
	}
	return steps
}

// members returns commits of the members, for a partition of each of them.
func (c *committer) members() (steps []step) {
	for _, role := range []string{"a none", "a x", "a b", "b b", "b none", "b x"} {
		name, instanceName, _ := strings.Cut(role, " ")
		for _, epoch := range []string{"current", "previous", "future", "no"} {
			stepName := fmt.Sprintf("TxnOffsetCommit: member %s, instance %s, %s epoch", name, instanceName, epoch)
			steps = append(steps, c.group.ifMember(name, stepName, func(b *broker, m *member) (o outcome) {
				epoch := map[string]int32{"current": m.epoch, "previous": c.previous, "future": m.epoch + 5, "no": -1}[epoch]
				for _, owner := range []string{"a", "b"} {
					partition := c.group.members[owner].owned["orders"][0]
					c.commit(b, &o, "partition-of-"+owner, m.id, instance(instanceName), epoch, partition)
				}
				return o
			}))
		}
	}
	return steps
}

func initLongID(bytes int) step {
	return step{fmt.Sprintf("InitProducerID: an id of %d bytes", bytes), func(b *broker) (o outcome) {
		var code int16
		b.until("InitProducerID", func() bool {
			req := versioned(5, initProducer(new(strings.Repeat("x", bytes)), -1, -1))
			code = b.must(req).(*kmsg.InitProducerIDResponse).ErrorCode
			return !transient(code)
		})
		o.addError("ErrorCode", code)
		return o
	}}
}
