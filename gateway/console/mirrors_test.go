package console

import (
	"strings"
	"testing"

	"troupe/gateway/client"
	"troupe/gateway/tools/mirror"
	"troupe/gateway/troupetest"
	"troupe/simulation/testenv"
)

func TestPagesShowMirrors(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	b := troupetest.Start(t)
	c, s := b.Client(t), serveConsole(t, b)
	created, err := c.RestoreTopic(t.Context(), client.ExportedTopic{Topic: "orders", Partitions: 1, Backup: 7, Mirror: true})
	must(t, err)
	commit := mirror.Progress{SourceEnd: 1200, Error: "<script>", Source: "kafka-1:9092"}.Commit("orders", created.TopicID, 0)
	_, err = c.CommitGroupOffsets(t.Context(), mirror.ProgressGroup, []client.OffsetCommit{commit})
	must(t, err)
	expectPage(t, s.URL+"/topics", nil, 200, ">not copying<", "!>healthy</span></td>")
	expectPage(t, s.URL+"/topics/orders", nil, 200, "<code>kafka-1:9092</code>")
	for path, want := range map[string]string{
		"/":              "1 topic (orders) with a total lag of at least 1,200",
		"/topics":        "mirror: lag 1,200 (stopped)",
		"/topics/orders": "partition 0: &lt;script&gt;",
	} {
		if _, body, _ := get(t, s.URL+path); !strings.Contains(body, want) || strings.Contains(body, "Produce record") {
			t.Errorf("%s lacks %q, or offers to produce:\n%s", path, want, body)
		} else if !strings.Contains(body, `class="sign warn"`) {
			t.Errorf("%s does not show the stopped copy as a warning", path)
		}
	}
}
