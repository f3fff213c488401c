package exchange

import (
	"sync/atomic"
	"time"

	"troupe/partitions"
)

// Gather calls a function after a known number of completions, on the goroutine of the last one.
type Gather struct {
	left atomic.Int32
	// shared is set if a part was not Copied.
	shared atomic.Bool
	then   func(last Part)
}

// Part is the completion of one partition's part of a request.
type Part struct {
	Topic  string
	Number int32
	Taken  time.Duration // when its leader received the request: see partitions.ProduceAnswer
	// Copied reports that nothing refers to the part's bytes in the request any more. The last part
	// of a Gather has it only if all parts do.
	Copied bool
}

// AppendedPart returns the Part of a batch. Only a batch that a leader on this broker has accepted
// counts as copied: Broker.Produce promises nothing about the bytes of others.
func AppendedPart(topic string, number int32, a partitions.ProduceAnswer) Part {
	return Part{Topic: topic, Number: number, Taken: a.Taken, Copied: a.Err == nil && a.Taken != 0}
}

// NewGather returns a Gather that calls then after n completions, or at once if n is 0. Anything
// else that then uses must be set up before the last completion.
func NewGather(n int, then func()) *Gather { return NewGatherParts(n, func(Part) { then() }) }

// NewGatherParts is NewGather for completions by DonePart. It passes the last part, which is the
// slowest, to then.
func NewGatherParts(n int, then func(last Part)) *Gather {
	g := &Gather{then: then}
	g.left.Store(int32(n))
	if n == 0 {
		then(Part{})
	}
	return g
}

// Done counts one completion.
func (g *Gather) Done() { g.DonePart(Part{}) }

// DonePart counts the completion of a partition's part.
func (g *Gather) DonePart(p Part) {
	if !p.Copied {
		g.shared.Store(true)
	}
	if g.left.Add(-1) == 0 {
		p.Copied = !g.shared.Load()
		g.then(p)
	}
}
