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

func TestLongErrorMessageIsCut(t *testing.T) {
	s, _, _ := newTestSession(newStubBroker(t, nil))
	c := &call{session: s, api: &createTopicsAPI}
	code, message := c.codeAndMessage(errors.New(strings.Repeat("ü", math.MaxInt16)))
	response := &kmsg.CreateTopicsResponse{Version: 4, Topics: []kmsg.CreateTopicsResponseTopic{{ErrorCode: code, ErrorMessage: message}}}
	if want := strings.Repeat("ü", math.MaxInt16/2); *message != want || c.framed(response) == nil {
		t.Errorf("the message has %d bytes, want %d in a response", len(*message), len(want))
	}
}
