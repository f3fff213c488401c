package registry

import (
	"strings"
	"testing"
)

func TestEveryChangingRouteIsAudited(t *testing.T) {
	const config, mode = `{"compatibility":"NONE"}`, `{"mode":"READONLY"}`
	f, path := newFixture(t), strings.NewReplacer("{subject}", "s", "{version}", "1")
	checked := map[string]bool{ // these only read
		"POST /subjects/{subject}":                                  true,
		"POST /compatibility/subjects/{subject}/versions":           true,
		"POST /compatibility/subjects/{subject}/versions/{version}": true,
	}
	for _, c := range []struct{ operation, body string }{
		{"POST /subjects/{subject}/versions", body(`"int"`)},
		{"POST /subjects/{subject}/versions", body(`"long"`)},
		{"PUT /config", config}, {"DELETE /config", ""},
		{"PUT /config/{subject}", config}, {"DELETE /config/{subject}", ""},
		{"PUT /mode", mode}, {"DELETE /mode", ""},
		{"PUT /mode/{subject}", mode}, {"DELETE /mode/{subject}", ""},
		{"DELETE /subjects/{subject}/versions/{version}", ""},
		{"DELETE /subjects/{subject}", ""},
		{"POST /troupe/restore", "{}"},
	} {
		f.audit.Reset()
		f.ok(path.Replace(c.operation), c.body)
		checked[c.operation] = f.audit.Len() > 0
	}
	for _, r := range routes {
		if r.method != "GET" && !checked[r.operation] {
			t.Errorf("%s leaves no audit event, or has no case here", r.operation)
		}
	}
}
