package groups

import (
	"encoding/binary"
	"encoding/hex"
	"slices"
	"testing"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// subscriptionOf encodes a subscription of version 2.
func subscriptionOf(s *catalog.State, topic id.Topic, owned []id.Partition, generation int32) []byte {
	b := append([]byte{0, 2, 0, 0, 0, 1, 0, byte(len(topic))}, topic...)
	b = appendPartitions(append(b, 0xff, 0xff, 0xff, 0xff), owned, s)
	return binary.BigEndian.AppendUint32(b, uint32(generation))
}

const (
	hexPartitions = "00000001" + "000174" + "00000002" + "00000000" + "00000002" // t: 0 and 2
	hexAssignment = "0003" + hexPartitions + "ffffffff"
	// Topics u and t, user data, owned partitions, generation 7 and a null rack.
	hexSubscription = "0003" + "00000002" + "000175" + "000174" + "0000000109" + hexPartitions + "00000007" + "ffff"
)

func TestConsumerProtocolBytes(t *testing.T) {
	s := topicsNamed("t:3")
	if got := hex.EncodeToString(encodeAssignment(9, append(parts(0, 2), id.Partition{Topic: 99}), s)); got != hexAssignment {
		t.Errorf("assignment %s", got)
	}
	b, _ := hex.DecodeString(hexSubscription)
	sub, ok := decodeSubscription(b, s)
	if !ok || !slices.Equal(sub.topics, []id.Topic{"t", "u"}) || !slices.Equal(sub.owned, parts(0, 2)) || sub.generation != 7 {
		t.Errorf("%+v, %v", sub, ok)
	}
	if _, ok := decodeSubscription(b[:20], s); ok {
		t.Error("a truncated subscription is accepted")
	}
}

func FuzzConsumerProtocol(f *testing.F) {
	for _, seed := range []string{hexAssignment, hexSubscription} {
		b, _ := hex.DecodeString(seed)
		f.Add(b)
	}
	s := topicsNamed("t:3", "u:1")
	f.Fuzz(func(t *testing.T, b []byte) {
		sub, _ := decodeSubscription(b, s)
		assigned, _, _ := decodeAssignment(b, s)
		for _, want := range [][]id.Partition{sub.owned, assigned} {
			if got, _, ok := decodeAssignment(encodeAssignment(0, want, s), s); !ok || !slices.Equal(got, want) {
				t.Errorf("%v was encoded and read as %v", want, got)
			}
		}
	})
}
