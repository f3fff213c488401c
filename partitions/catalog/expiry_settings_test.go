package catalog

import (
	"errors"
	"maps"
	"testing"
	"time"
)

func TestExpirySettings(t *testing.T) {
	s := booted(t)
	s.want(Raise{Level: Queues}, nil)
	change := AlterSettings{Scope: ScopeCluster, Set: settings{OffsetsRetention: "30d", ProducerIDExpiration: "1h"}}
	s.want(change, ErrInvalidSetting)
	if err := change.CheckValues(); err != nil {
		t.Errorf("CheckValues: %v", err)
	}
	s.want(Raise{Level: Expiry}, nil)
	s.want(change, nil)
	state := restored(t, s.machine)
	for _, c := range []struct {
		name string
		want time.Duration
		set  bool
	}{
		{OffsetsRetention, 30 * 24 * time.Hour, true},
		{ProducerIDExpiration, time.Hour, true},
		{TransactionalIDExpiration, 7 * 24 * time.Hour, false},
		{GroupMinSessionTimeout, 6 * time.Second, false},
	} {
		if got, set := state.ClusterDuration(c.name); got != c.want || set != c.set {
			t.Errorf("%s = %v, %t; want %v, %t", c.name, got, set, c.want, c.set)
		}
	}

	s.want(AlterSettings{Scope: ScopeCluster, Set: settings{OffsetsRetention: "2147483647"}}, nil)
	if got, _ := s.machine.State().ClusterDuration(OffsetsRetention); got < 200*365*24*time.Hour {
		t.Errorf("the longest retention overflows to %v", got)
	}
	for _, value := range []string{"0", "-1", "90s", "2147483648"} {
		change := AlterSettings{Scope: ScopeCluster, Set: settings{OffsetsRetention: value}}
		s.want(change, ErrInvalidSetting)
		if err := change.CheckValues(); !errors.Is(err, ErrInvalidSetting) {
			t.Errorf("CheckValues of %q: %v", value, err)
		}
	}
}

func TestSessionTimeoutBounds(t *testing.T) {
	for _, b := range sessionBounds[1:] {
		s := booted(t)
		s.want(Raise{Level: Queues}, nil)
		short := AlterSettings{Scope: ScopeGroup, Name: "g", Set: settings{b.timeout: "3000", b.heartbeat: "500"}}
		s.want(short, ErrInvalidSetting)
		s.want(Raise{Level: levelOfDefault(b.min, Expiry)}, nil)
		s.want(short, ErrInvalidSetting)
		s.want(AlterSettings{Scope: ScopeCluster, Set: settings{b.max: "4s"}}, ErrInvalidSetting)
		s.want(AlterSettings{Scope: ScopeCluster, Set: settings{b.min: "1s"}}, nil)
		s.want(AlterSettings{Scope: ScopeCluster, Set: settings{b.max: "4s"}}, nil)
		s.want(short, nil)

		backup := settings{b.timeout: "60000"}
		s.want(AlterSettings{Scope: ScopeGroup, Name: "restored", Set: maps.Clone(backup)}, ErrInvalidSetting)
		s.machine.State().ClampSessionTimeouts(backup)
		s.want(AlterSettings{Scope: ScopeGroup, Name: "restored", Set: backup}, nil)

		// A stored timeout outside new bounds does not block other changes.
		s.want(AlterSettings{Scope: ScopeCluster, Unset: []string{b.min, b.max}}, nil)
		s.want(AlterSettings{Scope: ScopeGroup, Name: "g", Set: settings{b.heartbeat: "600"}}, nil)
	}
}
