package cli

import (
	"fmt"
	"strings"
	"testing"

	"troupe/gateway/protocol"
)

// TestCauseComesFirst checks the wording of an error from a cluster that has lost its majority.
func TestCauseComesFirst(t *testing.T) {
	refused := protocol.NewError(protocol.CodeNotLeader, "2 of 3 brokers are down: topic %q: no leader is known", "pets")
	got := Explain(fmt.Errorf("create topic pets: %w", refused), "127.0.0.1:1").Error()
	if !strings.HasPrefix(got, "2 of 3 brokers are down: create topic pets: NOT_LEADER: topic \"pets\": no leader") {
		t.Error(got)
	}
}
