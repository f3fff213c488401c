package queueing

import (
	"maps"
	"slices"
	"time"

	"troupe/partitions/queues"
)

// letterWarnAfter is how long dead letters may fail before that is reported. An election in the
// dead-letter topic takes less.
const letterWarnAfter = 3 * time.Second

// letterProblem is why a queue's dead letters have failed since the last success.
type letterProblem struct {
	reason   string        // of the last failure; empty if there is no problem
	since    time.Duration // monotonic time of the first failure
	reported bool          // it was logged
}

func (l *letterProblem) failed(reason string, now time.Duration) {
	if l.reason == "" {
		l.since = now
	}
	l.reason = reason
}

// Stall describes the queues of one partition whose dead letters cannot be written.
type Stall struct {
	Queue, Reason string // of the first one
	Count         int
}

// lettersWritten clears a writer's problem, and logs the recovery if the problem was logged.
func (r *Runner) lettersWritten(queue queues.ID, w *letterWriter) {
	if config, _ := r.services.Router.Catalog().QueueConfig(queue); w.reported && config != nil {
		r.services.Broker.Logger().Info("dead letters recovered", "queue", config.Name, "partition", r.title(), "was", w.reason)
	}
	w.letterProblem = letterProblem{}
}

// tendDeadLetters drops the writers that are no longer needed, and reports the problems that have
// lasted for letterWarnAfter.
func (r *Runner) tendDeadLetters(now time.Duration) {
	var stall *Stall
	var statuses []queues.Status
	for _, queue := range slices.Sorted(maps.Keys(r.letters.byQueue)) {
		w := r.letters.byQueue[queue]
		config, deleted := r.services.Router.Catalog().QueueConfig(queue)
		if deleted || uint64(w.term) != r.host.LeadTerm() {
			delete(r.letters.byQueue, queue)
			continue
		}
		if w.reason == "" || config == nil { // the topic may be undeleted, and its letters must not repeat then
			continue
		}
		if statuses == nil {
			statuses = r.host.Replica().Queues().Statuses()
		}
		if !slices.ContainsFunc(statuses, func(s queues.Status) bool { return s.Queue == queue && s.Dead > 0 }) {
			r.lettersWritten(queue, w) // the queue no longer has a dead-letter topic
			w.restart()
			continue
		}
		if now-w.since < letterWarnAfter {
			continue
		}
		if !w.reported {
			w.reported = true
			r.services.Broker.Logger().Warn("dead letters are delayed", "queue", config.Name, "partition", r.title(),
				"problem", w.reason, "next", "fix the cause; the records are kept, and writing is retried automatically")
		}
		if stall == nil {
			stall = &Stall{Queue: config.Name, Reason: w.reason}
		}
		stall.Count++
	}
	r.published.Stall.Store(stall)
}
