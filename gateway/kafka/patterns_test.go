package kafka

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/exchange"
	"troupe/partitions/groups"
)

func TestPatternsCountAgainstTheMemoryBudget(t *testing.T) {
	b := newScripted(t, func(groups.Request) groups.Answer { return &groups.Beaten{} })
	for name, c := range map[string]struct {
		pattern         string
		full            bool // the budget has no room
		list, heartbeat int16
	}{
		"simple":      {"a.*", false, codeNone, codeNone},
		"too long":    {strings.Repeat("a", 5000), false, codeInvalidPattern, codeInvalidPattern},
		"too complex": {"(?:" + strings.Repeat("a", 900) + "){1000}", false, codeInvalidPattern, codeInvalidPattern},
		"no memory":   {strings.Repeat("a", 4000), true, codeCoordinatorLoading, codeCoordinatorNotAvailable},
	} {
		l := newLine(t, b)
		if limit := (exchange.Limits{}).WithDefaults().InflightBytesInAll; c.full && !l.shared.Bytes.Hold().Try(limit-1<<20) {
			t.Fatal("cannot fill the budget")
		}
		used := l.shared.Bytes.Used()
		list := kmsg.NewPtrListTransactionsRequest()
		list.Version, list.TransactionalIDPattern = 2, &c.pattern
		if got := l.roundTrip(list).(*kmsg.ListTransactionsResponse).ErrorCode; got != c.list {
			t.Errorf("%s: ListTransactions returned code %d, want %d", name, got, c.list)
		}
		beat := kmsg.NewPtrConsumerGroupHeartbeatRequest()
		beat.Version, beat.Group, beat.MemberID, beat.SubscribedTopicRegex = 1, "g", "m", &c.pattern
		if got := l.roundTrip(beat).(*kmsg.ConsumerGroupHeartbeatResponse).ErrorCode; got != c.heartbeat {
			t.Errorf("%s: ConsumerGroupHeartbeat returned code %d, want %d", name, got, c.heartbeat)
		}
		if leaked := l.shared.Bytes.Used() - used; leaked != 0 {
			t.Errorf("%s: %d bytes are still held", name, leaked)
		}
	}
}
