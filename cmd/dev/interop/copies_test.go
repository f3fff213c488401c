package main

import (
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestJudgeCopy(t *testing.T) {
	lines := []logLine{{text: "a"}, {text: "b"}, {text: "c"}, {text: "d"}}
	// Lines 0 and 3 share a source partition. A slash starts the copy's next partition.
	for records, want := range map[string]verdict{
		"0=a 1=b 2=c 3=d":           pass,
		"2=c 1=b 0=a 3=d":           pass,
		"3=d 1=b / 2=c 0=a":         pass,
		"3=d 1=b 2=c 0=a":           reordered,
		"0=a 1=b 3=d":               lost,
		"":                          lost,
		"0=a 1=b 2=c 3=d / 1=b":     duplicated,
		"0=a 1=b 2=c 3=a":           misread,
		"0=a 1=b 2=c 3=d 4=e":       misread,
		"0=a 1=b 2=c 3=d aborted=a": misread,
	} {
		var copied []*kgo.Record
		for partition, text := range strings.Split(records, "/") {
			for _, record := range strings.Fields(text) {
				key, value, _ := strings.Cut(record, "=")
				copied = append(copied, &kgo.Record{Partition: int32(partition), Key: []byte(key), Value: []byte(value)})
			}
		}
		if got := judgeCopy(copied, lines); got.verdict != want {
			t.Errorf("judgeCopy(%q) = %v, want %q", records, got, want)
		}
	}
}

func TestCopierHoldsACommit(t *testing.T) {
	var commands []string
	c := &copier{command: func(command string) { commands = append(commands, command) }}
	prepare := func() {
		if err := c.apply("prepared"); err != nil {
			t.Fatal(err)
		}
	}
	prepare()
	prepare()
	c.hold()
	prepare()
	if c.checkHeld() == nil {
		t.Error("a transaction that was aborted counts as held")
	}
	prepare()
	if err := c.checkHeld(); err != nil || len(commands) != 3 {
		t.Errorf("checkHeld() = %v after commands %q, want an open transaction", err, commands)
	}
	c.release()
	prepare()
	if want := []string{"commit", "commit", "abort", "commit", "commit"}; !slices.Equal(commands, want) {
		t.Errorf("commands = %q, want %q", commands, want)
	}
}

func TestCopierVerdicts(t *testing.T) {
	for _, tc := range []struct {
		event          string
		abortedRecords int
		retries        bool
		want           verdict
	}{
		{"committed", 1, true, pass},
		{"committed", 0, true, skipped},
		{"error fenced", 1, true, transactionFailed},
		{"error fenced", 1, false, pass},
	} {
		var c copier
		if err := c.apply(tc.event); err != nil {
			t.Fatal(err)
		}
		if got := c.judge(outcome{verdict: pass}, tc.abortedRecords, !tc.retries); got.verdict != tc.want {
			t.Errorf("%+v: got %v", tc, got)
		}
	}
}
