package simulation

import (
	"fmt"
	"slices"
	"time"

	"troupe/simulation/oracle"
)

// This file checks which members run the tasks of a streams group, from what its members observe.
//
// A member that was removed may still run its tasks. So a task counts as a member's only up to the
// last heartbeat that shows it to be in the group. After that, only its commits are checked.

// taskHistory has the recent tenures of all tasks.
type taskHistory struct {
	world   *World
	tenures []*taskTenure
}

func newTaskHistory(w *World) *taskHistory { return &taskHistory{world: w} }

// taskStay is the time from a member's join until it stops or learns that it was removed.
type taskStay struct {
	history         *taskHistory
	member, process string
	// alive is when the member sent its last heartbeat that succeeded.
	alive time.Duration
	// lost has the times of the member's recent heartbeats whose outcome is unknown.
	lost []time.Duration
	// tenures has the tasks that it runs, and those that it has dropped since alive.
	tenures []*taskTenure
}

// taskTenure is the time in which a member runs a task in one role.
type taskTenure struct {
	stay   *taskStay
	task   streamsTask
	active bool
	// requested is when the member sent the heartbeat whose response it applied at from.
	requested, from time.Duration
	until           time.Duration // oracle.Never while it runs the task
	// confirmed is when it sent the last heartbeat whose response left it the task.
	confirmed time.Duration
	// refused is when it learned that a commit was refused for its epoch, or 0.
	refused time.Duration
}

func (h *taskHistory) newStay(member, process string) *taskStay {
	return &taskStay{history: h, member: member, process: process}
}

// next ends a stay, and returns the same member's next one.
func (s *taskStay) next() *taskStay {
	s.run(taskAssignment{})
	return &taskStay{history: s.history, member: s.member, process: s.process, lost: s.lost}
}

// lose records a heartbeat that may still reach the coordinator.
func (s *taskStay) lose(sent time.Duration) {
	s.lost = slices.DeleteFunc(slices.Clone(s.lost), func(at time.Duration) bool { return at < sent-2*maxInFlight })
	s.lost = append(s.lost, sent)
}

// running returns the tenure of a task that the member runs in a role, or nil.
func (s *taskStay) running(task streamsTask, active bool) *taskTenure {
	for _, t := range s.tenures {
		if t.task == task && t.active == active && t.until == oracle.Never {
			return t
		}
	}
	return nil
}

// run records that the member runs exactly these tasks from now on.
func (s *taskStay) run(a taskAssignment) {
	for _, task := range a.active {
		s.begin(task, true)
	}
	for _, task := range a.standby {
		s.begin(task, false)
	}
	h, now := s.history, s.history.world.scheduler.Now()
	for _, t := range s.tenures {
		if t.until == oracle.Never && !a.has(t.task, t.active) {
			t.until = now
		}
	}
	h.tenures = slices.DeleteFunc(h.tenures, func(t *taskTenure) bool { return t.until < now-maxInFlight })
}

func (s *taskStay) begin(task streamsTask, active bool) {
	if s.running(task, active) != nil {
		return
	}
	h, w := s.history, s.history.world
	if active && s.running(task, false) != nil {
		w.marks.count(MarkStreamsPromoted)
	}
	t := &taskTenure{stay: s, task: task, active: active, requested: s.alive, from: w.scheduler.Now(), until: oracle.Never}
	s.tenures, h.tenures = append(s.tenures, t), append(h.tenures, t)
}

// answered checks a heartbeat that was sent at a time, and has left the member these tasks.
func (s *taskStay) answered(sent time.Duration, assigned taskAssignment) {
	w := s.history.world
	for _, task := range assigned.active {
		if assigned.has(task, false) {
			w.violate(oracle.NewViolation("task-twice", "%s was assigned task %v as both active and standby",
				s.member, task))
		}
	}
	s.alive = sent
	for _, t := range s.tenures {
		if t.until == oracle.Never && assigned.has(t.task, t.active) {
			t.confirm(sent)
		}
		for _, other := range s.history.tenures {
			w.violate(t.conflict(other))
		}
	}
	s.tenures = slices.DeleteFunc(s.tenures, func(t *taskTenure) bool { return t.until <= sent })
}

func (t *taskTenure) confirm(sent time.Duration) {
	if t.confirmed = sent; t.refused != 0 && t.refused <= sent {
		t.stay.history.world.violate(oracle.NewViolation("commit-refused",
			"a commit of %s was refused for its epoch at %s, but it has had task %v since %s, and still has it",
			t.stay.member, oracle.Moment(t.refused), t.task, oracle.Moment(t.from)))
	}
}

// ownedAfter reports whether the coordinator must have counted the task as the member's beyond a
// time.
//
// A heartbeat from before the tenure does not list the task. If it arrives late and the task is
// being revoked, the coordinator frees the task early, as Kafka's does. Only the commits are fenced
// then.
func (t *taskTenure) ownedAfter(at time.Duration) bool {
	late := func(sent time.Duration) bool { return sent < t.from && at < sent+maxInFlight }
	return at < t.confirmed || at < min(t.until, t.stay.alive) && !slices.ContainsFunc(t.stay.lost, late)
}

// conflict returns a violation if two tenures overlap that must not.
func (t *taskTenure) conflict(other *taskTenure) *oracle.Violation {
	both := max(t.from, other.from)
	switch {
	case t.task != other.task || t.stay.member == other.stay.member || !t.ownedAfter(both) || !other.ownedAfter(both):
	case t.active && other.active:
		return oracle.NewViolation("two-owners", "task %v of group %s was active on two members at once: %v and %v",
			t.task, streamsGroup, other, t)
	case t.stay.process == other.stay.process:
		return oracle.NewViolation("task-twice", "two threads of process %s had task %v at once: %v and %v",
			t.stay.process, t.task, other, t)
	}
	return nil
}

// String names the member, and the time for which it has run the task as a member of the group.
func (t *taskTenure) String() string {
	return fmt.Sprintf("%s (from %s to %s)",
		t.stay.member, oracle.Moment(t.from), oracle.Moment(min(t.until, t.stay.alive)))
}

// committed checks the error code of a commit for an input of the task, which was sent at a time.
func (t *taskTenure) committed(topic string, sent time.Duration, code int16) {
	h, w := t.stay.history, t.stay.history.world
	successor := slices.IndexFunc(h.tenures, func(other *taskTenure) bool {
		return other.task == t.task && other.active && other.stay != t.stay && t.from < other.requested && other.from < sent
	})
	switch code {
	case 0:
		w.marks.count(MarkStreamsCommitted)
		if successor >= 0 {
			next := h.tenures[successor]
			w.violate(oracle.NewViolation("commit-unfenced",
				"%s committed an offset for task %v at %s, although %s had taken over the task at %s",
				t.stay.member, t.task, oracle.Moment(sent), next.stay.member, oracle.Moment(next.from)))
		}
	case kafkaStaleEpoch, kafkaUnknownMember, kafkaGroupNotFound, kafkaFencedInstance:
		if successor >= 0 {
			w.marks.count(MarkStreamsCommitFenced)
		}
		// Other inputs can be replaced by a topic of the same name, which the task does not own.
		if code == kafkaStaleEpoch && topic == w.topics[0].Name {
			t.refused = w.scheduler.Now()
		}
	case kafkaUnknownTopic, kafkaNotCoordinator, kafkaCoordinatorNotAvailable, kafkaCoordinatorLoading:
	default:
		w.violate(oracle.NewViolation("refused", "a valid commit from %s to %s failed with error code %d",
			t.stay.member, streamsGroup, code))
	}
}
