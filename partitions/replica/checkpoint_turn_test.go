package replica

import "testing"

func TestCheckpointWaitsForALimitedTime(t *testing.T) {
	var turn checkpointTurn
	never := func() bool { return false }
	turn.request(never)
	for tick := 1; tick <= 3*maxTurnTicks; tick++ {
		if got := turn.tick(never); got != (tick == maxTurnTicks) {
			t.Fatalf("tick %d returned %v", tick, got)
		}
	}
}
