package groups

import (
	"testing"
	"time"

	"troupe/partitions/catalog"
)

func TestMigrationProgressExpiresOnlyAfterConfirmation(t *testing.T) {
	h := newHost(t, Limits{Kept: time.Minute, IdleGroups: 1})
	h.logStart = 9
	advance := func(phase catalog.RestorePhase) {
		state := atNewestLevel("t:2")
		mirror := *state.Topic("t")
		mirror.Restore = catalog.RestoreState{Backup: 1, Phase: phase, Mirror: true}
		state.Topics = state.Topics.With(mirror.ID, &mirror)
		h.c.Know(state)
	}
	advance(catalog.RestoreLoading)
	for _, group := range []string{"troupe-migrate", "troupe-migrate-cutover", "troupe-migrated"} {
		ask[*Committed](h, committing(group, Commit{Partition: first, Offset: 5}))
	}
	advance(catalog.RestoreLoaded)
	h.pass(4 * time.Minute)
	h.expectGroups("troupe-migrate", "troupe-migrate-cutover")
	advance(catalog.RestoreConfirmed)
	h.pass(2 * time.Minute)
	h.expectGroups()
}
