package catalog

import (
	"encoding/hex"
	"errors"
	"strings"
	"testing"

	"troupe/partitions"
	"troupe/partitions/tier"
)

func TestClaimBucket(t *testing.T) {
	s := withBucket(t)
	s.want(tieredTopic("a", ""), nil)
	first := ClaimBucket{Ownership: tier.Ownership{Claims: []tier.Claim{{Generation: 3, Owner: 1, Token: 7}}, Frozen: 9}}
	s.want(first, ErrLevel)
	s.want(Raise{Level: Safeguards}, nil)
	s.want(first, nil)
	s.want(first, ErrAssignmentChanged)

	current := s.machine.State().Ownership
	s.want(setCluster("remote.storage.url=s3://other"), ErrInvalidSetting) // nothing has checked it
	s.want(ClaimBucket{Ownership: current, URL: "other"}, ErrInvalidSetting)
	s.want(ClaimBucket{Ownership: current, URL: "s3://other"}, nil)

	snapshot, restored := s.machine.Snapshot(), NewStateMachine()
	const want = "02" + "01" + "03010700000000000000" + "0000" + "09"
	if got := hex.EncodeToString(snapshot); !strings.HasPrefix(got, "0f") || !strings.HasSuffix(got, want) {
		t.Errorf("got the snapshot %s, want format 15 and the suffix %s", got, want)
	}
	if err := restored.Restore(snapshot); err != nil || restored.State().TierBucket() != "s3://other" ||
		restored.State().Ownership.Last() != current.Last() {
		t.Errorf("restored %+v: %v", restored.State().Ownership, err)
	}
	if err := NewStateMachineAtLevel(Tiering).Restore(snapshot); !errors.Is(err, partitions.ErrNewer) {
		t.Errorf("the previous release: %v", err)
	}
}
