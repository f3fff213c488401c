package client

import (
	"math"
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/gateway/protocol"
)

func TestExpiredProducerSurvivesALostConnection(t *testing.T) {
	for name, produce := range map[string]func(*testing.T, *Client, *Record) error{
		"Produce": func(t *testing.T, c *Client, r *Record) error { return c.ProduceSync(t.Context(), r) },
		"ProduceExpect": func(t *testing.T, c *Client, r *Record) error {
			return c.ProduceExpect(t.Context(), "t", 0, r.Offset, r)
		},
	} {
		t.Run(name, func(t *testing.T) {
			withFakeClock(t, func(t *testing.T) {
				b := newFakeBroker("t", 1)
				b.fault = func(n int, _ *protocol.ProduceRequest) fault {
					if n == 2 {
						clear(b.topics["t"].partitions[0].producers)
					}
					return fault{dropBefore: n == 2, dropAfter: n == 3}
				}
				c := b.client(t)
				for _, r := range []*Record{
					{Topic: "t", Value: []byte("first")},
					{Topic: "t", Value: []byte("expired"), Offset: 1},
					{Topic: "t", Value: []byte("remembered"), Offset: 2},
				} {
					if err := produce(t, c, r); err != nil {
						t.Fatalf("%s: %v", r.Value, err)
					}
					pass(newEpochAfter)
				}
				if d := cmp.Diff([]string{"first", "expired", "remembered"}, b.values(t, "t", 0)); d != "" {
					t.Error(d)
				}
			})
		})
	}
}

func TestLastEpochNeedsANewIdentity(t *testing.T) {
	i, sequence := identity{producer: 7, epoch: math.MaxInt16}, int32(3)
	if cleared := new(lastUse).renew(&i, &sequence); !cleared || i != (identity{}) || sequence != 0 {
		t.Errorf("got %t, %+v, sequence %d", cleared, i, sequence)
	}
}
