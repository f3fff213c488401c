package cli

import (
	"strings"
	"testing"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
)

func TestStoreNoticeIsPaced(t *testing.T) {
	var out strings.Builder
	var waited time.Duration
	n := &storeNotice{out: &out, now: func() time.Time { return time.Unix(0, 0).Add(waited) }}
	for ; waited < 20*time.Second; waited += time.Second {
		w := client.StoreWait{Topic: "t", Partition: 3, Waited: waited}
		if waited >= 5*time.Second {
			w.Err = protocol.NewError(protocol.CodeNotReady, "down at %v", waited)
		}
		n.note(w)
	}
	got := strings.ReplaceAll(out.String(), "waiting for the object store to read partition 3 of topic t: ", "")
	if got != "the broker's download has not finished after 2s\ndown at 5s\ndown at 15s\n" {
		t.Errorf("printed:\n%s", &out)
	}
}
