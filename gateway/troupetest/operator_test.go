package troupetest

import (
	"troupe/gateway/client"
	"troupe/partitions/catalog"
)

// AsOperator lets a test's client log in with the cluster secret.
func (b *Broker) AsOperator() client.Option {
	return client.WithLogin(catalog.Operator, b.security.secret.OperatorPassword())
}
