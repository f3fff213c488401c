package kafka

import (
	"errors"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/partitions/catalog"
)

// deniedCodes holds Kafka's authorization error for each resource type.
var deniedCodes = map[catalog.ResourceType]int16{
	catalog.ResourceTopic: 29, catalog.ResourceGroup: 30, catalog.ResourceCluster: 31, catalog.ResourceTransactionalID: 53,
}

// deniedCode returns the code of an authorization error. ok is false for other errors.
func deniedCode(err error) (code int16, ok bool) {
	if denied := (*access.Denied)(nil); errors.As(err, &denied) {
		return deniedCodes[denied.Resource], true
	}
	return 0, false
}

// auditDenied is deniedCode, and also writes an authorization error to the audit log.
func (c *call) auditDenied(err error) (code int16, ok bool) {
	if denied := (*access.Denied)(nil); errors.As(err, &denied) {
		c.session.cfg.Identity.TellRefusal(c.session.cfg.Broker.Now().Elapsed, denied)
	}
	return deniedCode(err)
}

// view returns the current catalog as the request may see it. staleErr is why it may be outdated,
// or nil.
func (c *call) view(staleErr error) exchange.CatalogView {
	return exchange.CatalogView{State: c.session.cfg.Broker.Catalog(), Identity: c.session.cfg.Identity, Needs: c.api.needs, Doubt: staleErr}
}

// check returns *access.Denied if the client may not send such a request at all. It does not check
// the resources that the request names.
func (c *call) check() error {
	return c.session.cfg.Identity.Check(c.session.cfg.Broker.Catalog().Security, c.api.needs)
}

// checkGroup returns *access.Denied if the request may not name a group.
func (c *call) checkGroup(group string) error {
	return c.session.cfg.Identity.CheckGroup(c.session.cfg.Broker.Catalog().Security, c.api.needs, group)
}

// lacks reports whether a topic is missing or denied in this catalog. The catalog must then be
// refreshed before that is reported.
func lacks(seen exchange.CatalogView, name *string, uuid [16]byte) bool {
	t := find(seen.State, name, uuid)
	return t == nil || seen.CheckTopic(string(t.Name)) != nil
}

// operations returns Kafka's bit field of the operations that the client may perform on a resource.
func (s *Session) operations(of catalog.ResourceType, name string, all ...catalog.Operation) (bits int32) {
	security := s.cfg.Broker.Catalog().Security
	for _, op := range all {
		if s.cfg.Identity.May(security, op, of, name) {
			bits |= 1 << op
		}
	}
	return bits
}

// These list the operations that exist for each resource type.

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
