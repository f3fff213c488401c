package access

import "troupe/partitions/catalog"

// Kafka's ACLs cannot name subjects, so their way to deny an operation everywhere is to deny it on
// all resources of Kafka's types. Such a lockout covers all subjects too. A denial of topics alone
// does not, because a user may be meant to manage schemas and have no access to records.

// subjectOperations lists the operations on subjects, each with the type of resource besides topics
// on which a lockout denies it.
var subjectOperations = [...]struct {
	op    catalog.Operation
	other catalog.ResourceType
}{
	{catalog.OperationRead, catalog.ResourceGroup},
	{catalog.OperationWrite, catalog.ResourceTransactionalID},
	{catalog.OperationDelete, catalog.ResourceGroup},
	{catalog.OperationAlterConfigs, catalog.ResourceCluster},
}

// SubjectLockout returns the operations that a client's lockout denies on all subjects, or just
// catalog.OperationAll. deniedOnAll reports whether an operation is denied on all resources of a type.
func SubjectLockout(deniedOnAll func(catalog.Operation, catalog.ResourceType) bool) (denied []catalog.Operation) {
	for _, o := range subjectOperations {
		if deniedOnAll(o.op, catalog.ResourceTopic) && deniedOnAll(o.op, o.other) {
			denied = append(denied, o.op)
		}
	}
	if len(denied) == len(subjectOperations) {
		return []catalog.Operation{catalog.OperationAll}
	}
	return denied
}

// lockout is SubjectLockout for the client's rules. It allocates only if there is one.
func (s *permissions) lockout() operations {
	denied := setOf(SubjectLockout(func(op catalog.Operation, of catalog.ResourceType) bool {
		if of == catalog.ResourceCluster {
			return s.grants(of, catalog.ClusterName).deny.has(op)
		}
		return s.grants(of, noName).deny.has(op)
	})...)
	if denied.has(catalog.OperationAll) {
		return allOperations
	}
	return denied
}
