package env

import (
	"slices"
	"testing"

	"troupe/partitions/sizing"
)

// runNext runs the next job to completion, and reports whether there was one.
func runNext(q *JobQueue) bool {
	kind, job := q.Next()
	if job == nil {
		return false
	}
	job()
	q.Ended(kind)
	return true
}

func TestJobQueueOrdersByKindAndThenByAge(t *testing.T) {
	q := NewJobQueue(1)
	var begun []int
	add := func(kind Work, n int) { q.Add(kind, func() { begun = append(begun, n) }) }
	add(WorkBackground, 1)
	add(WorkOpen, 2)
	add(WorkRead, 3)
	add(WorkWrite, 4)
	add(WorkOpen, 5)
	add(WorkWrite, 6)
	for runNext(&q) {
	}
	if want := []int{4, 6, 2, 5, 3, 1}; !slices.Equal(begun, want) {
		t.Errorf("began in the order %v, want %v", begun, want)
	}
}

// A continuous stream of reads does not starve background jobs.
func TestJobQueueLeavesNothingForEver(t *testing.T) {
	q := NewJobQueue(1)
	var begun []Work
	for range 3 {
		q.Add(WorkBackground, func() { begun = append(begun, WorkBackground) })
	}
	for range 3 * oldestEvery {
		q.Add(WorkRead, func() {})
		runNext(&q)
	}
	if len(begun) != 3 {
		t.Errorf("beside endless reads began %d of 3 jobs in the background", len(begun))
	}
}

// Each lane has its own limit, so openings and reads never block a write.
func TestJobQueueBoundsWhatRuns(t *testing.T) {
	q := NewJobQueue(2)
	running := map[Work]int{}
	for kind := range Work(workKinds) {
		for range 1000 {
			q.Add(kind, func() {})
		}
	}
	for kind, job := q.Next(); job != nil; kind, job = q.Next() {
		running[kind]++
	}
	if running[WorkWrite] != 2*writesPerSync || running[WorkOpen] != 2*opensPerSync || running[WorkRead]+running[WorkBackground] != 2 {
		t.Errorf("under way are %v", running)
	}
	q.Ended(WorkWrite)
	if kind, job := q.Next(); job == nil || kind != WorkWrite {
		t.Errorf("a write ended, and a job of kind %d begins", kind)
	}
}

func TestLanesFollowTheSizes(t *testing.T) {
	sixteenCores := sizing.For(sizing.Machine{Cores: 16, MemoryBytes: 32 << 30, Files: 1 << 17})
	small, large := NewJobQueue(8), NewJobQueue(8)
	if small.SetSizes(sizing.For(sizing.Machine{})); small.lanes != large.lanes {
		t.Errorf("a small machine has the lanes %v, want %v", small.lanes, large.lanes)
	}
	large.SetSizes(sixteenCores)
	for kind, want := range map[Work]int{WorkRead: 64, WorkCompact: sixteenCores.Compactions + sixteenCores.Uploads + 1} {
		for i := range want {
			large.Add(kind, func() {})
			if _, job := large.Next(); job == nil {
				t.Fatalf("%d jobs of kind %d run at once, want %d", i, kind, want)
			}
		}
	}
}
