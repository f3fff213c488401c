package kafka

import (
	"errors"
	"math"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestResponseThatCannotBeEncodedClosesTheConnection(t *testing.T) {
	s, _, _ := newTestSession(newStubBroker(t, nil))
	var reason error
	s.cfg.HangUp = func(err error) { reason = err }
	c := &call{session: s, api: &deleteGroupsAPI}
	response := &kmsg.DeleteGroupsResponse{Groups: []kmsg.DeleteGroupsResponseGroup{{Group: strings.Repeat("g", math.MaxInt16)}}}
	if frame := c.framed(response); frame.Len() <= math.MaxInt16 || reason != nil {
		t.Fatalf("the longest string gives %d bytes and %v", frame.Len(), reason)
	}
	response.Groups[0].Group += "g"
	if frame := c.framed(response); frame != nil || !errors.Is(reason, errStringTooLong) {
		t.Errorf("a longer string gives %d bytes and %v", frame.Len(), reason)
	}
}
