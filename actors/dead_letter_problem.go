package actors

import (
	"fmt"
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

// letterStall describes the queues of one partition whose dead letters cannot be written.
type letterStall struct {
	queue, reason string // of the first one
	count         int
}

// lettersWritten clears a writer's problem, and logs the recovery if the problem was logged.
func (r *queueRunner) lettersWritten(queue queues.ID, w *letterWriter) {
	if config, _ := r.queueConfig(queue); w.reported && config != nil {
		r.log.Info("dead letters recovered", "queue", config.Name, "partition", r.title(r.partition), "was", w.reason)
	}
	w.letterProblem = letterProblem{}
}

// tendDeadLetters drops the writers that are no longer needed, and reports the problems that have
// lasted for letterWarnAfter.
func (r *queueRunner) tendDeadLetters(now time.Duration) {
	var stall *letterStall
	var statuses []queues.Status
	for _, queue := range slices.Sorted(maps.Keys(r.letters.byQueue)) {
		w := r.letters.byQueue[queue]
		config, deleted := r.queueConfig(queue)
		if deleted || uint64(w.term) != r.leads.Load() {
			delete(r.letters.byQueue, queue)
			continue
		}
		if w.reason == "" || config == nil { // the topic may be undeleted, and its letters must not repeat then
			continue
		}
		if statuses == nil {
			statuses = r.host.active().replica.Queues().Statuses()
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
			r.log.Warn("dead letters are delayed", "queue", config.Name, "partition", r.title(r.partition),
				"problem", w.reason, "next", "fix the cause; the records are kept, and writing is retried automatically")
		}
		if stall == nil {
			stall = &letterStall{queue: config.Name, reason: w.reason}
		}
		stall.count++
	}
	r.letterStall.Store(stall)
}

// deadLetterProblems describes the queues whose dead letters cannot be written. The partitions of a
// queue share one message, because they usually have the same cause.
func (v *routingView) deadLetterProblems() []string {
	const maxQueues = 5
	type first struct {
		title string
		letterStall
	}
	var all []first
	for _, a := range v.liveAddresses() {
		stall := a.letterStall.Load()
		if stall == nil {
			continue
		}
		switch i := slices.IndexFunc(all, func(f first) bool { return f.queue == stall.queue }); {
		case i >= 0:
			all[i].count += stall.count
		case len(all) == maxQueues:
			all[maxQueues-1].count += stall.count
		default:
			all = append(all, first{v.title(a), *stall})
		}
	}
	var problems []string
	for _, f := range all {
		if f.count > 1 {
			f.title += fmt.Sprintf(" (and %d more)", f.count-1)
		}
		problems = append(problems, fmt.Sprintf("queue %q, %s: %s", f.queue, f.title, f.reason))
	}
	return problems
}
