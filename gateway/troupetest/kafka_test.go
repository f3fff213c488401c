package troupetest_test

import (
	"encoding/binary"
	"net"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/protocol"
	"troupe/gateway/troupetest"
)

// kafkaConn is a raw connection for Kafka requests.
type kafkaConn struct {
	t    *testing.T
	conn net.Conn
	sent int32
}

func dialKafka(t *testing.T, b *troupetest.Broker) *kafkaConn {
	t.Helper()
	conn, err := net.Dial("tcp", b.KafkaAddr())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return &kafkaConn{t: t, conn: conn}
}

// send sends a request. Correlation IDs count from 1.
func (l *kafkaConn) send(r kmsg.Request) {
	l.t.Helper()
	l.sent++
	if _, err := l.conn.Write(kmsg.NewRequestFormatter(kmsg.FormatterClientID("test")).AppendRequest(nil, r, l.sent)); err != nil {
		l.t.Fatal(err)
	}
}

// receive reads the response to a request, which must have the given correlation ID.
func (l *kafkaConn) receive(r kmsg.Request, correlation int32) kmsg.Response {
	l.t.Helper()
	payload, err := protocol.ReadFrame(l.conn, 100<<20)
	if err != nil {
		l.t.Fatal(err)
	}
	if got := int32(binary.BigEndian.Uint32(payload)); got != correlation {
		l.t.Fatalf("the answer is to request %d, want %d", got, correlation)
	}
	payload = payload[4:]
	if r.IsFlexible() && r.Key() != 18 {
		if payload[0] != 0 {
			l.t.Fatalf("a header with %d tags", payload[0])
		}
		payload = payload[1:]
	}
	resp := r.ResponseKind()
	if err := resp.ReadFrom(payload); err != nil {
		l.t.Fatalf("%T version %d: %v", resp, r.GetVersion(), err)
	}
	return resp
}

// roundTrip sends a request and returns its response.
func (l *kafkaConn) roundTrip(r kmsg.Request) kmsg.Response {
	l.t.Helper()
	l.send(r)
	return l.receive(r, l.sent)
}

// TestKafkaMetadata requests all topics, an existing one and a missing one, in every advertised
// version.
func TestKafkaMetadata(t *testing.T) {
	b := troupetest.Start(t, troupetest.WithTopic("orders", 3))
	l := dialKafka(t, b)
	versions := kmsg.NewPtrApiVersionsRequest()
	versions.Version = 3
	var maxVersion int16
	for _, k := range l.roundTrip(versions).(*kmsg.ApiVersionsResponse).ApiKeys {
		if k.ApiKey == 3 {
			maxVersion = k.MaxVersion
		}
	}
	if maxVersion < 12 {
		t.Fatalf("Metadata up to version %d", maxVersion)
	}
	for version := range maxVersion + 1 {
		r := kmsg.NewPtrMetadataRequest()
		r.Version = version
		all := l.roundTrip(r).(*kmsg.MetadataResponse)
		if len(all.Brokers) != 1 || len(all.Topics) != 1 || *all.Topics[0].Topic != "orders" || len(all.Topics[0].Partitions) != 3 {
			t.Errorf("version %d: all topics: %+v", version, all)
		}
		for name, code := range map[string]int16{"orders": 0, "nowhere": 3} {
			if code != 0 && version < 4 {
				continue // this version cannot disable auto-creation
			}
			topic := kmsg.NewMetadataRequestTopic()
			topic.Topic = &name
			r.Topics = []kmsg.MetadataRequestTopic{topic}
			one := l.roundTrip(r).(*kmsg.MetadataResponse)
			if len(one.Topics) != 1 || one.Topics[0].ErrorCode != code || *one.Topics[0].Topic != name {
				t.Errorf("version %d: %s: %+v", version, name, one.Topics)
			}
		}
		if version == 0 {
			continue
		}
		r.Topics = []kmsg.MetadataRequestTopic{}
		if none := l.roundTrip(r).(*kmsg.MetadataResponse); len(none.Topics) != 0 || len(none.Brokers) != 1 {
			t.Errorf("version %d: no topics: %+v", version, none)
		}
	}
}

// An ApiVersions request in an unknown version gets the supported versions in the oldest format.
func TestKafkaVersionsOfTomorrow(t *testing.T) {
	l := dialKafka(t, troupetest.Start(t))
	future := []byte{0, 0, 0, 10, 0, 18, 0, 99, 0, 0, 0, 7, 0xff, 0xff}
	if _, err := l.conn.Write(future); err != nil {
		t.Fatal(err)
	}
	oldest := kmsg.NewPtrApiVersionsRequest()
	resp := l.receive(oldest, 7).(*kmsg.ApiVersionsResponse)
	if resp.ErrorCode != 35 || len(resp.ApiKeys) == 0 {
		t.Errorf("%+v", resp)
	}
	l.roundTrip(oldest) // the connection stays open, and counts from 1
}

// A missing topic is created for a producer, but not for a plain lookup or an invalid name.
func TestKafkaTopicsAreMadeOnFirstUse(t *testing.T) {
	l := dialKafka(t, troupetest.Start(t))
	for _, c := range []struct {
		name       string
		version    int16
		autoCreate bool
		code       int16
	}{{"looked-for", 12, false, 3}, {"a", 12, true, 0}, {"b", 1, false, 0}, {"not a name", 12, true, 17}} {
		r := kmsg.NewPtrMetadataRequest()
		topic := kmsg.NewMetadataRequestTopic()
		topic.Topic = &c.name
		r.Version, r.AllowAutoTopicCreation, r.Topics = c.version, c.autoCreate, []kmsg.MetadataRequestTopic{topic}
		if got := l.roundTrip(r).(*kmsg.MetadataResponse).Topics[0]; got.ErrorCode != c.code || c.code == 0 && len(got.Partitions) != 1 {
			t.Errorf("%s: %+v", c.name, got)
		}
	}
}
