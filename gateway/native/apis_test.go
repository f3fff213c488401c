package native

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
)

// TestOrderingIsPinned compares each API's ordering, and whether it is served before a login, with
// testdata/apis.txt. A new API needs no line there.
func TestOrderingIsPinned(t *testing.T) {
	var got []string
	describe := func(name string, request protocol.Message) {
		row := apis[request.API()]
		if row.beforeLogin {
			got = append(got, name+" before-login")
			return
		}
		known, unknown := row.orderingOf(request, true), row.orderingOf(request, false)
		if known.After == 0 {
			t.Errorf("%s states no ordering", name)
		}
		got = append(got, fmt.Sprintf("%s is=%s after=%s after-if-unknown=%s", name, effectNames(known.Is),
			effectNames(known.After), effectNames(unknown.After)))
	}
	for _, v := range protocol.Versions() {
		describe(v.Name, v.API.NewRequest())
	}
	describe("Metadata/named", &protocol.MetadataRequest{Topics: []string{"a"}})
	pinned, err := os.ReadFile("testdata/apis.txt")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(pinned)) {
		line = strings.TrimSpace(line)
		if !slices.Contains(got, line) {
			t.Errorf("no longer true: %s", line)
		}
	}
	t.Log("the table now says:\n" + strings.Join(got, "\n"))
}

func effectNames(set exchange.Effects) string {
	var names []string
	for i, name := range []string{"appends", "commits", "reads", "creates", "changes"} {
		if set&(1<<i) != 0 {
			names = append(names, name)
		}
	}
	return strings.Join(names, ",")
}
