package simulation

import (
	"strings"
	"testing"
)

func TestStepsHaveABound(t *testing.T) {
	w := newWorld(Config{Seed: 1, Compaction: CompactionNever})
	defer w.cluster.close()
	w.trace.steps = initialSteps
	if w.broken != nil {
		t.Fatal(w.broken)
	}
	w.boundSteps()
	if w.broken != nil {
		t.Errorf("at the bound: %v", w.broken)
	}
	w.trace.steps++
	w.boundSteps()
	if w.broken == nil || !strings.HasPrefix(w.broken.Error(), invariantSteps) {
		t.Errorf("above the bound: %v", w.broken)
	}
}
