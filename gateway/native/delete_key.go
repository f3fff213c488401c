package native

import (
	"errors"

	"troupe/gateway/protocol"
	"troupe/partitions"
)

// checkKeyDeletion rejects a request with DeleteKey that the audit log would misreport.
func checkKeyDeletion(r *protocol.ProduceRequest) *protocol.Error {
	valid := r.Acks == protocol.AcksQuorum
	for i := range r.Partitions {
		p := &r.Partitions[i]
		valid = valid && p.Batch == nil && p.Records.Len() == 1
		for record := range p.Records.All() {
			valid = valid && record.Key != nil && record.Value == nil
		}
	}
	if valid {
		return nil
	}
	return protocol.NewError(protocol.CodeInvalidRequest,
		"delete_key requires acks -1 (quorum), and one record with a key and no value for each partition")
}

// auditKeyDeletion logs a tombstone that was written, or may have been. It omits the key, which is
// often the personal data that the caller wants erased.
func (s *Session) auditKeyDeletion(topic string, partition int32, a partitions.ProduceAnswer) {
	const what = "key deleted"
	if a.Err == nil {
		s.identity.TellChange(what, "topic", topic, "partition", partition, "offset", int64(a.Base))
	} else if errors.Is(a.Err, partitions.ErrOutcomeUnknown) {
		s.identity.TellChange(what, "topic", topic, "partition", partition, "outcome", "unknown")
	}
}
