package console

import (
	"net/http"
	"strings"
	"testing"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
)

func TestResetRefusesUnixTimes(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("pets", 1))
	c, s := b.Client(t), serveConsole(t, b)
	_, err := c.SetGroupOffsets(t.Context(), "g", map[string]map[int32]client.Offset{"pets": {0: 0}})
	must(t, err)
	_, err = c.CreateQueue(t.Context(), "q", []string{"pets"}, nil)
	must(t, err)
	for name, path := range map[string]string{"g": groupPath("g"), "q": queuePath("q")} {
		path = strings.Replace(path, "?", "/reset?", 1)
		for to, want := range map[string]string{"1431857103000": "looks like a Unix time", "20270104": "beyond the end of every partition"} {
			status, body, _ := request(t, http.MethodPost, s.URL+path, "to="+to+"&typed="+name)
			if status != http.StatusBadRequest || !strings.Contains(body, want) {
				t.Errorf("%s to %s: %d\n%s", path, to, status, body)
			}
		}
	}
}
