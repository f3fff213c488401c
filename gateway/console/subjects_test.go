package console

import (
	"encoding/json"
	"fmt"
	"net/url"
	"strings"
	"sync"
	"testing"

	"troupe/gateway/client"
	"troupe/gateway/schema/wire"
	"troupe/gateway/tools/schemaclient"
	"troupe/gateway/troupetest"
	"troupe/partitions/schemas"
	"troupe/simulation/testenv"
)

func registryOf(t testing.TB, b *troupetest.Broker) *schemaclient.Client {
	return schemaclient.New(b.Client(t).CallRegistry)
}

// petSchema returns an Avro record with a name and further fields.
func petSchema(fields string) schemaclient.Schema {
	return schemaclient.Schema{Text: `{"type":"record","name":"Pet","fields":[{"name":"name","type":"string"}` + fields + `]}`}
}

const ageField = `,{"name":"age","type":"int"}`

func register(t testing.TB, c *schemaclient.Client, subject string, s schemaclient.Schema) *schemaclient.Version {
	t.Helper()
	v, err := c.Register(t.Context(), subject, s, false)
	must(t, err)
	return v
}

// encoded returns a document in the latest schema of a subject, with the prefix.
func encoded(t testing.TB, c *schemaclient.Client, subject, message, document string) []byte {
	t.Helper()
	e, err := schemaclient.NewEncoder(t.Context(), c, subject, schemaclient.Latest, message)
	must(t, err)
	data, err := e.Encode([]byte(document))
	must(t, err)
	return data
}

func produceAll(t testing.TB, b *troupetest.Broker, topic string, records ...*client.Record) {
	t.Helper()
	for _, r := range records {
		r.Topic = topic
	}
	must(t, b.Client(t).ProduceSync(t.Context(), records...))
}

// fillSchemas puts hostile texts into subjects, schemas and encoded records. It returns the pages
// that show them.
func fillSchemas(t testing.TB, b *troupetest.Broker, topic string) []string {
	t.Helper()
	c, subject := registryOf(t, b), hostile[2]+"\u202e"
	quote := func(text string) string {
		quoted, _ := json.Marshal(text)
		return strings.NewReplacer(`\u003c`, "<", `\u003e`, ">").Replace(string(quoted))
	}
	must(t, c.SetCompatibility(t.Context(), subject, "NONE"))
	register(t, c, topic+"-value", petSchema(""))
	for _, text := range []string{hostile[0], hostile[4]} {
		register(t, c, subject, schemaclient.Schema{
			Type: "JSON", Text: fmt.Sprintf(`{"type":"object","title":%s,"required":[%s]}`, quote(hostile[8]), quote(text)),
			Metadata: json.RawMessage(`{"properties":{"owner":` + quote(text) + `}}`),
		})
	}
	records := []*client.Record{{Value: encoded(t, c, topic+"-value", "", `{"name":`+quote(strings.Join(hostile[:9], ""))+`}`)}}
	records = append(records, &client.Record{Value: wire.AppendPrefix(nil, 999)},
		&client.Record{Value: encoded(t, c, subject, "", `{`+quote(hostile[4])+`:1}`)})
	produceAll(t, b, topic, records...)
	path := topicPath(topic)
	return []string{
		"/schemas", "/schemas?q=" + url.QueryEscape(hostile[0]), subjectPath(subject, 1),
		"/subject/diff?from=1&to=2&name=" + url.QueryEscape(subject), path, path + "/records", path + "/records/0-0",
		path + "/records/0-1", path + "/records/0-2", path + "/produce?copy=0-0",
	}
}

func TestSubjectPages(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("pets", 1), troupetest.WithTopic("vets", 1))
	_, s := serveWith(t, b, Options{Local: true})
	c := registryOf(t, b)
	must(t, c.SetCompatibility(t.Context(), "pets-value", "NONE"))
	register(t, c, "pets-value", petSchema(""))
	register(t, c, "pets-value", petSchema(ageField))
	register(t, c, "vets-value", schemaclient.Schema{
		Text: `["null","Pet"]`, References: []schemaclient.Reference{{Name: "Pet", Subject: "pets-value", Version: 1}},
	})
	expectPage(t, s+"/schemas", nil, 200, "1 to 2 of 2 subjects", `href="/topics/pets"`, `<td>Avro</td><td class="n">2</td>`)
	expectPage(t, s+"/schemas?q=ets-k", nil, 200, "No subject name contains")
	expectPage(t, s+"/topics/pets", nil, 200, `href="/subject?name=pets-value"`, "!pets-key")
	expectPage(t, s+"/subject?name=pets-value", nil, 200, "version 2", "NONE</dd>", "READWRITE <small>default", "&#34;age&#34;",
		"/subject/diff?name=pets-value&amp;from=1&amp;to=2")
	expectPage(t, s+"/subject?name=pets-value&version=1", nil, 200, "!&#34;age&#34;")
	expectPage(t, s+"/subject?name=vets-value", nil, 200, `href="/subject?name=pets-value&amp;version=1"`)
	diff := s + "/subject/diff?name=pets-value"
	expectPage(t, diff+"&from=1&to=2", nil, 200, "Backward incompatible", "Forward compatible", "<code>age</code>",
		"READER_FIELD_MISSING_DEFAULT_VALUE", "4 lines added, 0 removed")
	expectPage(t, diff+"&from=2&to=1", nil, 200, "Backward compatible", "Forward incompatible", "0 lines added, 4 removed")
	expectPage(t, diff+"&from=2&to=2", nil, 200, "are the same")
	expectPage(t, diff+"&from=x", nil, 400, "invalid version")
	expectPage(t, diff+"&from=9", nil, 404, "Version 9 not found")
	expectPage(t, s+"/subject", nil, 400, "names no subject")
	must(t, c.DeleteVersion(t.Context(), "pets-value", 2, false))
	expectPage(t, s+"/subject?name=pets-value", nil, 200, "<small>version 1</small>", "soft-deleted")

	addUser(t, b, "vet", "read topic:vets")
	addUser(t, b, "guest", "describe topic:pets")
	expectPage(t, s+"/schemas", as("vet"), 200, "vets-value", "!pets")
	expectPage(t, s+"/subject?name=pets-value&version=1", as("vet"), 200, "!Versions", "!NONE") // a reference
	expectPage(t, s+"/subject?name=pets-value&version=2", as("vet"), 403)
	expectPage(t, diff+"&from=1&to=2", as("vet"), 403)
	expectPage(t, s+"/schemas", as("guest"), 200, "No subjects that you are authorized to see")
	expectPage(t, s+"/topics/pets", as("guest"), 200, "!pets-value")
}

func TestManySubjectsAndVersions(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t)
	_, s := serveWith(t, b, Options{Local: true})
	c, total := registryOf(t, b), 10_000
	if testenv.Reduced() {
		total = 200
	}
	var writers sync.WaitGroup
	for first := range 8 {
		c := registryOf(t, b)
		writers.Go(func() {
			for i := first; i < total; i += 8 {
				if _, err := c.Register(t.Context(), fmt.Sprintf("s%05d", i), petSchema(""), false); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	writers.Wait()
	expectPage(t, s+"/schemas", nil, 200, "1 to 50 of "+count(total), "s00049", "!s00050", "/schemas?from=50")
	expectPage(t, fmt.Sprint(s, "/schemas?from=", total-1), nil, 200, fmt.Sprintf("s%05d", total-1), "!Next")
	expectPage(t, s+"/schemas?q=s001&from=50", nil, 200, "51 to 100 of 100", "s00150", "!s00149", "/schemas?q=s001")
	for i := range 44 {
		register(t, c, "s00000", petSchema(fmt.Sprintf(`,{"name":"f%d","type":"int","default":0}`, i)))
	}
	expectPage(t, s+"/subject?name=s00000", nil, 200, "20 of 45 versions", `version=25" rel="next"`, "!Newer")
	expectPage(t, s+"/subject?name=s00000&version=2", nil, 200, "5 of 45 versions", `version=6" rel="prev"`, "!Older")
}

func TestWithoutSchemas(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("pets", 1))
	_, s := serveWith(t, b, Options{Local: true})
	produceAll(t, b, "pets", &client.Record{Value: append(wire.AppendPrefix(nil, 1), 0xff)})
	expectPage(t, s+"/schemas", nil, 200, "No schemas yet")
	expectPage(t, s+"/topics/pets/records/0-0", nil, 200, "has no schemas", "0000000001ff")
	expectPage(t, s+"/topics/pets/records", nil, 200, "0000000001ff", "!Export raw")
	expectPage(t, s+"/topics/pets/export?field=value&is=there&what=", nil, 200, "value_base64")
	expectPage(t, s+"/topics/pets/produce?copy=0-0", nil, 200, "!JSON with schema")
	expectPage(t, s+"/topics/pets", nil, 200, "!Schemas:")
	if _, body, _ := get(t, s+"/subject?name=pets-value"); !strings.Contains(body, "not found") {
		t.Error(body)
	}
	if b.Inside().Catalog().Topic(schemas.TopicName) != nil {
		t.Errorf("viewing pages created %s", schemas.TopicName)
	}
}
