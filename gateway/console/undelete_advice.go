package console

import (
	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// undeleteAdvice returns a clause to append to an error if the page's topic can be undeleted, or "".
func (v *visit) undeleteAdvice(e *protocol.Error) string {
	topic := v.r.PathValue("topic")
	if e.Code != protocol.CodeUnknownTopic || topic == "" || v.broker.Catalog().Topic(id.Topic(topic)) != nil {
		return ""
	}
	kept := new(protocol.ListDeletedTopicsResponse)
	if v.request(v.r.Context(), &protocol.ListDeletedTopicsRequest{Topic: topic}, kept) != nil || len(kept.Topics) == 0 {
		return ""
	}
	return "; it was deleted, and you can bring it back from the list of deleted topics, or with " +
		"`troupe topic undelete " + shell(topic) + v.brokerFlag() + "`"
}
