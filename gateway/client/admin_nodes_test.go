package client

import (
	"errors"
	"testing"

	"troupe/gateway/protocol"
)

func TestNodeOperationsRetryUnknownOutcome(t *testing.T) {
	withFakeClock(t, func(t *testing.T) {
		const unknown, gone = protocol.CodeOutcomeUnknown, protocol.CodeUnknownBroker
		b := newFakeBroker("t", 1)
		c := b.client(t)
		dismiss := func() error { return c.DismissNode(t.Context(), 1) }
		for _, test := range []struct {
			name  string
			call  func() error
			codes []protocol.Code
			want  error
		}{
			{"drain", func() error { return c.DrainNode(t.Context(), 1, true) }, []protocol.Code{unknown}, nil},
			{"demote", func() error { return c.DemoteNode(t.Context(), 1, true) }, []protocol.Code{unknown}, nil},
			{"dismiss", dismiss, []protocol.Code{unknown}, nil},
			{"dismiss took effect", dismiss, []protocol.Code{unknown, protocol.CodeNotReady, gone}, nil},
			{"dismiss an unknown broker", dismiss, []protocol.Code{protocol.CodeNotReady, gone}, gone},
		} {
			b.locked(func() { b.nodeErrors = test.codes })
			if err := test.call(); !errors.Is(err, test.want) {
				t.Errorf("%s: got %v, want %v", test.name, err, test.want)
			}
		}
	})
}

// respondToNodeOperation sends the next of nodeErrors, or resp if there is none.
func (s *fakeSession) respondToNodeOperation(correlation uint64, resp protocol.Message) bool {
	if codes := s.broker.nodeErrors; len(codes) > 0 {
		s.broker.nodeErrors = codes[1:]
		s.respond(protocol.EncodeError(correlation, protocol.NewError(codes[0], "a fault")))
	} else {
		s.respond(protocol.EncodeResponse(correlation, resp))
	}
	return true
}
