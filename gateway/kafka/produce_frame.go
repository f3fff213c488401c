package kafka

import (
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/protocol"
)

// encodeAnswer makes the frame of an answer. Where every batch was appended it is made here: kmsg compares structures by reflection for each
// partition before it leaves out what has no value. What tells of errors is left to kmsg.
func (p *produced) encodeAnswer() protocol.Frame {
	version := p.answer.Version
	if version < batchVersion || p.failed() {
		return p.framed(&p.answer)
	}
	w := writer{piece: p.header(), flexible: p.flexible()}
	w.length(len(p.answer.Topics))
	for i := range p.answer.Topics {
		t := &p.answer.Topics[i]
		w.topic(version, t.Topic, t.TopicID)
		w.length(len(t.Partitions))
		for j := range t.Partitions {
			w.appended(version, &t.Partitions[j])
		}
		w.noTags()
	}
	w.int32(0) // no client is throttled
	w.noTags()
	binary.BigEndian.PutUint32(w.piece, uint32(len(w.piece)-4))
	return protocol.Frame{w.piece}
}

// failed tells whether a batch was not appended.
func (p *produced) failed() bool {
	for i := range p.answer.Topics {
		for j := range p.answer.Topics[i].Partitions {
			if p.answer.Topics[i].Partitions[j].ErrorCode != codeNone {
				return true
			}
		}
	}
	return false
}

// appended encodes what became of a batch that was appended.
func (w *writer) appended(version int16, p *kmsg.ProduceResponseTopicPartition) {
	w.int32(p.Partition)
	w.int16(codeNone)
	w.int64(p.BaseOffset)
	w.int64(p.LogAppendTime)
	if version >= 5 {
		w.int64(p.LogStartOffset)
	}
	if version >= 8 {
		w.length(0) // no record is to blame
		w.noText()
	}
	w.noTags()
}
