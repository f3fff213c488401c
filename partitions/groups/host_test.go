package groups

import (
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/id"
)

// host runs a coordinator, with a clock and a log that accepts everything.
type host struct {
	expiring []Group

	t       testing.TB
	limits  Limits
	machine *StateMachine
	c       *Coordinator
	now     partitions.Moment
	term    id.Term
	log     [][]byte // batches, applied
	ends    id.Offset
	request partitions.Request
	answers map[partitions.Request]Answer
	// taken batches are not applied while paused is set.
	paused   bool
	taken    []Proposal
	enlists  []partitions.Enlist // that have no response yet
	releases []Release
	purges   []id.TopicID
	logStart id.Offset // of every partition
}

func newHost(t testing.TB, l Limits) *host {
	h := &host{t: t, limits: l, answers: map[partitions.Request]Answer{}}
	h.now.Time = 1_700_000_000_000
	h.machine = NewStateMachine()
	h.c = NewCoordinator(h.machine, l)
	h.lead()
	return h
}

func (h *host) lead() {
	h.term++
	h.c.Lead(h.term, h.now)
	h.run()
}

// failOver switches to a new leader, which has only the log.
func (h *host) failOver() {
	h.c.Resign(partitions.ErrNotLeader)
	h.run()
	h.taken, h.enlists = nil, nil
	h.machine = NewStateMachine()
	var base id.Offset
	for _, b := range h.log {
		base += id.Offset(len(h.machine.Apply(base, b).([]error)))
	}
	h.c = NewCoordinator(h.machine, h.limits)
	h.lead()
}

// run processes outboxes until they are empty.
func (h *host) run() {
	h.t.Helper()
	for {
		out := h.c.Outbox()
		h.expiring = append(h.expiring, out.Expiring...)
		if len(out.Answers)+len(out.Proposals) > 0 {
			h.c.Check()
		}
		for _, a := range out.Answers {
			if h.answers[a.Request] != nil {
				h.t.Fatalf("request %d is answered twice: %+v", a.Request, a.Answer)
			}
			h.answers[a.Request] = a.Answer
		}
		h.taken = append(h.taken, out.Proposals...)
		h.enlists = append(h.enlists, out.Enlists...)
		h.releases = append(h.releases, out.Releases...)
		h.purges = append(h.purges, out.Purges...)
		if len(out.Probes) > 0 {
			h.c.Probed(out.Probes[0], h.logStart)
			continue
		}
		if h.paused || len(h.taken) == 0 {
			return
		}
		h.conclude()
	}
}

// conclude applies the first batch that was taken.
func (h *host) conclude() {
	p := h.taken[0]
	h.taken = h.taken[1:]
	results := h.machine.Apply(h.ends, p.Batch)
	h.machine.Check()
	h.log = append(h.log, p.Batch)
	h.ends += id.Offset(len(results.([]error)))
	h.c.Concluded(p.Number, partitions.ProduceAnswer{Result: results}, h.now)
}

// send submits a request, whose response may come later.
func (h *host) send(q Request) partitions.Request {
	h.t.Helper()
	h.request++
	h.c.Ask(h.request, q, h.now)
	h.run()
	return h.request
}

// ask submits a request that must get an immediate response.
func ask[A Answer](h *host, q Request) A {
	h.t.Helper()
	return answer[A](h, h.send(q))
}

// answer returns the response to a request, which must exist.
func answer[A Answer](h *host, n partitions.Request) A {
	h.t.Helper()
	a, is := h.answers[n].(A)
	if !is {
		h.t.Fatalf("request %d has the answer %#v", n, h.answers[n])
	}
	return a
}

// pass lets time pass, tick by tick.
func (h *host) pass(d time.Duration) {
	h.t.Helper()
	const tick = partitions.TickMillis * time.Millisecond
	for end := h.now.Elapsed + d; h.now.Elapsed < end; {
		h.now.Elapsed += tick
		h.now.Time += partitions.TickMillis
		h.c.Tick(h.now)
		h.run()
	}
}
