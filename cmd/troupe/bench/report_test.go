package bench

import (
	"strings"
	"testing"
)

// TestReportTellsOfStolenTime checks that the report warns of CPU steal only if it affected the
// results.
func TestReportTellsOfStolenTime(t *testing.T) {
	for stolen, ok := range map[float64]string{0: "", 0.01: "", 0.084: "CPU steal was 8 %"} {
		r := Report{Results: []*Result{{Kind: produce, Machine: &Machine{}}, {Kind: produce, Machine: &Machine{Stolen: stolen}}, {Kind: consume}}}
		var out strings.Builder
		if err := r.WriteResults(&out); err != nil {
			t.Fatal(err)
		}
		if has := strings.Contains(out.String(), "steal"); has != (ok != "") || !strings.Contains(out.String(), ok) {
			t.Errorf("%v stolen, told:\n%s", stolen, out.String())
		}
	}
}
