package kafka

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partitions/catalog"
	"troupe/partitions/groups"
)

// The kinds of coordinators that clients look for. Later versions have more.
const (
	groupCoordinator       = 0
	transactionCoordinator = 1
)

// The versions of FindCoordinator from which on clients say more.
const (
	flexibleVersion    = 3 // librdkafka stays below
	severalKeysVersion = 4 // they ask for several groups
)

// noTransactions tells people what their client does not say.
const noTransactions = "transactions are not supported: produce without a transactional id"

// findCoordinator sends clients to the brokers that coordinate their groups.
func (s *Session) findCoordinator(c *call, r *kmsg.FindCoordinatorRequest) {
	answer, view := r.ResponseKind().(*kmsg.FindCoordinatorResponse), s.numbers.Look(s.terms.Broker)
	if r.Version < severalKeysVersion {
		told := s.coordinator(c, r.CoordinatorType, r.CoordinatorKey, view)
		answer.ErrorCode, answer.ErrorMessage, answer.NodeID, answer.Host, answer.Port = told.ErrorCode, told.ErrorMessage, told.NodeID, told.Host, told.Port
	}
	for _, key := range r.CoordinatorKeys {
		answer.Coordinators = append(answer.Coordinators, s.coordinator(c, r.CoordinatorType, key, view))
	}
	c.reply(answer)
}

// coordinator tells of one group's. It is the broker that leads the group's partition; or this one, where the other is not known or is down:
// any broker forwards what it is asked.
func (s *Session) coordinator(c *call, kind int8, group string, view View) kmsg.FindCoordinatorResponseCoordinator {
	told := kmsg.FindCoordinatorResponseCoordinator{Key: group, NodeID: -1, Port: -1}
	refuse := func(code int16, sentence string) kmsg.FindCoordinatorResponseCoordinator {
		told.ErrorCode, told.ErrorMessage = code, &sentence
		return told
	}
	if err := c.checkGroup(group); err != nil && kind == groupCoordinator {
		return refuse(c.code(err), err.Error())
	}
	switch level := s.terms.Broker.Catalog().Level; {
	case kind == transactionCoordinator:
		if c.version < flexibleVersion { // librdkafka goes on asking, unless a right is missing
			return refuse(deniedCodes[catalog.ResourceTransactionalID], noTransactions)
		}
		return refuse(codeUnsupportedVersion, noTransactions)
	case kind != groupCoordinator:
		return refuse(codeInvalidRequest, fmt.Sprintf("unknown coordinator type %d", kind))
	case level < catalog.Groups:
		return refuse(codeCoordinatorNotAvailable,
			fmt.Sprintf("consumer groups need feature level %d, but the cluster is at %d: upgrade all brokers",
				catalog.Groups, level))
	}
	leader, _ := s.terms.Broker.Leader(groups.PartitionOf(group))
	b := view.Brokers[0]
	for _, number := range []int32{view.number(view.Self), view.number(leader)} {
		if i := slices.IndexFunc(view.Brokers, func(b Broker) bool { return b.Number == number }); i >= 0 {
			b = view.Brokers[i]
		}
	}
	told.NodeID, told.Host, told.Port = b.Number, b.Host, b.Port
	return told
}
