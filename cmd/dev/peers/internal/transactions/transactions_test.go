package transactions

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// The ratio is the median of the rounds' ratios, not the ratio of the medians, which is 2 here.
func TestTransactionRatioIsPerRound(t *testing.T) {
	var out strings.Builder
	err := writeTxnComparisons(&out, []txnComparison{{
		Producers: 64,
		Troupe:    []txnRound{{PerSecond: 100}, {PerSecond: 400}, {PerSecond: 900}},
		Kafka:     []txnRound{{PerSecond: 200}, {PerSecond: 100}, {PerSecond: 300}},
	}})
	if want := "3.00 (0.50 to 4.00)"; err != nil || !strings.Contains(out.String(), want) {
		t.Errorf("got error %v and no %q in:\n%s", err, want, &out)
	}
}

func TestStateFileBytes(t *testing.T) {
	data := t.TempDir()
	for name, size := range map[string]int{
		"1/checkpoint-01": 1000, "1/checkpoint-02": 1, "1/aborted-01": 10, "1/aborted-02": 20, "1/01": 1000,
		"2/checkpoint-07": 2, "2/checkpoint-08.tmp": 1000,
	} {
		path := filepath.Join(data, "replicas", name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, make([]byte, size), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if checkpoints, aborted := stateFileBytes(data); checkpoints != 3 || aborted != 30 {
		t.Errorf("got %d bytes of checkpoints and %d of aborted ranges, want 3 and 30", checkpoints, aborted)
	}
}
