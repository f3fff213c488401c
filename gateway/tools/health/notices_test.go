package health

import (
	"bytes"
	"strings"
	"testing"

	"troupe/gateway/protocol"
	"troupe/gateway/tools/display"
)

func TestNoticesAreShownAndAreNotProblems(t *testing.T) {
	h := Assess(&protocol.DescribeClusterResponse{
		Self: 1, CatalogLeader: 1, Nodes: []protocol.ClusterNode{{Node: 1, Alive: true}}, Notices: []string{"one", "two"},
	})
	if !h.Healthy || len(h.Problems) != 0 {
		t.Errorf("healthy = %v, problems = %q", h.Healthy, h.Problems)
	}
	var text, json bytes.Buffer
	if err := h.Print(&text, 1); err != nil || !strings.HasSuffix(text.String(), "\n\nnotice: one\nnotice: two\n") {
		t.Errorf("Print: %v\n%s", err, &text)
	}
	err := display.WriteJSON(&json, h)
	if compact := strings.Join(strings.Fields(json.String()), ""); err != nil || !strings.Contains(compact, `"notices":["one","two"]`) {
		t.Errorf("WriteJSON: %v\n%s", err, &json)
	}
}
