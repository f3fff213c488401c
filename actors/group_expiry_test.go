package actors

import (
	"log/slog"
	"strings"
	"testing"

	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
)

func TestExpiringOffsetsAreAudited(t *testing.T) {
	var state catalog.State
	state.Topics = state.Topics.With(17, &catalog.Topic{ID: 17, Name: "orders"})
	g := &groups.Group{Name: "nightly", Commits: []groups.Commit{{Partition: id.Partition{Topic: 16}}}} // purged
	for n := range int32(offsetsPerEvent + 2) {
		g.Commits = append(g.Commits, groups.Commit{Partition: id.Partition{Topic: 17, Number: n}, Offset: 42})
	}
	var out strings.Builder
	auditExpiry(slog.New(slog.NewTextHandler(&out, nil)), &state, g)
	const last = `audit.group=nightly audit.before="orders@t17:256=42,257=42"`
	if got := out.String(); strings.Count(got, "\n") != 2 || !strings.Contains(got, last) {
		t.Errorf("logged:\n%s", got)
	}
}
