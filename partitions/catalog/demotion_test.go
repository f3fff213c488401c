package catalog

import (
	"encoding/hex"
	"strings"
	"testing"

	"troupe/partitions"
	"troupe/partitions/id"
)

// withDemotions returns a cluster of the brokers 7 and 8.
func withDemotions(t *testing.T) *story {
	s := booted(t)
	s.want(Raise{Level: Demotions - 1}, nil)
	s.want(Demote{Node: 7}, ErrLevel)
	s.want(Raise{Level: Demotions}, nil)
	s.want(Enlist{Node: 8, Level: Demotions}, nil)
	return s
}

func (s *story) wantDemotion(n id.Node, want Demotion) {
	s.t.Helper()
	if got := restored(s.t, s.machine).Nodes[n].Demotion; got != want {
		s.t.Errorf("broker %d has %+v, want %+v", n, got, want)
	}
}

func TestOperatorDemotesAllButOneBroker(t *testing.T) {
	s := withDemotions(t)
	s.want(Demote{Node: 9, On: true}, ErrUnknownNode)
	s.want(Demote{Node: 8, On: true, At: 1}, nil)
	s.want(Demote{Node: 8, On: true, At: 2}, nil)
	s.want(Demote{Node: 7, On: true}, ErrNodeInUse)
	s.want(MarkSlow{Node: 8}, ErrInvalidCommand)
	s.want(MarkSlow{}, nil)
	s.want(Enlist{Node: 8, Rack: "moved", Level: Demotions}, nil)
	s.wantDemotion(8, Demotion{Cause: partitions.DemotedByOperator, Since: 1})
	s.want(Demote{Node: 8}, nil)
	s.wantDemotion(8, Demotion{})
}

func TestAtMostOneBrokerIsSlow(t *testing.T) {
	s := withDemotions(t)
	s.want(MarkSlow{Node: 7, At: 1, Strikes: 1}, nil)
	s.want(MarkSlow{Node: 8, At: 3, Strikes: 2, Evidence: Slowness{300, 2, 3, 4}}, nil)
	s.wantDemotion(7, Demotion{Strikes: 1, SlowUntil: 3})
	got := hex.EncodeToString(restored(t, s.machine).Snapshot())
	if !strings.HasPrefix(got, "11") || !strings.HasSuffix(got, "0000"+"00000000"+"0106"+"0206"+"ac02020304"+"0200") {
		t.Errorf("the snapshot is %s", got)
	}
	s.want(Dismiss{Node: 8}, nil)
	s.wantDemotion(8, Demotion{})
	s.want(AlterSettings{Scope: ScopeCluster, Set: map[string]string{AutoDemotionEnable: "FALSE"}}, nil)
	s.want(MarkSlow{Node: 7}, ErrInvalidCommand)
}
