package streams

import (
	"slices"
	"testing"
	"time"
)

func TestRepeatedRecordsDoNotEndAPause(t *testing.T) {
	var p progress
	at := func(second int64) time.Time { return time.Unix(second, 0) }
	p.add(0, 0, 1, at(0))
	p.add(0, 0, 2, at(9)) // a longer pause, but before the window
	p.add(1, 0, 2, at(12))
	p.add(1, 0, 3, at(14))
	want := make([]time.Duration, tasks)
	want[tasks-1] = 5 * time.Second
	if got := p.pauses(at(10)); !slices.Equal(got, want) {
		t.Errorf("got pauses %v, want %v", got, want)
	}
}

func TestBalancedOnceTheNewInstanceHasAdvancedItsShare(t *testing.T) {
	var p progress
	for task := range tasks {
		p.add(task%2, task, 1, time.Time{})
	}
	if err := p.checkBalanced(2); err != nil {
		t.Error(err)
	}
	for task := range tasks / 3 {
		if p.checkBalanced(3) == nil {
			t.Errorf("balanced when the third instance has %d tasks", task)
		}
		p.add(2, task, 2, time.Time{})
	}
	if err := p.checkBalanced(3); err != nil {
		t.Error(err)
	}
}
