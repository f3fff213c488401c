package protocol

import "troupe/partitions/id"

// HelloRequest must be the first request on a connection. No other request is served until it has
// succeeded.
type HelloRequest struct {
	Client string // the client ID
	// Software and Version name the client library, for ListClients. They may be empty.
	Software, Version string
}

// HelloResponse identifies the broker, and lists its APIs and limits.
type HelloResponse struct {
	Cluster id.Cluster
	Node    id.Node
	Version string // of the broker
	APIs    []APIVersions
	Limits  Limits
}

// APIVersions is the range of versions of an API that a broker supports.
type APIVersions struct {
	API      API
	Name     string
	Min, Max uint16
}

// Limits are the limits that a broker enforces. Zero means that the broker did not report one.
type Limits struct {
	HelloFrameBytes       int64 // per frame until Hello has succeeded, excluding the length prefix
	FrameBytes            int64 // per frame afterwards, in both directions, excluding the length prefix
	BatchBytes            int64 // per record batch, regardless of the topic's limit
	BatchRecords          int64 // per batch
	BatchHeaders          int64 // per batch, over all its records
	RecordHeaders         int64 // per record
	DecompressedBytes     int64 // per batch
	Decompressions        int64 // concurrent, over all connections; further ones wait
	InflightRequests      int64 // pending requests per connection; above it the broker stops reading
	InflightBytes         int64 // bytes of those requests and bytes reserved for their responses; likewise
	InflightBytesInAll    int64 // over all connections; above it the broker stops reading, and fetches are throttled
	FetchBytes            int64 // batch bytes per fetch response
	Partitions            int64 // per Produce, Fetch or ListOffsets
	WaitMillis            int64 // maximum wait of a fetch
	ParkedFetches         int64 // fetches per connection that wait for records; above it they are throttled
	ParkedFetchesInAll    int64 // over all connections; likewise
	ThrottleMillis        int64 // how long a throttled client should wait
	TopicNameBytes        int64
	Topics                int64 // in the cluster, excluding internal topics
	TopicPartitions       int64 // per topic
	ClusterPartitions     int64 // over all topics
	Connections           int64 // open at the same time; further ones are throttled and closed
	ConnectionsPerAddress int64 // from one IP address; likewise
	HandshakeMillis       int64 // from the start of a connection to Hello
	IdleMillis            int64 // before a connection without new or pending requests is closed
	FrameMillis           int64 // from the first byte of a frame to its last
	WriteMillis           int64 // for the client to accept a write
	LingerMillis          int64 // for the client to read the last responses before the connection is closed
}

// LimitField is one of the Limits with its key on the wire.
type LimitField struct {
	Name  string
	Value *int64
}

// Fields returns every limit with its key, in the order in which Hello reports them.
func (l *Limits) Fields() []LimitField {
	return []LimitField{
		{"hello_frame_bytes", &l.HelloFrameBytes},
		{"frame_bytes", &l.FrameBytes},
		{"batch_bytes", &l.BatchBytes},
		{"batch_records", &l.BatchRecords},
		{"batch_headers", &l.BatchHeaders},
		{"record_headers", &l.RecordHeaders},
		{"decompressed_bytes", &l.DecompressedBytes},
		{"decompressions", &l.Decompressions},
		{"inflight_requests", &l.InflightRequests},
		{"inflight_bytes", &l.InflightBytes},
		{"inflight_bytes_in_all", &l.InflightBytesInAll},
		{"fetch_bytes", &l.FetchBytes},
		{"partitions", &l.Partitions},
		{"wait_ms", &l.WaitMillis},
		{"parked_fetches", &l.ParkedFetches},
		{"parked_fetches_in_all", &l.ParkedFetchesInAll},
		{"throttle_ms", &l.ThrottleMillis},
		{"topic_name_bytes", &l.TopicNameBytes},
		{"topics", &l.Topics},
		{"topic_partitions", &l.TopicPartitions},
		{"cluster_partitions", &l.ClusterPartitions},
		{"connections", &l.Connections},
		{"connections_per_address", &l.ConnectionsPerAddress},
		{"handshake_ms", &l.HandshakeMillis},
		{"idle_ms", &l.IdleMillis},
		{"frame_ms", &l.FrameMillis},
		{"write_ms", &l.WriteMillis},
		{"linger_ms", &l.LingerMillis},
	}
}

// API returns APIHello.
func (*HelloRequest) API() API { return APIHello }

// API returns APIHello.
func (*HelloResponse) API() API { return APIHello }

func (m *HelloRequest) layout() []field {
	software, version := textField("software", &m.Software), textField("version", &m.Version)
	software.omit = func() bool { return m.Software == "" }
	version.omit = func() bool { return m.Version == "" }
	return []field{textField("client", &m.Client), software, version}
}

func (m *HelloRequest) encode(w *writer) { w.put(m.layout()) }
func (m *HelloRequest) decode(r *reader) { readStruct(r, m) }

func (m *HelloResponse) layout() []field {
	return []field{
		hexField("cluster", &m.Cluster),
		nodeField("node", &m.Node),
		textField("version", &m.Version),
		listField("apis", &m.APIs, maxResponseItems),
		structField("limits", &m.Limits),
	}
}

func (m *HelloResponse) encode(w *writer) { w.put(m.layout()) }
func (m *HelloResponse) decode(r *reader) { readStruct(r, m) }

func (m *APIVersions) layout() []field {
	return []field{
		uintField("api", &m.API),
		textField("name", &m.Name),
		uintField("min", &m.Min),
		uintField("max", &m.Max),
	}
}

func (l *Limits) layout() []field {
	var fields []field
	for _, f := range l.Fields() {
		fields = append(fields, intField(f.Name, f.Value, 0))
	}
	return fields
}
