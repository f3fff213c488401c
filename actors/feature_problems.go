package actors

import (
	"fmt"
	"slices"

	"troupe/actors/internal/queueing"
)

// compactionProblem describes the replicas whose compaction cannot proceed, or returns "". They
// share one message, because a lack of disk space affects all of them.
func (v *routingView) compactionProblem() string {
	var first, reason string
	count := 0
	for _, a := range v.liveAddresses() {
		if waiting := a.compactionStall.Load(); waiting != nil {
			count++
			if count == 1 {
				first, reason = v.title(a), *waiting
			}
		}
	}
	if count == 0 {
		return ""
	}
	if count > 1 {
		first += fmt.Sprintf(" (and %d more)", count-1)
	}
	return fmt.Sprintf("%s: compaction cannot proceed and will be retried: %s", first, reason)
}

// deadLetterProblems describes the queues whose dead letters cannot be written. The partitions of a
// queue share one message, because they usually have the same cause.
func (v *routingView) deadLetterProblems() []string {
	const maxQueues = 5
	type first struct {
		title string
		queueing.Stall
	}
	var all []first
	for _, a := range v.liveAddresses() {
		stall := a.queueState.Stall.Load()
		if stall == nil {
			continue
		}
		switch i := slices.IndexFunc(all, func(f first) bool { return f.Queue == stall.Queue }); {
		case i >= 0:
			all[i].Count += stall.Count
		case len(all) == maxQueues:
			all[maxQueues-1].Count += stall.Count
		default:
			all = append(all, first{v.title(a), *stall})
		}
	}
	var problems []string
	for _, f := range all {
		if f.Count > 1 {
			f.title += fmt.Sprintf(" (and %d more)", f.Count-1)
		}
		problems = append(problems, fmt.Sprintf("queue %q, %s: %s", f.Queue, f.title, f.Reason))
	}
	return problems
}
