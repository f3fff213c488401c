package console

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/simulation/browsertest"
)

// awkwardRecords have contents that a form or its text formats could alter.
func awkwardRecords() []*client.Record {
	return []*client.Record{
		{Key: []byte(" a\tb "), Value: []byte("\n é &amp; </textarea>\n"), Headers: []client.Header{
			{Key: " x", Value: []byte("1:2 ")}, {Key: " x", Value: []byte{}}}},
		{Key: []byte{}, Value: []byte{}},
		{Key: nil, Value: nil, Headers: []client.Header{{Key: "null"}}},
		{Key: []byte("a\nb"), Value: []byte("a\r\nb\r"), Headers: []client.Header{{Key: "a:b", Value: []byte("c")}}},
		{Key: []byte{0xff}, Value: []byte("a\x00\u0085"), Headers: []client.Header{{Key: "space", Value: []byte(" x")}}},
		{Value: incompressible(5000), Headers: []client.Header{
			{Key: "", Value: []byte{}}, {Key: "a\nb", Value: []byte{0, 0xff}}, {Key: "q", Value: []byte(`"<\`)}}},
	}
}

// contents returns a record's key, value and headers, with null and empty distinguished.
func contents(r *client.Record) string {
	return fmt.Sprintf("%#v %#v %#v", r.Key, r.Value, append([]client.Header{}, r.Headers...))
}

func TestProduceAgain(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("pets", 1), troupetest.WithTopic("vets", 3))
	records := append(awkwardRecords(), &client.Record{Value: []byte(strings.Repeat("<", maxProduceFormBytes/3))})
	c := b.Client(t, client.WithCompression(batch.Zstd))
	for _, r := range records {
		r.Topic = "pets"
		must(t, c.ProduceSync(t.Context(), r))
	}
	_, s := serveWith(t, b, Options{Local: true})
	for i, r := range records[:len(records)-1] {
		for _, topic := range []string{"pets", "vets"} {
			_, body, resp := request(t, http.MethodPost, fmt.Sprintf("%s/topics/pets/records/0-%d", s, i), "topic="+topic)
			var partition int32
			var offset id.Offset
			location := resp.Header.Get("Location")
			if _, err := fmt.Sscanf(location, "/topics/"+topic+"/produce?produced=%d-%d", &partition, &offset); err != nil {
				t.Fatalf("record %d to %s: %s", i, topic, body)
			}
			if got := contents(stored(t, b, topic, partition, offset)); got != contents(r) {
				t.Errorf("record %d became %s, want %s", i, got, contents(r))
			}
			if topic == "vets" && r.Key != nil && partition != batch.PartitionFor(r.Key, 3) {
				t.Errorf("record %d went to partition %d, not that of its key", i, partition)
			}
		}
	}
	expectPage(t, fmt.Sprintf("%s/topics/pets/produce?copy=0-%d", s, len(records)-1), nil, 400, "too large to edit")
	expectPage(t, s+"/topics/pets/produce?copy=0-999", nil, 404)

	addUser(t, b, "reader", "read topic:pets")
	addUser(t, b, "writer", "write topic:*")
	addUser(t, b, "mover", "read topic:pets", "write topic:vets")
	expectPage(t, s+"/topics/pets/records/0-0", as("reader"), 200, "!Produce again")
	expectPage(t, s+"/topics/pets/records", as("reader"), 200, "!Produce again")
	expectPage(t, s+"/topics/pets/records/0-0", as("mover"), 200, "Produce again", "!Edit a copy")
	expectPage(t, s+"/topics/pets/produce?copy=0-0", as("writer"), 403)
	for _, tc := range []struct {
		user, topic string
		want        int
	}{{"reader", "pets", 403}, {"writer", "vets", 403}, {"mover", "pets", 403}, {"mover", "vets", 303}} {
		status, body, _ := request(t, http.MethodPost, s+"/topics/pets/records/0-0", "topic="+tc.topic, as(tc.user)...)
		if status != tc.want {
			t.Errorf("%s to %s: %d, want %d\n%s", tc.user, tc.topic, status, tc.want, body)
		}
	}
}

func TestCopyKeepsItsDueTime(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("jobs", 1), troupetest.WithTopic("plain", 1))
	c, due := b.Client(t), time.Now().Add(30*time.Minute).Truncate(time.Millisecond)
	_, err := c.CreateQueue(t.Context(), "mail", []string{"jobs"}, map[string]string{catalog.QueueSchedule: "timestamp"})
	must(t, err)
	must(t, c.ProduceSync(t.Context(), &client.Record{Topic: "jobs", Timestamp: due}))
	_, s := serveWith(t, b, Options{Local: true})
	expectPost(t, s+"/topics/jobs/records/0-0", "topic=jobs", nil, 303)
	expectPage(t, s+"/topics/jobs/produce?copy=0-0", nil, 200, fmt.Sprintf(`name="copied-due" value="%d"`, due.UnixMilli()), "keeps its due time")
	expectPost(t, s+"/topics/jobs/produce", fmt.Sprintf("value=edited&copied-due=%d", due.UnixMilli()), nil, 303)
	for offset := range id.Offset(3) {
		if got := stored(t, b, "jobs", 0, offset).Timestamp; !got.Equal(due) {
			t.Errorf("offset %d is due at %v, want %v", offset, got, due)
		}
	}
	expectPost(t, s+"/topics/jobs/records/0-0", "topic=plain", nil, 400, "not due yet", "has no scheduled queue")
}

// Browsers normalize the contents of forms, so only a browser can show that a copy is exact.
func TestUneditedCopyIsExactInABrowser(t *testing.T) {
	p := browsertest.Start(t).Open(t)
	b := troupetest.Start(t, troupetest.WithTopic("pets", 1))
	_, s := serveWith(t, b, Options{Local: true})
	for _, r := range awkwardRecords() {
		r.Topic = "pets"
		must(t, b.Client(t).ProduceSync(t.Context(), r))
		p.Visit(fmt.Sprintf("%s/topics/pets/produce?copy=0-%d", s, r.Offset))
		p.Eval(`document.querySelector("form.produce").submit()`)
		p.Load()
		p.Until(`document.querySelector(".notice")`)
		if got := contents(stored(t, b, "pets", 0, r.Offset+1)); got != contents(r) {
			t.Errorf("the copy is %s, want %s", got, contents(r))
		}
	}
}

func TestInvalidJSONHeaders(t *testing.T) {
	for _, line := range []string{`a:b`, `null`, `{"name":"a"}`, `{"key":"a"} {"key":"b"}`, `{"key":"a","value_base64":"*"}`} {
		if h, err := decodeJSONHeader(line); err == nil {
			t.Errorf("%s is accepted as %v", line, h)
		}
	}
}
