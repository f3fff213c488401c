package simulation

import (
	"testing"
	"time"

	"troupe/simulation/testenv"
)

// withoutKeys keeps seeds as they were before the simulator had that workload.
var withoutKeys = map[string]string{keyEntry.name: "never"}

// wantPass replays a seed that has failed.
func wantPass(t *testing.T, seed uint64, nodes int) {
	t.Helper()
	testenv.Long(t)
	if !apart(t) {
		return
	}
	if r := Run(Config{Seed: seed, Nodes: nodes, Length: 20 * time.Second, Modes: withoutKeys}); r.Violation != nil {
		t.Errorf("%v\nreplay: %s", r.Violation, r.Replay())
	}
}

// A quarantined partition rejects a repeated marker, so the producer's next transaction stays open in a
// sound one.
func TestCompactionEndsAtAStuckTransaction(t *testing.T) { wantPass(t, 113400176, 1) }

// A restored catalog leader commits a reassignment that the abandoned history had replaced.
func TestRestoredTailReassignsWithAUsedID(t *testing.T) { wantPass(t, 113300137, 5) }

// A broker that has not seen a queue's schedule yet, and cannot refresh its catalog, gets a member's heartbeat.
func TestStaleBrokerRefusesNoShareMember(t *testing.T) { wantPass(t, 114301808, 5) }

// A broker leaves the cluster just after the final test of deletions has sent it a command.
func TestDeletionOfAnACLOutlastsItsBroker(t *testing.T) { wantPass(t, 114400146, 4) }

// The last passes have over a megabyte to compact, at 16 KiB/s.
func TestCompactionFinishesAtTheLowestRate(t *testing.T) { wantPass(t, 114500198, 1) }

// The initial checkpoint of a log that does not start at offset 0 is damaged.
func TestDamagedInitialCheckpointHidesTheFirstOffset(t *testing.T) { wantPass(t, 118000367, 5) }

// The restored catalog has completed a move of two replicas, and all restored logs are from before it.
func TestRestoredLogsMissAMove(t *testing.T) { wantPass(t, 120001054, 5) }

// A disk error during the repair of a quarantined log poisons it.
func TestRepairReopensAPoisonedLog(t *testing.T) { wantPass(t, 121000155, 4) }
