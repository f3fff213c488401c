package console

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
)

func TestNoHeaderIsHidden(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("pets", 1))
	r := &client.Record{Topic: "pets", Headers: []client.Header{{Key: "a"}, {Key: "b", Value: []byte{}}}}
	for i := range 23 {
		r.Headers = append(r.Headers, client.Header{Key: "n", Value: fmt.Append(nil, "value-", i)})
	}
	must(t, b.Client(t).ProduceSync(t.Context(), r))
	s := serveConsole(t, b)
	for _, c := range [][2]string{
		{"/0-0", "value-22"},
		{"/0-0", `a</th><td><small class="kind">null`},
		{"/0-0", `b</th><td><small class="kind">empty`},
		{"", "5 more headers"},
		{"?filter=header.n%3Dvalue-1", "headers.n compares them all"},
	} {
		if _, body, _ := request(t, http.MethodGet, s.URL+"/topics/pets/records"+c[0], ""); !strings.Contains(body, c[1]) {
			t.Errorf("%q lacks %s", c[0], c[1])
		}
	}
}
