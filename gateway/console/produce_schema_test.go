package console

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
	"troupe/partitions/id"
	"troupe/simulation/browsertest"
)

func TestProduceWithASchema(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("pets", 1))
	_, s := serveWith(t, b, Options{Local: true})
	records, c := fillPets(t, b), registryOf(t, b)
	expectPage(t, s+"/topics/pets/produce", nil, 200, `<option value="schema" selected>`, "--schema pets-value")
	expectPage(t, s+"/topics/pets/produce?copy=0-1", nil, 200, "--schema proto@1 --message shop.Pet")
	const value = "value-format=schema&value="
	next := id.Offset(len(records))
	for form, want := range map[string]*client.Record{
		value + `{"name":"Rex\u0085","age":1}&key-format=schema&key=ann`:                                            records[0],
		value + `{+"age":%0D%0A3}&value-subject=json&value-version=1&key-format=schema&headers=__value_schema_id:x`: records[2],
		"key-format=schema&key=[1,+2]&value-format=null":                                                            {Key: encoded(t, c, "pets-key", "", `"[1, 2]"`)},
		value + `{"age":2}&value-subject=proto&value-message=Pet`:                                                   {Value: encoded(t, c, "proto", "Pet", `{"age":2}`)},
	} {
		if status, body, _ := request(t, http.MethodPost, s+"/topics/pets/produce", form); status != http.StatusSeeOther {
			t.Fatalf("%s: %d %s", form, status, body)
		}
		if got := contents(stored(t, b, "pets", 0, next)); got != contents(want) {
			t.Errorf("%s produced %s, want %s", form, got, contents(want))
		}
		next++
	}
	for i, r := range records { // Produce again
		request(t, http.MethodPost, fmt.Sprintf("%s/topics/pets/records/0-%d", s, i), "topic=pets")
		if got := contents(stored(t, b, "pets", 0, next+id.Offset(i))); got != contents(r) {
			t.Errorf("record %d became %s, want %s", i, got, contents(r))
		}
	}
	addUser(t, b, "writer", "write topic:pets", "write subject:proto")
	for _, tc := range []struct {
		form   string
		status int
		want   string
	}{
		{value + `{"name":"Rex","age":"old"}`, 400, "does not match version 1 of subject pets-value: field age"},
		{value + `{"name":"Rex"`, 400, "does not match"},
		{value + `{}&value-version=x`, 400, "invalid version"},
		{value + `{}&value-version=7`, 404, "Version 7 not found"},
		{value + `{}&value-subject=proto&value-message=Cat`, 400, "shop.Pet"},
		{value + `{}&value-subject=json`, 403, "cannot load the schema of the value"},
		{`value={}&value-subject=proto`, 400, "has a schema but the format text"},
	} {
		status, body, _ := request(t, http.MethodPost, s+"/topics/pets/produce", tc.form, as("writer")...)
		if status != tc.status || !strings.Contains(body, tc.want) || !strings.Contains(body, "<textarea") {
			t.Errorf("%s: %d, want %d with %q and the form\n%s", tc.form, status, tc.status, tc.want, body)
		}
	}
}

func TestEditDecodedCopyInABrowser(t *testing.T) {
	p := browsertest.Start(t).Open(t)
	b := troupetest.Start(t, troupetest.WithTopic("pets", 1))
	_, s := serveWith(t, b, Options{Local: true})
	records := fillPets(t, b)
	prefixed := &client.Record{Value: encoded(t, registryOf(t, b), "proto", "Pet", `{"name":"Tom","age":2}`)}
	for i, tc := range []struct {
		query, format string
		want          *client.Record
	}{
		{"0-0", "schema", records[0]}, {"0-1", "schema", prefixed}, {"0-2", "schema", records[2]},
		{"0-1&raw=1", "base64", records[1]}, {"0-4", "base64", records[4]},
	} {
		p.Visit(s + "/topics/pets/produce?copy=" + tc.query)
		if got := p.Eval(`document.querySelector("[name=value-format]").value`); got != tc.format {
			t.Errorf("%s opens as %s, want %s", tc.query, got, tc.format)
		}
		p.Eval(`document.querySelector("form.produce").submit()`)
		p.Load()
		p.Until(`document.querySelector(".notice")`)
		if got := contents(stored(t, b, "pets", 0, id.Offset(len(records)+i))); got != contents(tc.want) {
			t.Errorf("the copy of %s is %s, want %s", tc.query, got, contents(tc.want))
		}
	}
}
