package kafka

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
	"troupe/partitions/transactions"
)

// Coordinator types. Later versions have more.
const (
	groupCoordinator       = 0
	transactionCoordinator = 1
)

// severalKeysVersion is the first version of FindCoordinator that can name several groups.
const severalKeysVersion = 4

var findCoordinatorAPI = api{
	key: 10, name: "FindCoordinator", minVersion: 0, maxVersion: 6, flexible: 3,
	shape: []field{text.Until(3), fixed(1).From(1), values(text).From(4)},
	needs: access.Needs{Group: catalog.OperationDescribe, Transaction: catalog.OperationDescribe},
	allowed: checking(func(_ *call, seen exchange.CatalogView, r *kmsg.FindCoordinatorRequest) bool {
		return allowedAll(coordinatorKeys(r), func(key *string) bool {
			if r.CoordinatorType == transactionCoordinator {
				return allowedTransaction(seen, *key)
			}
			return r.CoordinatorType != groupCoordinator || allowedGroup(seen, *key)
		})
	}),
	ordering: reading,
	serve:    by((*Session).findCoordinator),
}

// findCoordinator returns the brokers that coordinate groups or transactions.
func (s *Session) findCoordinator(c *call, r *kmsg.FindCoordinatorRequest) {
	resp, view := r.ResponseKind().(*kmsg.FindCoordinatorResponse), s.numbers.Look(s.cfg.Broker)
	if r.Version < severalKeysVersion {
		result := s.coordinator(c, r.CoordinatorType, r.CoordinatorKey, view)
		resp.ErrorCode, resp.ErrorMessage, resp.NodeID, resp.Host, resp.Port = result.ErrorCode, result.ErrorMessage, result.NodeID, result.Host, result.Port
	}
	for _, key := range r.CoordinatorKeys {
		resp.Coordinators = append(resp.Coordinators, s.coordinator(c, r.CoordinatorType, key, view))
	}
	c.reply(resp)
}

// coordinatorKeys returns the groups or transactional ids that a request names.
func coordinatorKeys(r *kmsg.FindCoordinatorRequest) []string {
	if r.Version < severalKeysVersion {
		return []string{r.CoordinatorKey}
	}
	return r.CoordinatorKeys
}

// coordinator returns the broker that leads the partition of a group or a transactional id. If that
// broker is unknown or down, it returns this one or a less demoted one: any broker forwards requests.
func (s *Session) coordinator(c *call, kind int8, key string, view View) kmsg.FindCoordinatorResponseCoordinator {
	result := kmsg.FindCoordinatorResponseCoordinator{Key: key, NodeID: -1, Port: -1}
	p, code, reason := c.coordinatedAt(kind, key)
	if code != codeNone {
		result.ErrorCode, result.ErrorMessage = code, errorMessage(reason)
		return result
	}
	leader, _ := s.cfg.Broker.Leader(p)
	b := view.broker(leader)
	if !view.listed(leader) {
		b = view.avoidDemoted(view.broker(view.Self))
	}
	result.NodeID, result.Host, result.Port = b.Number, b.Host, b.Port
	return result
}

// coordinatedAt returns the partition of a group or a transactional id, or an error code and message.
func (c *call) coordinatedAt(kind int8, key string) (p id.Partition, code int16, reason string) {
	switch kind {
	case groupCoordinator:
		if err := c.checkGroup(key); err != nil {
			return p, c.code(err), err.Error()
		}
		return groups.PartitionOf(key), codeNone, ""
	case transactionCoordinator:
		if err := c.checkTransaction(key); err != nil {
			return p, c.code(err), err.Error()
		}
		return transactions.PartitionOf(key), codeNone, ""
	}
	return p, codeInvalidRequest, fmt.Sprintf("unknown coordinator type %d", kind)
}
