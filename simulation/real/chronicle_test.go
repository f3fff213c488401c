package real

import (
	"testing"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/simulation/oracle"
)

// A quarantined replica reports the end of its own log, and marks the response as DAMAGED.
func TestOnlyADamagedReplicaMayLowerTheHighWatermark(t *testing.T) {
	for want, err := range map[string]error{"watermark-fell": nil, "": protocol.CodeDamaged} {
		c := newChronicle(func() {})
		records := []client.Record{{Value: c.send(1, 0, 0).Values[0].Encode(0)}}
		c.poll(2, c.now(), 0, &client.Fetched{Records: records, HighWatermark: 2})
		c.poll(2, c.history.Polls[0].Completed+1, 0, &client.Fetched{Records: records, HighWatermark: 1, Err: err})
		got := ""
		if v := oracle.New(&c.history, nil).Anomaly(false); v != nil {
			got = v.Invariant
		}
		if got != want {
			t.Errorf("error %v: violated invariant %q, want %q", err, got, want)
		}
	}
}
