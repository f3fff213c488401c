package transactions

import (
	"time"

	"troupe/partitions"
	"troupe/partitions/internal/proposals"
)

// doneDelay is how long a done command waits for another write to travel with.
const doneDelay = time.Second

// commandLog has the commands on their way into the log.
type commandLog struct {
	// These wait for the next Outbox, and are written in this order. The first two may use the disk's
	// reserve, because they let readers and retention advance.
	dones, decisions, others []proposed
	// doneBy is the monotonic time at which dones are written even without other commands.
	doneBy time.Duration

	proposed proposals.Tracker[proposed]
}

// proposed is a command, with the call that waits for it or nil.
type proposed struct {
	command command
	call    *call
}

// Encode implements proposals.Command.
func (p proposed) Encode() []byte { return encode(p.command) }

// clear drops all commands, whether gathered or in flight.
func (l *commandLog) clear() {
	l.dones, l.decisions, l.others, l.doneBy = nil, nil, nil, 0
	l.proposed.Clear()
}

func (l *commandLog) gather(k command, x *call) {
	switch k.(type) {
	case *End, *Abort, *timeout:
		l.decisions = append(l.decisions, proposed{k, x})
	default:
		l.others = append(l.others, proposed{k, x})
	}
}

func (l *commandLog) gatherDone(k *done, now time.Duration) {
	if len(l.dones) == 0 {
		l.doneBy = now + doneDelay
	}
	l.dones = append(l.dones, proposed{command: k})
}

// flush turns the gathered commands into proposals.
func (l *commandLog) flush(now partitions.Moment) []Proposal {
	if len(l.decisions)+len(l.others) == 0 && (len(l.dones) == 0 || now.Elapsed < l.doneBy) {
		return nil
	}
	all := l.build(nil, append(l.dones, l.decisions...), true, now)
	all = l.build(all, l.others, false, now)
	l.dones, l.decisions, l.others = nil, nil, nil
	return all
}

func (l *commandLog) build(all []Proposal, commands []proposed, reserve bool,
	now partitions.Moment) []Proposal {
	for len(commands) > 0 {
		p, n := l.proposed.Propose(commands, reserve, MaxBatchBytes, now)
		all, commands = append(all, Proposal(p)), commands[n:]
	}
	return all
}

// Concluded passes the outcome of a proposal.
func (c *Coordinator) Concluded(proposal uint64, outcome partitions.ProduceAnswer, now partitions.Moment) {
	commands, known := c.log.proposed.Take(proposal)
	if !known {
		return // from an earlier term; Resign has responded to its calls
	}
	c.now = now
	answers, _ := outcome.Result.([]Answer)
	if outcome.Err == nil && len(answers) != len(commands) {
		panic(&partitions.InvariantError{Invariant: "the number of results must equal the number of commands",
			Got: len(answers), Want: len(commands)})
	}
	for i, p := range commands {
		c.sync(idOf(p.command))
		if k, evicts := p.command.(*evict); evicts {
			c.evictions.concluded(k, outcome.Err != nil, now.Elapsed)
		}
		k, isDone := p.command.(*done)
		switch {
		case outcome.Err != nil && isDone:
			c.log.gatherDone(k, now.Elapsed)
		case p.call == nil: // timeouts and expiry are retried by their timers
		case outcome.Err != nil:
			c.reject(p.call, outcome.Err)
		default:
			c.conclude(p.call, answers[i])
		}
	}
}
