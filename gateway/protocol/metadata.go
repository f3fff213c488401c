package protocol

import "troupe/partitions/id"

// MetadataRequest requests the brokers, and the partitions and leaders of topics.
type MetadataRequest struct {
	// Topics names the topics to describe. If it is empty, all except internal ones are described.
	Topics []string
}

// MetadataResponse lists brokers and topics as the responding broker sees them.
type MetadataResponse struct {
	Cluster id.Cluster
	Catalog id.Offset       // the broker's catalog offset
	Nodes   []MetadataNode  // sorted by id
	Topics  []MetadataTopic // in the order of the request, or else sorted by name
	// Stale is set if the broker knows no live leader of the catalog, so Topics may lack recent changes.
	Stale bool
}

// MetadataNode is one broker.
type MetadataNode struct {
	Node    id.Node
	Gateway string // host:port for clients
	Alive   bool
	Rack    string // empty if it has none, or followers serve no fetches yet
}

// MetadataTopic lists a topic's partitions. Err is set if the topic could not be found.
type MetadataTopic struct {
	Topic      string
	TopicID    id.TopicID
	Err        *Error
	Partitions []MetadataPartition // sorted by partition number
	// Mirror is the phase of a mirrored topic: RestoreLoading before its cut-over, and RestoreLoaded
	// until it is confirmed. Otherwise it is empty.
	Mirror string
	// KeyIndex is the partitioner of a topic with an index by key. Otherwise it is empty.
	KeyIndex string
}

// MetadataPartition describes one partition. Any broker accepts requests for it, but sending them
// to the leader saves a hop.
type MetadataPartition struct {
	Partition int32
	Leader    id.Node   // 0 if unknown
	Term      id.Term   // leader's Raft term; 0 if no leader has been reported and Leader is a guess
	Replicas  []id.Node // assigned brokers, preferred leader first
}

// API returns APIMetadata.
func (*MetadataRequest) API() API { return APIMetadata }

// API returns APIMetadata.
func (*MetadataResponse) API() API { return APIMetadata }

func (m *MetadataRequest) layout() []field {
	return []field{textsField("topics", &m.Topics, MaxTopics)}
}

func (m *MetadataRequest) encode(w *writer) { w.put(m.layout()) }
func (m *MetadataRequest) decode(r *reader) { readStruct(r, m) }

func (m *MetadataResponse) layout() []field {
	return []field{
		hexField("cluster", &m.Cluster),
		offsetField("catalog", &m.Catalog),
		listField("nodes", &m.Nodes, maxResponseItems),
		listField("topics", &m.Topics, maxResponseItems),
		omitZero(boolField("stale", &m.Stale), &m.Stale),
	}
}

func (m *MetadataResponse) encode(w *writer) { w.put(m.layout()) }
func (m *MetadataResponse) decode(r *reader) { readStruct(r, m) }

func (m *MetadataNode) layout() []field {
	return []field{
		nodeField("node", &m.Node),
		textField("gateway", &m.Gateway),
		boolField("alive", &m.Alive),
		textField("rack", &m.Rack),
	}
}

func (m *MetadataTopic) layout() []field {
	return []field{
		textField("topic", &m.Topic),
		topicIDField(&m.TopicID),
		errorField(&m.Err),
		listField("partitions", &m.Partitions, maxResponseItems),
		textField("mirror", &m.Mirror),
		omitZero(textField("key_index", &m.KeyIndex), &m.KeyIndex),
	}
}

func (m *MetadataPartition) layout() []field {
	return []field{
		intField("partition", &m.Partition, 0),
		nodeField("leader", &m.Leader),
		uintField("term", &m.Term),
		nodesField("replicas", &m.Replicas),
	}
}
