package journal

import (
	"testing"
	"time"

	"troupe/wal/internal/device"
)

func TestSaturation(t *testing.T) {
	type second struct{ groups, pauses, journaledMB, bypassedMB int64 }
	slow, relieved, light := second{20, 0, 50, 0}, second{200, 0, 40, 35}, second{300, 200, 15, 5}
	for _, c := range []struct {
		name        string
		first, then second
		seconds     int
		want        bool
	}{
		{"idle", second{}, second{}, 1, false},
		{"fast disk", light, second{500, 0, 400, 0}, 1, false},
		{"high latency", light, second{20, 0, 1, 0}, 1, false},
		{"bursts", light, second{20, 10, 50, 0}, 1, false},
		{"saturated", light, slow, 1, true},
		{"relieved under the same load", slow, relieved, 60, true},
		{"capacity has expired", slow, relieved, 610, false},
		{"brief lull", slow, light, 1, true},
		{"load has dropped", slow, light, 2, false},
	} {
		var s saturation
		for i, load := 0, c.first; i <= c.seconds; i, load = i+1, c.then {
			s.groups, s.pauses, s.bytes = load.groups, load.pauses, load.journaledMB*1e6
			s.bypassed.Store(load.bypassedMB * 1e6)
			s.tick(time.Duration(i+1)*time.Second, device.Load{}, defaultJournalRecordBytes)
		}
		if got := s.on.Load(); got != c.want {
			t.Errorf("%s: saturated is %v", c.name, got)
		}
	}
}

func TestSlowGroupsNeedACongestedDevice(t *testing.T) {
	for load, want := range map[device.Load]bool{
		{Known: true, Utilization: 0.98, WriteLatency: 8 * time.Millisecond}: true,
		{Known: true, Utilization: 0.98, WriteLatency: time.Millisecond}:     false,
		{Known: true, Utilization: 0.6, WriteLatency: 8 * time.Millisecond}:  false,
	} {
		s := saturation{groups: 20, bytes: 50e6}
		if s.tick(time.Second, load, defaultJournalRecordBytes); s.on.Load() != want || (s.congestedUntil > 0) != want {
			t.Errorf("%+v: saturated is %v, and congested until %v", load, s.on.Load(), s.congestedUntil)
		}
	}
}
