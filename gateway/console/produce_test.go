package console

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"html"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"troupe/gateway/access"
	"troupe/gateway/client"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/gateway/troupetest"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// serveWith serves the console of a broker with the given options, and returns its URL.
func serveWith(t testing.TB, b *troupetest.Broker, o Options) (*Console, string) {
	t.Helper()
	o.Broker, o.Log = b.Inside, slog.New(slog.DiscardHandler)
	c := New(o)
	s := httptest.NewServer(c.Handler())
	t.Cleanup(func() {
		s.CloseClientConnections()
		s.Close()
	})
	return c, s.URL
}

// addUser creates a user with the password "secret word" and allow ACLs in the syntax of the CLI.
func addUser(t testing.TB, b *troupetest.Broker, user string, acls ...string) {
	t.Helper()
	session, err := openConversation(t.Context(), exchange.ConnConfig{
		Broker: b.Inside(), Limits: exchange.Limits{}.WithDefaults(), Identity: access.Anybody(),
		Shared: exchange.NewShared(exchange.Limits{}.WithDefaults(), 2),
	})
	must(t, err)
	defer session.close()
	for _, acl := range acls {
		rules, err := client.ParseRules(user, acl)
		must(t, err)
		must(t, session.request(t.Context(), &protocol.PutRulesRequest{Rules: rules}, new(protocol.PutRulesResponse)))
	}
	change(t, b, catalog.PutCredentials{User: user, Credentials: credentials("secret word")})
}

// as returns the header that logs in a user created by addUser.
func as(user string) []string {
	return []string{"Authorization", "Basic " + base64.StdEncoding.EncodeToString([]byte(user+":secret word"))}
}

// expectPage checks the status and text of a page. A text that starts with ! must not appear.
func expectPage(t testing.TB, address string, header []string, status int, texts ...string) {
	t.Helper()
	got, body, _ := get(t, address, header...)
	if got != status {
		t.Errorf("GET %s returned %d, want %d\n%s", address, got, status, body)
	}
	for _, text := range texts {
		if text, never := strings.CutPrefix(text, "!"); strings.Contains(body, text) == never {
			t.Errorf("GET %s: contains %q is %t\n%s", address, text, never, body)
		}
	}
}

// stored reads a record over the broker's native port.
func stored(t testing.TB, b *troupetest.Broker, topic string, partition int32, offset id.Offset) *client.Record {
	t.Helper()
	c := b.Client(t)
	must(t, c.Consume(t.Context(), topic, client.FromOffset(offset), partition))
	for r, err := range c.Records(t.Context()) {
		must(t, err)
		return r
	}
	t.Fatal("no record")
	return nil
}

func TestProduce(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("pets", 3))
	c := b.Client(t)
	_, s := serveWith(t, b, Options{Local: true, Limits: exchange.Limits{RecordHeaders: 2}})
	byKey := batch.PartitionFor([]byte("ann"), 3)
	for _, tc := range []struct {
		form       string
		partition  int32
		key, value []byte
		headers    string
	}{
		{"key=ann&value=+a%0D%0Ab+&headers=x:+1:2%0D%0A%0D%0Ax:", byKey, []byte("ann"), []byte(" a\nb "), "x=1:2;x=;"},
		{"key=ann&value=&value-format=null", byKey, []byte("ann"), nil, ""},
		{"key=&value=&partition=2", 2, nil, []byte{}, ""},
		{"key=00+ff&key-format=hex&value=AAEC/w==&value-format=base64&partition=0", 0, []byte{0, 255}, []byte{0, 1, 2, 255}, ""},
		{"partition=1&value=" + strings.Repeat("x", 2*maxFormBytes), 1, nil, bytes.Repeat([]byte("x"), 2*maxFormBytes), ""},
	} {
		status, body, resp := request(t, http.MethodPost, s+"/topics/pets/produce", tc.form)
		var partition int32
		var offset id.Offset
		if _, err := fmt.Sscanf(resp.Header.Get("Location"), "/topics/pets/produce?produced=%d-%d", &partition, &offset); err != nil {
			t.Fatalf("%.80s: %d %s", tc.form, status, body)
		}
		r, headers := stored(t, b, "pets", partition, offset), ""
		for _, h := range r.Headers {
			headers += fmt.Sprintf("%s=%s;", h.Key, h.Value)
		}
		same := func(a, b []byte) bool { return bytes.Equal(a, b) && (a == nil) == (b == nil) }
		if partition != tc.partition || !same(r.Key, tc.key) || !same(r.Value, tc.value) || headers != tc.headers {
			t.Errorf("%.80s: partition %d has key %#v, value %.80q, headers %q", tc.form, partition, r.Key, r.Value, headers)
		}
	}

	_, err := c.AlterTopic(t.Context(), "pets", map[string]string{"max.message.bytes": "2000"}, nil)
	must(t, err)
	for _, tc := range []struct {
		form   string
		header []string
		status int
		want   string
	}{
		{"value=" + strings.Repeat("x", 3000), nil, 400, "max.message.bytes"},
		{"value=" + strings.Repeat("x", maxProduceFormBytes), nil, 413, "limit of 4 MiB"},
		{"value=a&headers=a:%0Ab:%0Ac:", nil, 400, "too many headers"},
		{"value=a&headers=plain", nil, 400, "must be name:value"},
		{"value=a&partition=3", nil, 400, "partitions 0 to 2"},
		{"value=a&value-format=null", nil, 400, "must be empty"},
		{"value=zz&value-format=hex", nil, 400, "not valid hex"},
		{"value=a&key=*&key-format=base64", nil, 400, "key is not valid base64"},
		{"value=a&value-format=avro", nil, 400, "invalid value format"},
		{"value=%zz", nil, 400, "Invalid form"},
		{`{"value":"a"}`, []string{"Content-Type", "application/json"}, 400, "must be URL-encoded"},
		{"value=a", []string{"Sec-Fetch-Site", "cross-site"}, 403, "cross-origin"},
		{"value=a", []string{"Origin", "http://evil.example"}, 403, "another site"},
		{"partition=9&value=" + url.QueryEscape(hostile[4]), nil, 400, html.EscapeString(hostile[4])},
	} {
		status, body, _ := request(t, http.MethodPost, s+"/topics/pets/produce", tc.form, tc.header...)
		if status != tc.status || !strings.Contains(body, tc.want) {
			t.Errorf("%.80s: %d, want %d with %q\n%.3000s", tc.form, status, tc.status, tc.want, body)
		}
	}
	expectPage(t, s+"/topics/__catalog/produce", nil, 400, "read-only")

	addUser(t, b, "reader", "read topic:pets")
	addUser(t, b, "writer", "write topic:pets")
	expectPage(t, s+"/topics/pets", as("reader"), 200, "!Produce record")
	expectPage(t, s+"/topics/pets/records", as("reader"), 200, "!Produce record")
	expectPage(t, s+"/topics/pets/produce", as("reader"), 403, "permission on")
	expectPage(t, s+"/topics/pets", as("writer"), 200, "Produce record", "!View records")
	expectPage(t, s+"/topics/pets/produce?produced=1-7", as("writer"), 200, "partition 1 at offset 7", "!View record")
	for user, want := range map[string]int{"reader": 403, "writer": 303} {
		if status, body, _ := request(t, http.MethodPost, s+"/topics/pets/produce", "value=a", as(user)...); status != want {
			t.Errorf("%s: %d, want %d\n%s", user, status, want, body)
		}
	}
	expectPage(t, s+"/topics/pets", as("reader"), 200, "<dt>Records</dt><dd>6</dd>") // no rejected form wrote one
}

func TestProduceWithPartitioner(t *testing.T) {
	t.Parallel()
	s := serveConsole(t, troupetest.Start(t, troupetest.WithTopic("pets", 7), troupetest.WithTopic("vets", 7))).URL
	for name, partition := range map[string]string{"": "2", "librdkafka": "5", "sarama": "4"} {
		for _, action := range []string{"produce", "records/" + partition + "-0"} {
			_, _, resp := request(t, http.MethodPost, s+"/topics/pets/"+action,
				"key=cat&value=a&topic=vets&partitioner="+name)
			next := s + resp.Header.Get("Location")
			expectPage(t, next, nil, 200, "produced to partition "+partition)
			if name != "" {
				expectPage(t, next, nil, 200, `"`+name+`" selected`, "--partitioner "+name)
			}
		}
	}
	expectPost(t, s+"/topics/pets/produce", "key=cat&value=a&partitioner=crc", nil, 400, "invalid partitioner")
}
