package wal

import "testing"

// Retention must not take a batch without timestamps for the oldest possible one.
func TestBatchWithoutTimestampsIsFoundByItsAppendTime(t *testing.T) {
	l, s := newBench(t, Options{}).open(), newStory()
	s.commit(t, l, s.empty())
	e := s.batch(10)
	e.Payload = makeBatch(0, 1, -1, 10)
	s.commit(t, l, e)
	for _, late := range []bool{false, true} {
		at := e.AppendTime
		if late {
			at++
		}
		if _, _, found, err := l.FindTime(at, 0, 1); err != nil || found == late {
			t.Errorf("appended at %d, searched from %d: found %v, %v", e.AppendTime, at, found, err)
		}
	}
}
