package groups

import (
	"encoding/binary"
	"slices"

	"troupe/partitions/id"
)

// consumerType is the protocol type of classic members that read topics. Their subscriptions can be
// decoded, because Kafka defines the format:
//
//	version i16 | number of topics i32 | each: length i16, name | further fields
const consumerType = "consumer"

// subscribed reports whether any member may read a topic. A member whose subscription cannot be
// decoded is assumed to read all topics.
func (c *Coordinator) subscribed(g *Group, topic id.TopicID) bool {
	if len(g.Members) == 0 {
		return false
	}
	if c.topics == nil || c.topics.Topics.At(topic) == nil {
		return c.topics == nil
	}
	name := c.topics.Topics.At(topic).Name
	return slices.ContainsFunc(g.Members, func(m Member) bool { return m.subscribes(g, name) })
}

func (m *Member) subscribes(g *Group, name id.Topic) bool {
	if g.Kind == Streams {
		return g.Application.Topology.Reads(name)
	}
	if g.Kind == Heartbeat {
		return slices.Contains(m.Topics, name) || m.Pattern != ""
	}
	i := slices.IndexFunc(m.Protocols, func(p Protocol) bool { return p.Name == g.Protocol })
	if i < 0 || g.Type != consumerType {
		return true
	}
	topics, known := consumerTopics(m.Protocols[i].Metadata)
	return !known || slices.Contains(topics, name)
}

// consumerTopics decodes the topics of a consumer's subscription, and reports whether it is valid.
func consumerTopics(b []byte) ([]id.Topic, bool) {
	if len(b) < 6 {
		return nil, false
	}
	n := binary.BigEndian.Uint32(b[2:])
	b = b[6:]
	var topics []id.Topic
	for range n {
		if len(b) < 2 || len(b)-2 < int(binary.BigEndian.Uint16(b)) {
			return nil, false
		}
		end := 2 + int(binary.BigEndian.Uint16(b))
		topics = append(topics, id.Topic(b[2:end]))
		b = b[end:]
	}
	return topics, true
}
