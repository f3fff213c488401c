package client

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"troupe/gateway/protocol"
	"troupe/partitions/id"

	"github.com/google/go-cmp/cmp"
)

// twoClusters are clusters that take turns at one address. Both have a topic "t" with the same ID.
type twoClusters struct {
	first, second *fakeBroker
	current       atomic.Pointer[fakeBroker]
}

func newTwoClusters(t *testing.T) (*twoClusters, *Client) {
	s := &twoClusters{first: newFakeBroker("t", 2), second: newFakeBroker("t", 1)}
	s.first.cluster, s.second.cluster = 1, 2
	s.current.Store(s.first)
	t.Cleanup(s.second.closeConnections)
	return s, s.first.client(t, WithDialer(func(ctx context.Context, network, address string) (net.Conn, error) {
		return s.current.Load().dial(ctx, network, address)
	}))
}

func (s *twoClusters) switchTo(b *fakeBroker) {
	s.current.Swap(b).closeConnections()
	synctest.Wait()
}

func mustProduce(t *testing.T, c *Client, partition int32, value string) {
	t.Helper()
	if err := c.ProduceSync(t.Context(), (&Record{Topic: "t", Value: []byte(value)}).ToPartition(partition)); err != nil {
		t.Fatal(err)
	}
}

func checkStored(t *testing.T, b *fakeBroker, partition int, want ...string) {
	t.Helper()
	if d := cmp.Diff(want, b.values(t, "t", partition)); d != "" {
		t.Error(d)
	}
}

func TestRediscoveredPartitionGetsNewIdentity(t *testing.T) {
	for name, change := range map[string]func(*fakeBroker){
		"unknown topic":    func(b *fakeBroker) { delete(b.topics, "t") },
		"other topic ID":   func(b *fakeBroker) { b.create("t", 2) },
		"fewer partitions": func(*fakeBroker) {},
	} {
		t.Run(name, func(t *testing.T) {
			withFakeClock(t, func(t *testing.T) {
				s, c := newTwoClusters(t)
				change(s.second)
				mustProduce(t, c, 1, "a")
				for _, b := range []*fakeBroker{s.second, s.first} {
					s.switchTo(b)
					if _, err := c.topics.learn(t.Context(), "t"); err != nil && !errors.Is(err, protocol.CodeUnknownTopic) {
						t.Fatal(err)
					}
				}
				mustProduce(t, c, 1, "b")
				checkStored(t, s.first, 1, "a", "b")
			})
		})
	}
}

// Each cluster gives its first producer the same ID.
func TestIdentityStaysInItsCluster(t *testing.T) {
	for name, write := range map[string]func(*testing.T, *Client, id.Offset, string){
		"Produce": func(t *testing.T, c *Client, _ id.Offset, value string) { mustProduce(t, c, 0, value) },
		"ProduceExpect": func(t *testing.T, c *Client, end id.Offset, value string) {
			if err := c.ProduceExpect(t.Context(), "t", 0, end, &Record{Value: []byte(value)}); err != nil {
				t.Fatal(err)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			withFakeClock(t, func(t *testing.T) {
				s, c := newTwoClusters(t)
				other := s.first.client(t)
				mustProduce(t, other, 0, "a")
				mustProduce(t, other, 0, "b")
				s.switchTo(s.second)
				write(t, c, 0, "elsewhere")
				s.switchTo(s.first)
				write(t, c, 2, "c")
				checkStored(t, s.first, 0, "a", "b", "c")
			})
		})
	}
}

func TestUncertainBatchIsNotResentToAnotherCluster(t *testing.T) {
	withFakeClock(t, func(t *testing.T) {
		s, c := newTwoClusters(t)
		s.first.fault = func(int, *protocol.ProduceRequest) fault {
			s.current.Store(s.second)
			return fault{dropAfter: true}
		}
		err := c.ProduceSync(t.Context(), (&Record{Topic: "t", Value: []byte("a")}).ToPartition(0))
		if !errors.Is(err, ErrOutcomeUnknown) {
			t.Errorf("got %v, want an unknown outcome", err)
		}
		checkStored(t, s.first, 0, "a")
		checkStored(t, s.second, 0)
	})
}
