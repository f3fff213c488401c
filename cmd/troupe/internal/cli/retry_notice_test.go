package cli

import (
	"bytes"
	"errors"
	"fmt"
	"testing"
	"time"

	"troupe/gateway/client"
)

// TestRetryNotice checks that lasting failures print a notice at a limited rate, and that a success
// resets the delay.
func TestRetryNotice(t *testing.T) {
	var out bytes.Buffer
	now := time.Unix(1000, 0)
	n := &RetryNotice{Out: &out, Broker: "here:1", Now: func() time.Time { return now }}
	gone := fmt.Errorf("%w: connect: refused\nnot sent", client.ErrUnreachable)
	for _, step := range []struct {
		after time.Duration
		over  bool
		err   error
		want  string
	}{
		{0, false, gone, ""},
		{RetryNoticeDelay, false, gone,
			"waiting to write to partition 3 of topic pets: cannot reach a broker at here:1\n"},
		{RetryInterval / 2, false, gone, ""},
		{RetryInterval / 2, false, errors.New("DISK_FULL: no room\nat all"), "waiting to write to partition 3 of topic pets: DISK_FULL: no room; at all\n"},
		{RetryInterval, true, gone, ""}, // the first after a success
		{RetryNoticeDelay / 2, false, gone, ""},
		{RetryNoticeDelay / 2, false, gone,
			"waiting to write to partition 3 of topic pets: cannot reach a broker at here:1\n"},
	} {
		now = now.Add(step.after)
		if step.over {
			n.Succeeded()
		}
		n.Note("pets", 3, step.err)
		if got := out.String(); got != step.want {
			t.Errorf("%+v: %q", step, got)
		}
		out.Reset()
	}
}
