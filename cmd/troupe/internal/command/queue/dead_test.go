package queue

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/gateway/client"
)

func TestHeaderEnvironment(t *testing.T) {
	header := func(key, value string) client.Header { return client.Header{Key: key, Value: []byte(value)} }
	got := headerEnvironment([]client.Header{
		header("trace-id", "old"), header("Trace.ID", "$(new)"), header("a=b", ""), header("bin", "\x00\xff"), {Key: "null"},
	})
	want := []string{
		"TROUPE_RECORD_HEADER_COUNT=5",
		`TROUPE_RECORD_HEADERS=[{"key":"trace-id","value":"old"},{"key":"Trace.ID","value":"$(new)"},{"key":"a=b","value":""},` +
			`{"key":"bin","value":null,"value_base64":"AP8="},{"key":"null","value":null}]`,
		"TROUPE_RECORD_H_A_B=", "TROUPE_RECORD_H_TRACE_ID=$(new)",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	got = headerEnvironment([]client.Header{header("small", "1"), header("large", strings.Repeat("x", maxHeaderVariables))})
	if want := []string{"TROUPE_RECORD_HEADER_COUNT=2", "TROUPE_RECORD_H_SMALL=1"}; !slices.Equal(got, want) {
		t.Errorf("got %.100q", got)
	}
}
