package kafka

import (
	"bytes"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// encodeResponse must produce the same bytes as kmsg.
func TestProducedAsKmsgDoes(t *testing.T) {
	api := new(Session)
	api.apis = apis
	for version := int16(0); version <= api.lookUp(0).maxVersion; version++ {
		for _, code := range []int16{codeNone, codeInvalidAcks} {
			partitions := make([]kmsg.ProduceResponseTopicPartition, 2)
			for i := range partitions {
				partitions[i].Default()
				partitions[i].Partition, partitions[i].BaseOffset, partitions[i].LogStartOffset = int32(i), 1<<40, 7
			}
			partitions[1].ErrorCode = code
			p := &produceCall{call: &call{session: new(Session), api: api.lookUp(0), version: version, correlation: 9}, resp: kmsg.ProduceResponse{
				Version: version, Topics: []kmsg.ProduceResponseTopic{{Topic: "ab", Partitions: partitions}, {Topic: "cd"}},
			}}
			if got, want := p.encodeResponse().Payload(), p.framed(&p.resp).Payload(); !bytes.Equal(got, want) {
				t.Errorf("version %d, code %d: %x, kmsg makes %x", version, code, got, want)
			}
		}
	}
}
