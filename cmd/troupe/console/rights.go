package console

import "troupe/partitions/catalog"

// rights are what the visitor may do with one thing. What is not allowed has no button; asked for all the same, the broker refuses it.
type rights struct{ Read, Write, Create, Alter, Settings, Delete bool }

func (v *visit) rightsOn(of catalog.ResourceType, name string) rights {
	s := v.broker.Catalog().Security
	may := func(op catalog.Operation) bool { return v.identity.May(s, op, of, name) }
	return rights{
		Read: may(catalog.OperationRead), Write: may(catalog.OperationWrite),
		Alter: may(catalog.OperationAlter), Settings: may(catalog.OperationAlterConfigs), Delete: may(catalog.OperationDelete),
	}
}

// mayCreate tells whether the visitor could create some topic.
func (v *visit) mayCreate() bool {
	s := v.broker.Catalog().Security
	return v.identity.MayCluster(s, catalog.OperationCreate) || v.identity.MaySome(s, catalog.OperationCreate, catalog.ResourceTopic)
}

func (v *visit) mayDescribe(of catalog.ResourceType, name string) bool {
	return v.identity.May(v.broker.Catalog().Security, catalog.OperationDescribe, of, name)
}
