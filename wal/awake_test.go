package wal

import (
	"runtime"
	"sync"
	"testing"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal/internal/fsys/fsystest"
)

// multiLog is a bench with many open logs, and what was written to each.
type multiLog struct {
	*bench
	logs    []*Log
	stories []*story
}

func newMultiLog(t *testing.T, n int, options Options) *multiLog {
	m := &multiLog{bench: newBench(t, options)}
	for i := range n {
		p, r := m.names(i)
		must(t, m.directory.Create(p, r, newInitial(), partitions.HardState{Term: 1, Commit: 1}))
		m.stories = append(m.stories, newStory())
	}
	m.openAll()
	return m
}

func (m *multiLog) names(i int) (id.Partition, id.Replica) {
	return id.Partition{Topic: 4, Number: int32(i)}, id.Replica(100 + i)
}

func (m *multiLog) openAll() {
	m.t.Helper()
	m.logs = nil
	for i := range m.stories {
		l, err := m.directory.Open(m.names(i))
		must(m.t, err)
		m.logs = append(m.logs, l.(*Log))
	}
}

func (m *multiLog) write(i int) {
	m.t.Helper()
	m.stories[i].commit(m.t, m.logs[i], m.stories[i].batches(2, 100)...)
}

func (m *multiLog) awake() (awake []int) {
	for i, l := range m.logs {
		if l.lruElement != nil {
			awake = append(awake, i)
		}
	}
	return awake
}

func atMost(n int) func() int { return func() int { return n } }

// TestMakeRoom: logs close their files at once when others are needed, and may reopen them later.
func TestMakeRoom(t *testing.T) {
	limit, displaced := 3, 0
	m := newMultiLog(t, 5, Options{AwakeLogs: func() int { return limit }, Displaced: func() { displaced++ }})
	for i := range m.logs {
		m.write(i)
	}
	limit = 1
	m.directory.MakeRoom()
	if got := m.awake(); len(got) != 1 || got[0] != 4 || displaced != 4 {
		t.Fatalf("awake: %v, want 4 alone; %d were displaced, want 4", got, displaced)
	}
	limit = 5
	for i, l := range m.logs {
		m.write(i)
		m.stories[i].check(t, l)
	}
	if got := m.awake(); len(got) != 5 || displaced != 4 {
		t.Fatalf("awake: %v, want all; %d were displaced, want 4", got, displaced)
	}
}

// TestAwakeLogsAreBounded: when many logs are written in turn, only the most recent keep their
// files open, and nothing is lost.
func TestAwakeLogsAreBounded(t *testing.T) {
	m := newMultiLog(t, 10, Options{AwakeLogs: atMost(3)})
	for round := range 3 {
		for i := range m.logs {
			m.write(i)
			if n := len(m.awake()); n > 3 {
				t.Fatalf("round %d: %d logs are awake, want at most 3", round, n)
			}
			if got := descriptors(t, m.directory.replicas()); got > 6 {
				t.Fatalf("round %d: %d descriptors, want at most 6", round, got)
			}
		}
	}
	m.write(7) // now 8 is the least recently used
	m.write(0)
	if got := m.awake(); len(got) != 3 || got[0] != 0 || got[1] != 7 || got[2] != 9 {
		t.Fatalf("awake: %v, want 0, 7 and 9", got)
	}
	must(t, m.logs[7].Close())
	m.write(1) // takes the place of the closed one
	if got := m.awake(); len(got) != 3 || got[0] != 0 || got[1] != 1 || got[2] != 9 {
		t.Fatalf("awake: %v, want 0, 1 and 9", got)
	}
	m.restart()
	m.openAll()
	for i, s := range m.stories {
		if found := m.logs[i].Recovered(); found.Damage != nil || found.Torn != 0 {
			t.Fatalf("log %d: recovered %+v", i, found)
		}
		s.check(t, m.logs[i])
	}
}

// TestAwakeLogInUseIsLeftAlone: a log that finds all others in use waits until one is idle.
func TestAwakeLogInUseIsLeftAlone(t *testing.T) {
	m := newMultiLog(t, 3, Options{AwakeLogs: atMost(1)})
	m.write(0)
	m.logs[0].writing.Lock() // as if its owner were writing
	done := make(chan struct{})
	go func() {
		defer close(done)
		m.write(1)
	}()
	for m.directory.shared.awake.waiting.Load() == 0 {
		runtime.Gosched()
	}
	if got := m.awake(); len(got) != 1 || got[0] != 0 {
		t.Fatalf("awake: %v, want 0 alone", got)
	}
	m.logs[0].unlock()
	<-done
	if got := m.awake(); len(got) != 1 || got[0] != 1 {
		t.Fatalf("awake: %v, want 1 alone", got)
	}
}

// TestAwakeLogsAtOnce: logs evict each other while all are written and read.
func TestAwakeLogsAtOnce(t *testing.T) {
	m := newMultiLog(t, 24, Options{AwakeLogs: atMost(4)})
	var writers sync.WaitGroup
	for w := range 6 {
		writers.Go(func() {
			for range 20 {
				for i := w; i < len(m.logs); i += 6 {
					s := m.stories[i]
					write := partitions.Write{Entries: s.batches(1, 5000), HardState: s.state(s.next - 1), Changed: true}
					if err := m.logs[i].Append([]partitions.Write{write}); err != nil {
						t.Error(err)
						return
					}
					if err := m.logs[i].Sync(); err != nil {
						t.Error(err)
						return
					}
					if got, err := m.logs[i].Entries(s.next-1, s.next, 1); err != nil || len(got) != 1 {
						t.Errorf("read %d entries: %v", len(got), err)
						return
					}
				}
			}
		})
	}
	writers.Wait()
	if n := len(m.awake()); n > 4 {
		t.Errorf("%d logs are awake", n)
	}
	m.restart()
	m.openAll()
	for i, s := range m.stories {
		s.check(t, m.logs[i])
	}
}

// TestAwakeLogFailsToRest: a disk error during an eviction does not affect the evicting log. The
// evicted log reports it on its next write, and nothing acknowledged is lost.
func TestAwakeLogFailsToRest(t *testing.T) {
	sys := &fsystest.Faulty{}
	m := newMultiLog(t, 2, Options{AwakeLogs: atMost(1), system: sys})
	m.write(0)
	sys.FailAt = sys.Count + 1 // the closing of its segment
	m.write(1)
	if got := sys.Trace[sys.FailAt-1]; got != "close" {
		t.Fatalf("%s failed instead of close", got)
	}
	before := *m.stories[0]
	wantErr(t, m.logs[0].Append([]partitions.Write{{Entries: before.batches(1, 10)}}), partitions.ErrPoisoned)
	must(t, m.logs[0].Close())
	l, err := m.directory.Open(m.names(0))
	must(t, err)
	m.logs[0] = l.(*Log)
	m.stories[0].check(t, m.logs[0])
	m.write(0)
	m.stories[1].check(t, m.logs[1])
}
