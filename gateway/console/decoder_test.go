package console

import (
	"bufio"
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"troupe/gateway/access"
	"troupe/gateway/client"
	"troupe/gateway/exchange"
	"troupe/gateway/schema/wire"
	"troupe/gateway/tools/schemaclient"
	"troupe/gateway/troupetest"
	"troupe/partitions/batch"
)

const shopProto = `syntax = "proto3"; package shop; message First {} message Pet { string name = 1; int32 age = 2; }`

// fillPets produces pets of the ages 1 to 4: as Avro with a key, as Protobuf with the schema in a
// header, as JSON Schema, and as plain JSON. Then come an unknown ID and a truncated payload.
func fillPets(t testing.TB, b *troupetest.Broker) []*client.Record {
	t.Helper()
	c := registryOf(t, b)
	register(t, c, "pets-value", petSchema(ageField))
	register(t, c, "pets-key", schemaclient.Schema{Text: `"string"`})
	register(t, c, "json", schemaclient.Schema{Type: "JSON", Text: `{"properties":{"age":{"type":"integer"}}}`})
	guid, err := wire.ParseGUID(register(t, c, "proto", schemaclient.Schema{Type: "PROTOBUF", Text: shopProto}).GUID)
	must(t, err)
	avro := encoded(t, c, "pets-value", "", `{"name":"Rex\u0085","age":1}`)
	proto := encoded(t, c, "proto", "Pet", `{"name":"Tom","age":2}`)[wire.PrefixBytes:]
	records := []*client.Record{
		{Key: encoded(t, c, "pets-key", "", `"ann"`), Value: avro},
		{Value: proto[2:], Headers: []client.Header{{Key: wire.ValueHeader, Value: append(wire.AppendHeader(nil, guid), proto[:2]...)}}},
		{Value: encoded(t, c, "json", "", `{"age":3}`)},
		{Value: []byte(`{"age":4}`)},
		{Value: append(wire.AppendPrefix(nil, 999), 0xff)},
		{Value: avro[:len(avro)-1]},
	}
	produceAll(t, b, "pets", records...)
	return records
}

func filter(field, operator, value string) string {
	return "?" + url.Values{"field": {field}, "is": {operator}, "what": {value}}.Encode()
}

func TestRecordsAreDecoded(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("pets", 1))
	_, s := serveWith(t, b, Options{Local: true})
	fillPets(t, b)
	records, export := s+"/topics/pets/records", s+"/topics/pets/export"
	expectPage(t, records, nil, 200, "Rex", "&#34;Tom&#34;", "2 of the keys and values", "Schema 999 not found")
	expectPage(t, records+"/0-0", nil, 200, "Decoded with Avro schema 1", "pets-value, version 1", "pets-key, version 1")
	expectPage(t, records+"/0-1", nil, 200, "Decoded with Protobuf schema", "shop.Pet", "proto, version 1")
	expectPage(t, records+"/0-3", nil, 200, "!Decoded", "!not decoded")
	expectPage(t, records+"/0-4", nil, 200, "Schema 999 not found", "00000003e7ff")
	expectPage(t, records+"/0-5", nil, 200, "the payload ends early")
	expectPage(t, records+filter("value.age", "is", "2"), nil, 200, "1 record found", "Tom", "also for the filters")
	expectPage(t, records+filter("value.age", "less", "4"), nil, 200, "3 records found")
	expectPage(t, records+filter("value", "has", `"name":"Rex`), nil, 200, "1 record found")
	expectPage(t, records+filter("key", "is", "ann"), nil, 200, "1 record found", "Rex", "!could not be decoded")
	expectPage(t, export, nil, 200, `"value":{"name":"Tom","age":2}`, `"key":"ann","key_schema":{"id":2`, `"AAAAA+f/"`)
	expectPage(t, export+filter("value.age", "is", "1")+"&raw=1", nil, 200, `"offset":0`, `!"offset":1`, "!value_schema")

	addUser(t, b, "reader", "read topic:pets")
	expectPage(t, records+"/0-0", as("reader"), 200, "Decoded with Avro")
	expectPage(t, records+"/0-1", as("reader"), 200, "no read permission", "!shop.Pet")
	expectPage(t, records+filter("value.age", "is", "2"), as("reader"), 200, "0 records found")
}

func TestLiveTailDecodes(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("pets", 1))
	_, s := serveWith(t, b, Options{Local: true})
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, s+"/topics/pets/records"+filter("value.age", "is", "2")+"&follow=1", nil)
	must(t, err)
	resp, err := http.DefaultClient.Do(r)
	must(t, err)
	defer resp.Body.Close()
	fillPets(t, b) // the registry is still empty when the tail starts
	found, noted := false, false
	for lines := bufio.NewScanner(resp.Body); !(found && noted) && lines.Scan(); {
		found = found || strings.Contains(lines.Text(), "&#34;Tom&#34;")
		noted = noted || strings.Contains(lines.Text(), "the filters saw their bytes")
	}
	if !found || !noted {
		t.Errorf("the match is shown: %t; the undecoded records are noted: %t", found, noted)
	}
}

// silentRegistry is a broker whose registry never responds.
type silentRegistry struct {
	exchange.Broker
	calls chan struct{}
	count atomic.Int32
}

func (s *silentRegistry) CallRegistry(*access.Identity, string, string, []byte, func(int, []byte)) {
	s.count.Add(1)
	select {
	case s.calls <- struct{}{}:
	default:
	}
}

func TestUnavailableRegistry(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("pets", 1))
	fillPets(t, b)
	silent := &silentRegistry{Broker: b.Inside()}
	c, s := serveWith(t, b, Options{Local: true})
	c.options.Broker = func() exchange.Broker { return silent }
	c.registryTimeouts = registryTimeouts{page: 200 * time.Millisecond, details: 200 * time.Millisecond}
	const reason = "did not respond in time"
	expectPage(t, s+"/topics/pets/records", nil, 200, reason, "records/0-0", "records/0-5")
	if n := silent.count.Load(); n > 1 {
		t.Errorf("the page waited for the registry %d times", n)
	}
	expectPage(t, s+"/topics/pets/records/0-0", nil, 200, reason, "Produce again")
	expectPage(t, s+"/topics/pets/export", nil, 200, "The export is incomplete", reason, "Download this part")
	expectPage(t, s+"/topics/pets/export?raw=1", nil, 200, `"offset":5`)
	expectPage(t, s+"/topics/pets/produce?copy=0-0", nil, 200, "AAAAAA")
	expectPage(t, s+"/topics/pets", nil, 200, reason, "Partitions")
	expectPage(t, s+"/schemas", nil, 503, reason)
}

func TestLookupDoesNotBlockOtherSearches(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("pets", 1))
	fillPets(t, b)
	silent := &silentRegistry{Broker: b.Inside(), calls: make(chan struct{}, 1)}
	c, s := serveWith(t, b, Options{Local: true})
	c.options.Broker, c.registryTimeouts.details = func() exchange.Broker { return silent }, time.Hour
	resp, err := http.Get(s + "/topics/pets/records")
	must(t, err)
	defer resp.Body.Close()
	<-silent.calls
	expectPage(t, s+"/topics/pets/records?from=3&until=4", nil, 200, "records/0-3")
}

// testDecoder returns a decoder whose registry has the schema "int" under the IDs below 1000. Each
// reading of its clock takes *tick.
func testDecoder(t *testing.T, padding int) (d *recordDecoder, calls *int, tick *time.Duration) {
	v := &visit{Console: New(Options{}), r: httptest.NewRequestWithContext(t.Context(), "GET", "/", nil)}
	d, calls, tick = v.newDecoder(), new(int), new(time.Duration)
	now := time.Now()
	d.check = func() error { return nil }
	d.now = func() time.Time { now = now.Add(*tick); return now }
	d.send = func(_ context.Context, _, path string, _ []byte) (int, []byte, error) {
		if *calls++; len(path) > len("/schemas/ids/999") {
			return http.StatusNotFound, nil, nil
		}
		return http.StatusOK, []byte(`{"schema":"\"int\""}` + strings.Repeat(" ", padding)), nil
	}
	return d, calls, tick
}

func decodeID(d *recordDecoder, part schemaclient.Part, id int32) error {
	data := append(wire.AppendPrefix(nil, id), 2)
	return d.decode(&batch.Record{Key: data, Value: data}, part).err
}

func TestDecoderLimitsFailedLookups(t *testing.T) {
	d, calls, tick := testDecoder(t, 0)
	for id := range int32(5000) {
		_ = decodeID(d, schemaclient.Key, 1000+id)
	}
	if err := decodeID(d, schemaclient.Value, 1); err != nil || *calls != maxFailedLookups+1 || d.undecoded.Count > 0 {
		t.Errorf("after binary keys: %v, %d lookups, %+v", err, *calls, d.undecoded)
	}
	for id := range int32(5000) {
		_ = decodeID(d, schemaclient.Value, 10_000+id)
	}
	if err := decodeID(d, schemaclient.Value, 2); !errors.Is(err, errFailedLookups) || *calls != 2*maxFailedLookups+1 {
		t.Errorf("after unknown IDs: %v, %d lookups", err, *calls)
	}
	must(t, decodeID(d, schemaclient.Value, 1))
	*tick = 2 * lookupPeriod
	must(t, decodeID(d, schemaclient.Value, 2))
}

func TestDecoderLimitsTimeAndMemory(t *testing.T) {
	d, _, tick := testDecoder(t, maxSchemaBytes/2)
	must(t, errors.Join(decodeID(d, schemaclient.Value, 1), decodeID(d, schemaclient.Value, 2)))
	if err := decodeID(d, schemaclient.Value, 3); !errors.Is(err, errSchemaBytes) {
		t.Errorf("a third large schema: %v", err)
	}
	*tick = 2 * maxDecodeTime
	must(t, decodeID(d, schemaclient.Value, 1))
	if err := decodeID(d, schemaclient.Value, 1); !errors.Is(err, errDecodeTime) || d.skipped.Count != 2 {
		t.Errorf("after a slow record: %v, %+v", err, d.skipped)
	}
	d.beginFetch()
	must(t, decodeID(d, schemaclient.Value, 1))
}
