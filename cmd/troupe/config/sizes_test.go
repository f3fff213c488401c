package config

import (
	"testing"

	"troupe/partitions/sizing"
)

var largeMachine = sizing.Machine{Cores: 16, MemoryBytes: 64 << 30, Files: 1 << 20}

func TestExplicitSettingsOverrideSizes(t *testing.T) {
	derived := map[string]string{
		"gateway.connections": "131072", "gateway.parked_fetches_in_all": "524288", "gateway.decompressions": "16",
		"gateway.inflight_bytes_in_all": "2GiB", "data.compactions": "8", "tiering.uploads": "16", "data.syncs": "8",
	}
	e := load(t, Sources{})
	if got := e.SizeFor(largeMachine); got != sizing.For(largeMachine) {
		t.Errorf("without settings: %+v", got)
	}
	var explicit Sources
	for _, v := range e.Values {
		want, isSized := derived[v.Name]
		if isSized {
			explicit.Flags = append(explicit.Flags, Assignment{v.Name, v.Default(), "flag --set"})
		} else {
			want = v.Default()
		}
		if v.Text != want {
			t.Errorf("%s is %s, want %s", v.Name, v.Text, want)
		}
	}
	e = load(t, explicit)
	before := e.Config
	if s := e.SizeFor(largeMachine); e.Config != before || s.Reads != 8 || s.Compactions != 1 || s.Uploads != 2 {
		t.Errorf("explicit settings have changed: %+v, %+v", s, e.Config)
	}
}

func TestSmallSizingMemoryKeepsTheDocumentedDefaults(t *testing.T) {
	e := load(t, Sources{Flags: []Assignment{{"serve.sizing_memory", SmallSizingMemory, "flag --set"}}})
	before := e.Config
	if s := e.SizeFor(largeMachine); e.Config != before || s != sizing.For(sizing.Machine{}) {
		t.Errorf("%+v, %+v", s, e.Config)
	}
	if s := e.SizeFor(sizing.Machine{MemoryBytes: 400 << 20}); s.ClientBytes != 100<<20 {
		t.Errorf("%d bytes for clients on a machine with less memory than the setting", s.ClientBytes)
	}
}
