package volume

import (
	"strings"
	"testing"

	"troupe/cmd/dev/peers/workload"
)

func TestVolumeFlags(t *testing.T) {
	for _, flags := range []string{"-rounds 0", "-duration 0s", "-duration 40s", "-warm-up -1s", "-profile 1500ms",
		"-systems other", "-systems a=x,a=y", "-systems kafka=x", "-systems a=", "-rows max-6,", "-fs zfs", "-backlog 1",
		"-fs local -rows trim", "-fs local -systems unlimited", "-systems kafka -rows cold-start", "extra",
		"-cuts 0", "-settle -1s", "-systems kafka -rows retention-cuts", "-fs local -rows restart"} {
		if _, err := parseVolume(strings.Fields(flags)); err == nil {
			t.Errorf("parseVolume accepted %q", flags)
		}
	}
	p, err := parseVolume(strings.Fields("-rows background,max-6,trim -systems a=x,release,kafka"))
	if err != nil || len(p.rows) != 7 || len(p.entrants(p.rows[0])) != 3 || len(p.entrants(p.rows[1])) != 2 {
		t.Errorf("parseVolume() = %+v, %v", p, err)
	}
}

func TestVolumeTable(t *testing.T) {
	report := volumeReport{FileSystem: "xfs"}
	add := func(row, system string, values ...float64) {
		for _, v := range values {
			report.Runs = append(report.Runs, volumeResult{Row: row, System: system, Figures: runFigures{{"MB/s", v}}})
		}
	}
	add("max-6", "new", 120, 10, 90)
	add("max-6", "old", 40, 80)
	add("max-48", "old", 5) // the other system failed
	var out strings.Builder
	err := report.write(&out, []volumeSystem{{name: "new"}, {name: "old"}})
	want := "xfs system runs MB/s max-6 new 3 90.0 max-6 old 2 60.0 new/old 1.50 max-48 old 1 5.00"
	if got := strings.Join(strings.Fields(out.String()), " "); got != want || err != nil {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}

func TestThroughputCountsOnlyWithDeletion(t *testing.T) {
	for deleted, want := range map[int64]float64{0: 0, 300e6: 30, 900e6: 100, 1200e6: 100} {
		p := phase{Result: workload.Result{Records: 1e6}, runCost: runCost{seconds: 10}, deleted: deleted}
		if got := p.sustainedMBps(); got != want {
			t.Errorf("with %d bytes deleted: %v MB/s, want %v", deleted, got, want)
		}
	}
}
