package kafka

import (
	"errors"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/partitions/catalog"
)

// deniedCodes are what Kafka's clients are told of a missing right, by what it is about.
var deniedCodes = map[catalog.ResourceType]int16{
	catalog.ResourceTopic: 29, catalog.ResourceGroup: 30, catalog.ResourceCluster: 31, catalog.ResourceTransactionalID: 53,
}

// deniedCode returns the code of a missing right; ok is false for another error.
func deniedCode(err error) (code int16, ok bool) {
	if denied := (*access.Denied)(nil); errors.As(err, &denied) {
		return deniedCodes[denied.Resource], true
	}
	return 0, false
}

// tellDenied tells the audit log of a missing right, and returns its code; ok is false for another error.
func (c *call) tellDenied(err error) (code int16, ok bool) {
	if denied := (*access.Denied)(nil); errors.As(err, &denied) {
		c.session.terms.Identity.TellRefusal(c.session.terms.Broker.Now().Elapsed, denied)
	}
	return deniedCode(err)
}

// view is the catalog as the request is to see it now; doubt is why it may be too old.
func (c *call) view(doubt error) exchange.CatalogView {
	return exchange.CatalogView{State: c.session.terms.Broker.Catalog(), Identity: c.session.terms.Identity, Needs: c.api.needs, Doubt: doubt}
}

// check tells whether the client may send such a request at all: *access.Denied if not. What it names is another matter.
func (c *call) check() error {
	return c.session.terms.Identity.Check(c.session.terms.Broker.Catalog().Security, c.api.needs)
}

// checkGroup tells whether the request may be about a group: *access.Denied if not.
func (c *call) checkGroup(group string) error {
	return c.session.terms.Identity.CheckGroup(c.session.terms.Broker.Catalog().Security, c.api.needs, group)
}

// lacks tells whether the catalog has to be newer to say that a topic is not there, or that the client has no right to it.
func lacks(seen exchange.CatalogView, name *string, uuid [16]byte) bool {
	return find(seen.State, name, uuid) == nil || name != nil && seen.CheckTopic(*name) != nil
}

// operations is what the client may do to a resource, as the bit field that clients ask for.
func (s *Session) operations(of catalog.ResourceType, name string, all ...catalog.Operation) (bits int32) {
	security := s.terms.Broker.Catalog().Security
	for _, op := range all {
		if s.terms.Identity.May(security, op, of, name) {
			bits |= 1 << op
		}
	}
	return bits
}

// The operations that there are on resources of each type.

func (s *Session) clusterOperations() int32 {
	return s.operations(catalog.ResourceCluster, catalog.ClusterName, catalog.OperationCreate, catalog.OperationAlter, catalog.OperationDescribe,
		catalog.OperationClusterAction, catalog.OperationDescribeConfigs, catalog.OperationAlterConfigs, catalog.OperationIdempotentWrite)
}

func (s *Session) topicOperations(name string) int32 {
	return s.operations(catalog.ResourceTopic, name, catalog.OperationRead, catalog.OperationWrite, catalog.OperationCreate, catalog.OperationDelete,
		catalog.OperationAlter, catalog.OperationDescribe, catalog.OperationDescribeConfigs, catalog.OperationAlterConfigs)
}

func (s *Session) groupOperations(name string) int32 {
	return s.operations(catalog.ResourceGroup, name, catalog.OperationRead, catalog.OperationDelete, catalog.OperationDescribe,
		catalog.OperationDescribeConfigs, catalog.OperationAlterConfigs)
}
