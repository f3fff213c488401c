package kafka

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// rejectBatch reports a batch that admit has rejected. If its content is at fault, the response has
// the log start offset, as in Kafka. Only a leader on this broker is asked, so that the error never
// waits for another broker or an election.
func (p *produceCall) rejectBatch(topic *catalog.Topic, resp *kmsg.ProduceResponseTopicPartition, code int16, err error) {
	invalid := code == codeInvalidRecord || code == codeInvalidTimestamp || code == codeUnsupportedCodec ||
		code == codeInvalidProducerEpoch
	if !invalid || p.request.Acks == 0 {
		p.reject(resp, code, err)
		return
	}
	p.session.cfg.Broker.DescribeHere(id.Partition{Topic: topic.ID, Number: resp.Partition}, func(s partitions.Status) {
		if s.Ready {
			resp.LogStartOffset = int64(s.LogStart)
		}
		p.reject(resp, code, err)
	})
}

// malformedCode returns the code that Kafka has for a malformed batch, given the one from call.code.
func malformedCode(code int16, err error, records []byte) int16 {
	if !errors.Is(err, batch.ErrMalformed) {
		return code
	}
	if batch.Unframed(records) {
		return codeCorruptMessage
	}
	if h, err := batch.ParseHeader(records); err == nil && h.Idempotent() && h.Epoch < 0 {
		return codeInvalidProducerEpoch
	}
	return code
}
