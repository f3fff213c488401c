package main

import (
	"strings"
	"testing"

	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/troupetest"
)

func TestProduceRefusesWhatItWouldMisread(t *testing.T) {
	at := "--broker=" + troupetest.Start(t, troupetest.WithTopic("t", 1)).Addr()
	const indented = "\ufeff{\r\n  \"a\": 1\r\n}\r\n"
	for _, c := range []struct{ input, flags, want string }{
		{indented, "", "jq -c ."},
		{"[\n  1\n]\n", "", "--format lines"},
		{"a\n", "--partition 0 --expect-end -1", "must be 0 or more"},
	} {
		got := troupe(t, c.input, strings.Fields("produce t "+c.flags+" "+at)...)
		if got.code == cli.ExitOK || !strings.Contains(got.problems, c.want) {
			t.Errorf("%q %s: %+v", c.input, c.flags, got)
		}
	}
	must(t, indented, "produce", "t", "--format=lines", "--partition=0", "--expect-end=0", at)
}
