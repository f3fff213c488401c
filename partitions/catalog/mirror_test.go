package catalog

import (
	"bytes"
	"testing"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/queues"
)

func mirrorOf(name id.Topic) CreateTopic {
	create := topic(name, 1)
	create.Settings = settings{RetentionMillis: "1", CleanupPolicy: "compact,delete"}
	create.Origin = &Origin{Backup: 7, Mirror: true}
	return create
}

func TestMirrorPhases(t *testing.T) {
	s := booted(t)
	s.want(Raise{Level: Mirrors - 1}, nil)
	s.want(mirrorOf("a"), ErrLevel)
	s.want(Raise{Level: Mirrors}, nil)
	a := s.want(mirrorOf("a"), nil).Topic.ID
	s.want(AdvanceRestore{Topic: a, To: RestoreConfirmed}, ErrInvalidSetting)
	for _, step := range []struct {
		phase   RestorePhase
		writers partitions.Writers
		queue   error
	}{
		{RestoreLoading, partitions.MirrorOnly, queues.ErrInvalid},
		{RestoreLoaded, partitions.ClientsOnly, nil},
		{RestoreConfirmed, partitions.ClientsOnly, nil},
	} {
		s.want(AdvanceRestore{Topic: a, To: step.phase}, nil)
		s.want(OpenQueue{Name: "q", Topics: []id.TopicID{a}}, step.queue)
		got := restored(t, s.machine).Topic("a")
		if e := got.Effective(); got.Restore != (RestoreState{Backup: 7, Phase: step.phase, Mirror: true}) ||
			e.Writers != step.writers || !e.Compaction.Enabled || e.Retention.ByAge != (step.phase == RestoreConfirmed) {
			t.Errorf("phase %d: %+v with %+v", step.phase, got.Restore, e)
		}
	}
}

// goldenSnapshotMirror is a catalog at feature level 11 with one mirror.
const goldenSnapshotMirror = "0c06c10000000000000000000000000000000b1103020201095f5f636174616c6f67ce0f00000000" +
	"0001010107000000000000000101070000000000000000000000000000100161a4130000000107000000000000000100010102070000" +
	"000000000001020700000000000000000004040000000001070000000000000001000b0000000001000000000001000000000000"

func TestMirrorSnapshotBytes(t *testing.T) {
	s := booted(t)
	s.want(Raise{Level: Mirrors}, nil)
	create := mirrorOf("a")
	create.Settings = nil
	s.want(create, nil)
	s.golden(goldenSnapshotMirror)
}

func TestMirrorThatIsDeletedAfterItsCutoverIsRemembered(t *testing.T) {
	s := booted(t)
	remembered := func(phase RestorePhase) bool {
		a := s.want(mirrorOf("a"), nil).Topic.ID
		s.want(AdvanceRestore{Topic: a, To: phase}, nil)
		s.want(DeleteTopic{Topic: a}, nil)
		b := restored(t, s.machine).Snapshot()
		return b[0] == 16 && bytes.HasSuffix(b, []byte{1, 1, 'a', 7, 0, 0, 0, 0, 0, 0, 0})
	}
	s.want(Raise{Level: Interoperability - 1}, nil)
	s.want(OpenQueue{Name: "q", Mirrors: true}, ErrLevel)
	if remembered(RestoreLoaded) {
		t.Error("the snapshot has changed below the feature level")
	}
	s.want(Raise{Level: Interoperability}, nil)
	if !remembered(RestoreLoaded) || remembered(RestoreLoading) {
		t.Error("want a record only of a mirror that was cut over, until the topic is mirrored again")
	}
}
