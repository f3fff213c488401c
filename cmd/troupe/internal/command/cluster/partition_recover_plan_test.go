package cluster

import (
	"strings"
	"testing"

	"troupe/gateway/protocol"
)

// The damaged replica may hold acknowledged records that the intact one never received.
func TestRecoverAllSkipsPartitionWithFullerReplica(t *testing.T) {
	p := plannedRecovery{topic: "pets", RecoveryPlan: protocol.RecoveryPlan{State: protocol.RecoveryPossible, Node: 1}}
	if why := p.skipped(); why != "" {
		t.Errorf("skipped: %s", why)
	}
	p.Fuller = 2
	if !strings.Contains(p.skipped(), "pets/0 --accept-loss --from") {
		t.Errorf("with a fuller replica, skipped() = %q", p.skipped())
	}
}
