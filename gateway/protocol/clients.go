package protocol

import "troupe/partitions/id"

// ListClientsRequest requests the current and recent clients of all brokers. Each field that is not
// empty is a filter.
type ListClientsRequest struct {
	// Topic selects the clients that used this topic, or whose last error concerns it. Their other
	// topics are omitted.
	Topic    string
	User     string
	ClientID string
}

// ListClientsResponse holds the clients, sorted by user, client ID and address.
type ListClientsResponse struct {
	Clients []ListedClient
	// Missing has the brokers that did not report their clients.
	Missing []id.Node
	// Truncated is set if a limit left out clients or topics.
	Truncated bool
	// HistoryMillis is how far back all the reports go. A restart shortens it.
	HistoryMillis int64
}

// ListedClient combines all connections with the same user, client ID, address, protocol, software
// and version. The client chooses ClientID, Software and Version, so escape them for display.
type ListedClient struct {
	User     string // empty without a login
	ClientID string
	Address  string // without the port
	Protocol string // "kafka", "native" or "http"
	Software string // empty if the client did not send it
	Version  string

	Connections   int32          // that are open
	ClosedMillis  int64          // since the last connection was closed; 0 while one is open
	Writes, Reads []TopicTraffic // sorted by topic
	LastError     *ClientError   // nil if there was none lately
}

// TopicTraffic describes a client's writes to a topic, or its reads.
type TopicTraffic struct {
	Topic      string
	IdleMillis int64 // since the last write or fetch, which may have been empty
	Records    int64 // since the topic entered the client's list
	// RecordRate and ByteRate are per second, over the last 10 to 20 seconds.
	RecordRate, ByteRate float64
}

// ClientError is an error that a client got. Either Code or KafkaCode is set.
type ClientError struct {
	API string // the request's name; empty if it could not be parsed
	// Code is the native protocol's error, or the reason why a Kafka connection was closed.
	Code      Code
	KafkaCode int16
	Topic     string // empty if there is none, or the caller may not describe it
	AgeMillis int64
}

// API returns APIListClients.
func (*ListClientsRequest) API() API { return APIListClients }

func (m *ListClientsRequest) layout() []field {
	return []field{textField("topic", &m.Topic), textField("user", &m.User), textField("client_id", &m.ClientID)}
}

func (m *ListClientsRequest) encode(w *writer) { w.put(m.layout()) }
func (m *ListClientsRequest) decode(r *reader) { readStruct(r, m) }

// API returns APIListClients.
func (*ListClientsResponse) API() API { return APIListClients }

func (m *ListClientsResponse) layout() []field {
	return []field{
		listField("clients", &m.Clients, maxResponseItems), nodesField("missing", &m.Missing),
		boolField("truncated", &m.Truncated), intField("history_ms", &m.HistoryMillis, 0),
	}
}

func (m *ListClientsResponse) encode(w *writer) { w.put(m.layout()) }
func (m *ListClientsResponse) decode(r *reader) { readStruct(r, m) }

func (c *ListedClient) layout() []field {
	return []field{
		textField("user", &c.User), textField("client_id", &c.ClientID), textField("address", &c.Address),
		textField("protocol", &c.Protocol), textField("software", &c.Software), textField("version", &c.Version),
		intField("connections", &c.Connections, 0), intField("closed_ms", &c.ClosedMillis, 0),
		listField("writes", &c.Writes, maxResponseItems), listField("reads", &c.Reads, maxResponseItems),
		optionalField("last_error", &c.LastError),
	}
}

func (t *TopicTraffic) layout() []field {
	return []field{
		textField("topic", &t.Topic), intField("idle_ms", &t.IdleMillis, 0), intField("records", &t.Records, 0),
		rateField("record_rate", &t.RecordRate), rateField("byte_rate", &t.ByteRate),
	}
}

func (e *ClientError) layout() []field {
	return []field{
		textField("api", &e.API), uintField("code", &e.Code), rangeField("kafka_code", &e.KafkaCode, -1, 1<<15-1),
		textField("topic", &e.Topic), intField("age_ms", &e.AgeMillis, 0),
	}
}

// rateField is a number from 0 to the largest int64.
func rateField(key string, v *float64) field {
	return valueField(key, v, func(w *writer, rate float64) { _ = w.enc.EncodeFloat64(rate) }, func(r *reader) float64 {
		rate := r.number()
		if rate >= 0 && rate <= maxInt64 {
			return rate
		}
		r.fail("invalid rate %v", rate)
		return 0
	})
}
