package simulation

import (
	"strings"
	"testing"
)

func TestStepsHaveABound(t *testing.T) {
	w := newWorld(Config{Seed: 1, Compaction: CompactionNever})
	defer w.cluster.close()
	if w.broken != nil {
		t.Fatal(w.broken)
	}
	w.boundSteps(initialSteps)
	if w.broken != nil {
		t.Errorf("at the bound: %v", w.broken)
	}
	w.boundSteps(initialSteps + 1)
	if w.broken == nil || !strings.HasPrefix(w.broken.Error(), invariantSteps) {
		t.Errorf("above the bound: %v", w.broken)
	}
}
