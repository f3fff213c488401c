package console

import (
	"strings"
	"testing"

	"troupe/gateway/protocol"
)

func TestClusterPageShowsNotices(t *testing.T) {
	view := &protocol.DescribeClusterResponse{Notices: []string{"restart <b> with `--flag`"}}
	var page strings.Builder
	must(t, templates.ExecuteTemplate(&page, "cluster", &pageData{Data: &clusterPage{DescribeClusterResponse: view}}))
	if text := page.String(); !strings.Contains(text, "estart &lt;b&gt; with <code>--flag</code>") || strings.Contains(text, `class="wrong"`) {
		t.Error(text)
	}
}
