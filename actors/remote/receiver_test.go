package remote

import (
	"testing"

	"troupe/partitions/id"
)

func TestPeersAreReceivedConcurrently(t *testing.T) {
	w, resume := newDirectory(), make(chan struct{})
	defer close(resume)
	a, b := w.open(t, 1), w.open(t, 2)
	target := w.open(t, 3, func(o *Options) {
		receive := o.Receive
		o.Receive = func(from id.Node, frame []byte) {
			if receive(from, frame); string(frame) == "slow" {
				<-resume
			}
		}
	})
	for _, step := range []struct {
		from  *broker
		frame string
	}{{a, "connect"}, {b, "connect"}, {a, "slow"}, {b, "meanwhile"}} {
		step.from.Send(target.node, []byte(step.frame))
		if got := target.next(t); got.from != step.from.node || string(got.frame) != step.frame {
			t.Fatalf("got %q from node %v, want %q from %v", got.frame, got.from, step.frame, step.from.node)
		}
	}
}
