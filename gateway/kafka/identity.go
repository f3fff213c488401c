package kafka

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partitions/catalog"
)

// codeRebootstrapRequired makes a client drop its metadata and return to its bootstrap addresses.
const codeRebootstrapRequired int16 = 129

var errOtherBroker = errors.New("kafka: the client opened this connection for another broker id")

// alias is a broker number that a connection was accepted for, although it is not this broker's own.
// In single-address mode every broker is number 0. But that mode can end: after two brokers have
// swapped addresses, it lasts only until the catalog has both new ones.
type alias struct {
	number  int32
	checked *catalog.State // in which the number last stood for this broker; nil if there is no alias
}

// checkIdentity returns a code if the client meant to connect to another cluster or broker, as
// happens when an address is reused. Clients say so from version 5 on.
func (s *Session) checkIdentity(r *kmsg.ApiVersionsRequest) int16 {
	switch {
	case r.Version < 5 || r.ClusterID == nil && r.NodeID == -1:
		return codeNone
	case r.ClusterID == nil || r.NodeID == -1:
		return codeInvalidRequest
	}
	state := s.cfg.Broker.Catalog()
	view := s.numbers.Look(s.cfg.Broker)
	switch self := state.Nodes[view.Self]; {
	case *r.ClusterID != view.Cluster.String():
	case view.numbers == nil && self != nil && r.NodeID == self.Number:
		return codeNone
	case r.NodeID == view.number(view.Self):
		if view.numbers == nil {
			s.alias = alias{r.NodeID, state}
		}
		return codeNone
	}
	return codeRebootstrapRequired
}

// checkAlias returns an error once the connection's alias no longer stands for this broker. The client
// would keep sending another broker's batches here, however often they are rejected.
func (s *Session) checkAlias() error {
	if s.alias.checked == nil {
		return nil
	}
	if state := s.cfg.Broker.Catalog(); state != s.alias.checked {
		if view := s.numbers.Look(s.cfg.Broker); view.number(view.Self) != s.alias.number {
			return errOtherBroker
		}
		s.alias.checked = state
	}
	return nil
}
