package catalog

import (
	"fmt"
	"strings"
	"testing"

	"troupe/partitions/id"
)

// levelOfDefault returns the level of a cluster setting, given that of its counterpart for consumers.
func levelOfDefault(name string, forConsumers id.Level) id.Level {
	if strings.HasPrefix(name, "group.streams.") {
		return StreamsGroups
	}
	return forConsumers
}

func TestCoordinatorSettingsNeedTheirLevel(t *testing.T) {
	for _, setting := range CoordinatorTable() {
		s, change := booted(t), AlterSettings{Scope: ScopeCluster, Set: settings{setting.Name: setting.Default}}
		s.want(Raise{Level: levelOfDefault(setting.Name, CoordinatorSettings) - 1}, nil)
		s.want(change, ErrInvalidSetting)
		s.want(Raise{Level: levelOfDefault(setting.Name, CoordinatorSettings)}, nil)
		s.want(change, nil)
	}
}

func TestGroupDefaultsKeepHeartbeatsBelowTimeouts(t *testing.T) {
	cluster := func(name, value string) Command {
		return AlterSettings{Scope: ScopeCluster, Set: settings{name: value}}
	}
	for _, b := range sessionBounds[1:] {
		s, timeout, heartbeat := booted(t), GroupDefaultPrefix+b.timeout, GroupDefaultPrefix+b.heartbeat
		slow := AlterSettings{Scope: ScopeGroup, Name: "g", Set: settings{b.heartbeat: "50s"}}
		s.want(Raise{Level: levelOfDefault(timeout, CoordinatorSettings)}, nil)
		s.want(slow, ErrInvalidSetting)
		s.want(cluster(heartbeat, "45s"), ErrInvalidSetting)
		s.want(cluster(timeout, "31m"), ErrInvalidSetting)
		s.want(cluster(timeout, "60s"), nil)
		s.want(cluster(b.max, "59s"), ErrInvalidSetting)
		s.want(slow, nil)
		s.want(AlterSettings{Scope: ScopeCluster, Unset: []string{timeout}}, ErrInvalidSetting)
		s.want(cluster(heartbeat, "10s"), nil)
		s.want(AlterSettings{Scope: ScopeGroup, Name: "h", Set: settings{b.timeout: "9s"}}, ErrInvalidSetting)

		for want, backup := range map[string]settings{
			"50000": {b.heartbeat: "50000"}, "20000": {b.heartbeat: "70000"}, "3000": {b.timeout: "9000"},
		} {
			own := UpgradeGroupSettings(backup)
			if s.machine.State().ClampSessionTimeouts(own); own[b.heartbeat] != want {
				t.Errorf("%v is restored as %v, want a heartbeat interval of %s", backup, own, want)
			}
			s.want(AlterSettings{Scope: ScopeGroup, Name: want, Set: own}, nil)
		}
	}
}

func TestQueuesFollowClusterDefaults(t *testing.T) {
	s := withTopics(t, CoordinatorSettings)
	expect := func(name, want string) {
		t.Helper()
		for _, state := range []*State{s.machine.State(), restored(t, s.machine)} {
			c, _ := state.QueueConfig(state.QueueID(name, 16))
			if got := fmt.Sprint(c.DeliveryLimit, c.LockDuration, c.MaxLocks); got != want {
				t.Errorf("queue %s has %s, want %s", name, got, want)
			}
		}
	}
	s.want(open("q", 16), nil)
	s.want(setQueue(QueueDeliveryLimit, "2"), nil)
	s.want(AlterSettings{Scope: ScopeCluster, Set: settings{
		"group.share.delivery.count.limit": "9", "group.share.record.lock.duration.ms": "50s",
		"group.share.partition.max.record.locks": "10",
	}}, nil)
	s.want(open("new", 16), nil)
	s.want(open(RedrivePrefix+"q", 16), nil)
	expect("q", "2 50s 10")
	expect("new", "9 50s 10")
	expect(RedrivePrefix+"q", "5 30s 2000")
	s.want(AlterSettings{Scope: ScopeCluster, Unset: []string{"group.share.delivery.count.limit"}}, nil)
	expect("new", "5 50s 10")
}
