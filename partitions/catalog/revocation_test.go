package catalog

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func revoke(all ...Revocation) Command   { return RevokeCertificates{Revocations: all} }
func unrevoke(all ...Revocation) Command { return UnrevokeCertificates{Revocations: all} }

// restoredSecurity returns the security state after a round trip through a snapshot.
func restoredSecurity(s *story) *Security {
	s.t.Helper()
	machine := NewStateMachine()
	if err := machine.Restore(s.machine.Snapshot()); err != nil {
		s.t.Fatal(err)
	}
	return machine.State().Security
}

func TestRevocations(t *testing.T) {
	s := secured(t)
	check := func(want ...Revocation) {
		t.Helper()
		if diff := cmp.Diff(want, restoredSecurity(s).Revocations); diff != "" {
			t.Fatalf("revocations (-want +got):\n%s", diff)
		}
	}
	anyCA := Revocation{Serial: "0A", At: 1}
	oneCA := Revocation{Serial: "0A", Issuer: "CN=ca", Subject: "CN=ann", Expires: 9, At: 1}
	early, late := Revocation{User: "ann", IssuedBefore: 5, At: 4}, Revocation{User: "ann", IssuedBefore: 8, At: 7}
	s.want(revoke(anyCA), ErrLevel)
	s.want(Raise{Level: Operations}, nil)

	s.want(revoke(early, oneCA, anyCA), nil)
	check(anyCA, oneCA, early)
	before := s.machine.State().Security
	s.want(revoke(late), nil)
	check(anyCA, oneCA, late)
	if !slices.Equal(before.Revocations, []Revocation{anyCA, oneCA, early}) {
		t.Errorf("an earlier state changed: %v", before.Revocations)
	}

	before = s.machine.State().Security
	s.want(revoke(early, Revocation{Serial: "0A", At: 2}), nil)
	s.want(unrevoke(Revocation{User: "ben"}), nil)
	if s.machine.State().Security != before {
		t.Error("commands without an effect replaced the state")
	}
	s.want(unrevoke(Revocation{User: "ann"}, Revocation{Serial: "0A"}), nil)
	check(oneCA)
}

func TestInvalidRevocations(t *testing.T) {
	s := booted(t)
	s.want(Raise{Level: Operations}, nil)
	long := strings.Repeat("A", MaxNameBytes+1)
	for _, r := range []Revocation{
		{}, {Serial: "0A", User: "ann", IssuedBefore: 1}, {Serial: "A"}, {Serial: "0a"}, {Serial: "0A:B"},
		{Serial: "000A"}, {Serial: long}, {Serial: "0A", Issuer: long}, {Serial: "0A", Subject: "\xff"},
		{Serial: "0A", IssuedBefore: 1}, {Serial: "0A", At: -1},
		{User: "ann"}, {User: "ann", IssuedBefore: 1, Issuer: "CN=ca"}, {User: "ann", IssuedBefore: 1, Expires: 1},
	} {
		s.want(revoke(Revocation{Serial: "01"}, r), ErrInvalidRevocation)
	}
	s.want(revoke(), ErrInvalidRevocation)
	s.want(revoke(Revocation{User: "*", IssuedBefore: 1}), ErrInvalidUser)
	s.want(unrevoke(Revocation{}), ErrInvalidRevocation)
	if left := s.machine.State().Security.Revocations; len(left) > 0 {
		t.Errorf("rejected commands added %v", left)
	}
}

func TestRevocationLimit(t *testing.T) {
	all := make([]Revocation, MaxRevocations)
	for i := range all {
		all[i].Serial = fmt.Sprintf("01%04X", i)
	}
	full := &Security{Revocations: all}
	if _, err := (RevokeCertificates{Revocations: all[:1]}).change(full, 0); err != nil {
		t.Errorf("repeating a revocation at the limit: %v", err)
	}
	_, err := RevokeCertificates{Revocations: []Revocation{{Serial: "FF"}}}.change(full, 0)
	if !errors.Is(err, ErrTooManyRevocations) {
		t.Errorf("one more than the limit: %v", err)
	}
}

func TestRevocationsInSnapshots(t *testing.T) {
	s := booted(t)
	s.want(Raise{Level: Operations}, nil)
	s.want(revoke(Revocation{Serial: "0B"}, Revocation{Serial: "0A"}), nil)
	const tail = "\x00\x02" + "\x020A\x00\x00\x00\x00\x00\x00" + "\x020B\x00\x00\x00\x00\x00\x00"
	snapshot := s.machine.Snapshot()
	if !bytes.Contains(snapshot, []byte(tail)) {
		t.Fatalf("the snapshot %x lacks %x", snapshot, tail)
	}
	for _, wrong := range []string{"0B", "0C", "0a"} { // repeated, out of order, invalid
		if err := NewStateMachine().Restore(bytes.Replace(snapshot, []byte("0A"), []byte(wrong), 1)); !errors.Is(err, ErrInvalidSnapshot) {
			t.Errorf("first serial %s: %v", wrong, err)
		}
	}
}

func TestDeletingTheLastUserKeepsLoginsOn(t *testing.T) {
	s := secured(t)
	create := PutCredentials{User: "ann", Credentials: []Credential{credential(ScramSHA256, "a")}}
	// Kafka's AlterUserScramCredentials deletes a user in this way.
	remove := DeleteCredentials{User: "ann", Mechanisms: []Mechanism{ScramSHA256}}
	s.want(create, nil)
	s.want(remove, nil)
	s.want(Raise{Level: Operations}, nil)
	if restoredSecurity(s).RequiresLogin() {
		t.Error("a deletion below the feature level was applied differently than older brokers apply it")
	}
	s.want(create, nil)
	before := s.machine.State().Security
	s.want(remove, nil)
	if !restoredSecurity(s).RequiresLogin() || before.LastUserDeleted {
		t.Error("deleting the last user turned logins off, or changed an earlier state")
	}
}
