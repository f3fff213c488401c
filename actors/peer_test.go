package actors

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"time"
)

// Unreadable frames do no harm, and are logged at most once a minute.
func TestUnreadableFramesAreTold(t *testing.T) {
	c := newCluster(t, 2, Limits{})
	b := c.brokers[0]
	var log bytes.Buffer
	b.node.shared.log = slog.New(slog.NewTextHandler(&log, nil))
	for _, frame := range [][]byte{nil, {frameVersion + 1, frameHealth, 0, 0}, {frameVersion, 0xEE}, bytes.Repeat([]byte{0xEE}, 100)} {
		for range 100 {
			b.node.Receive(2, bytes.Clone(frame))
		}
	}
	c.run()
	if n := strings.Count(log.String(), "dropped frames"); n != 1 || !strings.Contains(log.String(), "frames=1 ") {
		t.Errorf("%d lines about 400 frames of one broker:\n%s", n, log.String())
	}
	c.pass(time.Minute)
	b.node.Receive(2, nil)
	if n := strings.Count(log.String(), "dropped frames"); n != 2 || !strings.Contains(log.String(), "frames=400 ") {
		t.Errorf("%d lines a minute later:\n%s", n, log.String())
	}
	c.until("health of the other one", func() bool { return b.seen(2).AgeMillis >= 0 && len(b.seen(2).Problems) == 0 })
}
