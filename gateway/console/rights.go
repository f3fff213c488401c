package console

import (
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// rights are the user's permissions on one resource. They only decide which buttons appear; the
// broker enforces them.
type rights struct{ Read, Write, Create, Alter, Settings, Delete bool }

func (v *visit) rightsOn(of catalog.ResourceType, name string) rights {
	s := v.broker.Catalog().Security
	may := func(op catalog.Operation) bool { return v.identity.May(s, op, of, name) }
	return rights{
		Read: may(catalog.OperationRead), Write: may(catalog.OperationWrite),
		Alter: may(catalog.OperationAlter), Settings: may(catalog.OperationAlterConfigs), Delete: may(catalog.OperationDelete),
	}
}

// mayCreate reports whether the user may create at least some topic.
func (v *visit) mayCreate() bool {
	s := v.broker.Catalog().Security
	return v.identity.MayCluster(s, catalog.OperationCreate) || v.identity.MaySome(s, catalog.OperationCreate, catalog.ResourceTopic)
}

// mayWrite reports whether the user may produce to a topic.
func (v *visit) mayWrite(topic string) bool {
	t := v.broker.Catalog().Topic(id.Topic(topic))
	return t != nil && !internal(t.ID) && v.rightsOn(catalog.ResourceTopic, topic).Write
}

func (v *visit) mayDescribe(of catalog.ResourceType, name string) bool {
	return v.identity.May(v.broker.Catalog().Security, catalog.OperationDescribe, of, name)
}
