package registry

import (
	"strings"
	"testing"

	"troupe/partitions"
	"troupe/partitions/schemas"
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

// The retry of a change that has taken effect is rejected, so the last error proves nothing.
func TestChangeWithLostResponseIsAudited(t *testing.T) {
	f := newFixture(t)
	results := []error{partitions.ErrOutcomeUnknown, schemas.ErrStale}
	f.broker.setIntercept(func(req schemas.Request) (err error) {
		if _, ok := req.(*schemas.Register); ok && len(results) > 0 {
			err, results = results[0], results[1:]
		}
		return err
	})
	f.ok("POST /subjects/s/versions", body(`"int"`))
	if !strings.Contains(f.audit.String(), "audit.subject=s audit.outcome=unknown") {
		t.Errorf("no event with an unknown outcome:\n%s", f.audit)
	}
}
