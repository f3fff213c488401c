package access

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"time"

	"troupe/partitions/catalog"
)

// Logins and denials are logged once and then counted. No password is logged.
func TestAudit(t *testing.T) {
	var log bytes.Buffer
	all := ""
	p := &Policy{Audit: NewAudit(slog.New(slog.NewJSONHandler(&log, nil)))}
	s := addUser(&catalog.Security{}, 7, "ann", "xyzzy")
	lines := func(want ...string) {
		t.Helper()
		got := strings.Split(strings.TrimSpace(log.String()), "\n")
		if log.Len() == 0 {
			got = nil
		}
		if len(got) != len(want) {
			t.Fatalf("%d lines, want %d:\n%s", len(got), len(want), log.String())
		}
		for i := range want {
			for part := range strings.SplitSeq(want[i], " & ") {
				if !strings.Contains(got[i], part) {
					t.Errorf("%s\nlacks %s", got[i], part)
				}
			}
		}
		all += log.String()
		log.Reset()
	}
	for now := range 3 * time.Second / time.Second {
		i := p.Begin(encrypted)
		i.Password(s, now*time.Second, "ann", "xyz")
		i = p.Begin(encrypted)
		if failure := i.Password(s, now*time.Second, "ann", "xyzzy"); failure != nil {
			t.Fatal(failure)
		}
		i.TellRefusal(now*time.Second, i.Require(s, catalog.OperationRead, catalog.ResourceTopic, "orders").(*Denied))
	}
	lines(`"msg":"login failed" & "client":"10.1.2.3","times":1 & "as":"ann"`, `"msg":"login succeeded" & "user":"ann" & "mechanism":"PLAIN"`,
		`"msg":"authorization denied" & "audit":{"user":"ann" & "operation":"read","resource":"topic","name":"orders"`)
	p.Begin(encrypted).Password(s, 2*time.Minute, "ann", "xyzzy3")
	lines(`"login failed" & "times":3`)
	i := p.Begin(encrypted)
	i.TellChange("a topic was created", "topic", "orders")
	lines(`"msg":"a topic was created","audit":{"user":"","client":"10.1.2.3","topic":"orders"}`)
	if strings.Contains(all, "xyz") {
		t.Error("a password is told")
	}
}
