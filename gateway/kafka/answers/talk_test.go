package answers

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/protocol"
)

// What can happen instead of a response.
var (
	errClosed = errors.New("closed")
	errSilent = errors.New("silent") // the next request gets a response
	errHangs  = errors.New("hangs")  // the next request gets none either
)

// These bound the wait for a response. A recorded broker has nothing else to do, so one that
// exceeds its timeout will never respond.
const (
	timeout         = 30 * time.Second
	recordedTimeout = 10 * time.Second
)

// broker is a broker under test, reached over one connection at a time.
type broker struct {
	t       *testing.T
	address string
	// slow is set for a broker that responds to a change before it has fully applied it. The next
	// request waits until it has.
	slow bool

	conn   net.Conn
	sent   int32
	ids    map[string][16]byte // of topics
	member string              // that joined a group last
	epoch  int32               // of the last member of a consumer group that had a heartbeat accepted
	apis   []kmsg.ApiVersionsResponseApiKey
	rounds int // counts the calls of settle
}

// connect connects to a broker, and waits until it allocates producer IDs, which is the last thing
// that a new broker becomes able to do.
func connect(t *testing.T, address string, slow bool) *broker {
	b := &broker{t: t, address: address, slow: slow, ids: map[string][16]byte{}}
	t.Cleanup(b.hangUp)
	r := kmsg.NewPtrMetadataRequest()
	r.Version, r.Topics = 12, []kmsg.MetadataRequestTopic{}
	resp := b.must(r).(*kmsg.MetadataResponse)
	if len(resp.Brokers) != 1 || resp.Brokers[0].NodeID != 0 {
		t.Fatalf("the requests are for one broker with the number 0, and no others: %+v", resp.Brokers)
	}
	b.apis = b.must(versions("", "")).(*kmsg.ApiVersionsResponse).ApiKeys
	b.until("producer ids", func() bool { return b.must(initProducer(nil, -1, -1)).(*kmsg.InitProducerIDResponse).ErrorCode == 0 })
	return b
}

// fork returns another connection to the same broker, for use by t.
func (b *broker) fork(t *testing.T) *broker {
	other := &broker{t: t, address: b.address, slow: b.slow, ids: maps.Clone(b.ids), apis: b.apis}
	t.Cleanup(other.hangUp)
	return other
}

// advertises reports whether the broker's ApiVersions response lists a version of an API.
func (b *broker) advertises(key, version int16) bool {
	return slices.ContainsFunc(b.apis, func(api kmsg.ApiVersionsResponseApiKey) bool {
		return api.ApiKey == key && version <= api.MaxVersion
	})
}

func (b *broker) hangUp() {
	if b.conn != nil {
		b.conn.Close()
		b.conn = nil
	}
}

// roundTrip sends a request and returns its response, or what happened instead.
func (b *broker) roundTrip(r kmsg.Request) (kmsg.Response, error) {
	b.t.Helper()
	if b.conn == nil {
		conn, err := net.Dial("tcp", b.address)
		if err != nil {
			b.t.Fatal(err)
		}
		b.conn = conn
	}
	b.send(r)
	expected := b.sent
	if p, is := r.(*kmsg.ProduceRequest); is && p.Acks == 0 {
		b.send(kmsg.NewPtrApiVersionsRequest()) // its response is then the next one
	}
	resp := r.ResponseKind()
	if r.Key() == apiVersions && r.GetVersion() == futureVersion {
		resp.SetVersion(0)
	}
	payload, err := protocol.ReadFrame(b.conn, 100<<20)
	if errors.Is(err, os.ErrDeadlineExceeded) {
		b.hangUp()
		return nil, errHangs
	}
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || isReset(err) {
		b.hangUp()
		return nil, errClosed
	}
	if err != nil {
		b.t.Fatalf("%T version %d: %v: %+v", r, r.GetVersion(), err, r)
	}
	if got := int32(binary.BigEndian.Uint32(payload)); got == expected+1 && b.sent == got {
		return nil, errSilent
	} else if got != expected {
		b.t.Fatalf("%T version %d: the answer is to request %d, want %d", r, r.GetVersion(), got, expected)
	}
	payload = payload[4:]
	if resp.IsFlexible() && r.Key() != apiVersions {
		payload = payload[1:]
	}
	if err := resp.ReadFrom(payload); err != nil {
		b.t.Fatalf("%T version %d: %v", resp, r.GetVersion(), err)
	}
	return resp, nil
}

// An ApiVersions response is in version 0 if the request's version is unknown, and its header never
// has tags.
const apiVersions = 18

func isReset(err error) bool {
	network := (*net.OpError)(nil)
	return errors.As(err, &network)
}

// send writes a request. If the broker has closed the connection, the next read reports it.
func (b *broker) send(r kmsg.Request) {
	b.sent++
	bound := timeout
	if b.slow {
		bound = recordedTimeout
	}
	_ = b.conn.SetDeadline(time.Now().Add(bound))
	_, _ = b.conn.Write(kmsg.NewRequestFormatter(kmsg.FormatterClientID("answers")).AppendRequest(nil, r, b.sent))
}

// must is roundTrip for requests that cannot fail.
func (b *broker) must(r kmsg.Request) kmsg.Response {
	b.t.Helper()
	resp, err := b.roundTrip(r)
	if err != nil {
		b.t.Fatalf("%T version %d: %v", r, r.GetVersion(), err)
	}
	return resp
}

// until retries until a condition holds, which should be soon.
func (b *broker) until(what string, does func() bool) {
	b.t.Helper()
	for begun := time.Now(); !does(); {
		if time.Since(begun) > timeout {
			b.t.Fatalf("%s: not after %v", what, timeout)
		}
	}
}

// create creates a topic and waits until each of its partitions responds.
func (b *broker) create(t topic) {
	b.t.Helper()
	r := createTopics(false, newTopic(t.name, t.partitions, -1, t.settings...))
	r.Version = 7
	if result := b.must(r).(*kmsg.CreateTopicsResponse).Topics[0]; result.ErrorCode != 0 {
		b.t.Fatalf("topic %s: %s %s", t.name, errorName(result.ErrorCode), *result.ErrorMessage)
	}
	b.until("topic "+t.name, func() bool {
		for p := range t.partitions {
			r := listOffsets(t.name, at(p, -1))
			r.Version = 7
			if b.must(r).(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0].ErrorCode != 0 {
				return false
			}
		}
		return true
	})
	for i, records := range t.records {
		r := produce(-1, t.name, to(0, records))
		r.Version = 9
		if result := b.must(r).(*kmsg.ProduceResponse).Topics[0].Partitions[0]; result.ErrorCode != 0 {
			b.t.Fatalf("topic %s, batch %d: %s", t.name, i, errorName(result.ErrorCode))
		}
	}
	b.ids[t.name] = b.look(t.name).TopicID
}

// look returns a topic's metadata.
func (b *broker) look(name string) kmsg.MetadataResponseTopic {
	r := metadata(name)
	r.Version, r.AllowAutoTopicCreation = 12, false
	return b.must(r).(*kmsg.MetadataResponse).Topics[0]
}

// waitFor waits for topics that a slow broker creates after it has responded.
func (b *broker) waitFor(topics []kmsg.MetadataRequestTopic) {
	b.t.Helper()
	for _, t := range topics {
		b.until("topic "+*t.Topic, func() bool { return b.look(*t.Topic).ErrorCode != kerr.UnknownTopicOrPartition.Code })
	}
}

// remove deletes a topic, and waits until it is gone.
func (b *broker) remove(name string) {
	b.t.Helper()
	r := deleteTopics(name)
	r.Version = 5
	b.must(r)
	b.until("without topic "+name, func() bool { return b.look(name).ErrorCode != 0 })
}

// clear deletes all topics that clients see.
func (b *broker) clear() {
	b.t.Helper()
	r := kmsg.NewPtrMetadataRequest()
	r.Version = 12
	for _, t := range b.must(r).(*kmsg.MetadataResponse).Topics {
		if !t.IsInternal {
			b.remove(*t.Topic)
		}
	}
}

// settle waits until a request's change has taken effect. Kafka's brokers apply changes in order,
// so it creates and deletes a topic and waits for that.
func (b *broker) settle(after kmsg.Request) {
	b.t.Helper()
	switch r := after.(type) {
	case *kmsg.MetadataRequest:
		if r.AllowAutoTopicCreation {
			b.waitFor(r.Topics)
		}
	case *kmsg.CreateTopicsRequest, *kmsg.DeleteTopicsRequest, *kmsg.CreatePartitionsRequest, *kmsg.AlterConfigsRequest, *kmsg.IncrementalAlterConfigsRequest,
		*kmsg.CreateACLsRequest, *kmsg.DeleteACLsRequest, *kmsg.AlterUserSCRAMCredentialsRequest:
		b.rounds++
		name := fmt.Sprint("settle-", b.rounds)
		b.create(topic{name: name, partitions: 1})
		b.remove(name)
	}
}

// idOf returns a placeholder in requests for a topic's ID, which each broker chooses itself.
func idOf(name string) (id [16]byte) {
	copy(id[:], name)
	return id
}

// nameOf returns the name of the topic with an id, or "an-id" if create did not create it.
func (b *broker) nameOf(id [16]byte) string {
	for name, known := range b.ids {
		if known == id {
			return name
		}
	}
	return "an-id"
}

// fit replaces the placeholders in a request with this broker's topic and member IDs.
func (b *broker) fit(v reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer:
		if !v.IsNil() {
			b.fit(v.Elem())
		}
	case reflect.Struct:
		// Newer versions of Produce, Fetch and the offset APIs name a topic by its id.
		if name, id := v.FieldByName("Topic"), v.FieldByName("TopicID"); name.Kind() == reflect.String && id.IsValid() {
			id.Set(reflect.ValueOf(idOf(name.String())))
		}
		for i := range v.NumField() {
			if v.Type().Field(i).Name != "UnknownTags" {
				b.fit(v.Field(i))
			}
		}
	case reflect.Slice:
		if v.Type().Elem().Kind() != reflect.Uint8 {
			for i := range v.Len() {
				b.fit(v.Index(i))
			}
		}
	case reflect.Array:
		id := v.Interface().([16]byte)
		if known, is := b.ids[strings.TrimRight(string(id[:]), "\x00")]; is {
			v.Set(reflect.ValueOf(known))
		}
	case reflect.Int32:
		if v.Int() == theEpoch {
			v.SetInt(int64(b.epoch))
		}
	case reflect.String:
		if v.String() == theMember {
			v.SetString(b.member)
		}
	}
}
