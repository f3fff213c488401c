package wal

import (
	"testing"
	"testing/synctest"
)

func TestOpeningsWaitForMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t, Options{OpenBytes: 100_000})
		l, s := b.open(), newStory()
		s.commit(t, l, s.batch(300_000)) // alone, it may exceed the limit
		must(t, l.Close())
		memory := &b.directory.shared.openMemory
		waits := func(what string, f func()) {
			memory.take(1)
			done := false
			go func() { f(); done = true }()
			if synctest.Wait(); done {
				t.Errorf("%s has not waited for another opening", what)
			}
			memory.giveBack(1)
			if synctest.Wait(); !done || memory.used != 0 {
				t.Fatalf("%s: done is %v, and %d bytes are held", what, done, memory.used)
			}
		}
		waits("the survey", func() { l = b.open() })
		waits("the replay", func() { l.ReserveReplay()() })
	})
}
