package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// newGroupBroker returns a broker with a group and a topic of one partition with n records.
func newGroupBroker(t *testing.T, n int) *fakeBroker {
	b := newFakeBroker("t", 1)
	b.group = &fakeGroup{offsets: map[int32]id.Offset{}}
	b.fill(t, 0, n, 1)
	return b
}

// join joins the group with the shortest session timeout. The member is closed with the test.
func join(t *testing.T, c *Client, options ...GroupOption) *Group {
	t.Helper()
	g, err := c.Group(t.Context(), "g", []string{"t"}, append([]GroupOption{GroupSession(6 * time.Second)}, options...)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = g.Close() })
	return g
}

// next polls until there are records, and returns their offsets.
func next(t *testing.T, g *Group) (offsets []id.Offset) {
	t.Helper()
	fetches := g.Poll(t.Context())
	if err := fetches.Err(); err != nil {
		t.Fatal(err)
	}
	for r := range fetches.Records() {
		offsets = append(offsets, r.Offset)
	}
	return offsets
}

// setDown makes the broker unreachable, or reachable again.
func (b *fakeBroker) away(down bool) {
	b.mu.Lock()
	b.down = down
	b.mu.Unlock()
	if down {
		b.closeConnections()
	}
}

// GroupResume may take longer than a session. The member stays in the group, and consumes once it
// returns.
func TestGroupMemberThatTakesItsTime(t *testing.T) {
	withFakeClock(t, func(t *testing.T) {
		b := newGroupBroker(t, 5)
		tries := 0
		g := join(t, b.client(t), GroupResume(func(context.Context, string, int32) (Offset, error) {
			pass(20 * time.Second)
			tries++
			if tries == 1 {
				return 0, protocol.NewError(protocol.CodeUnknownTopic, "of the program's own")
			}
			return 3, nil
		}))
		if got := next(t, g); !slices.Equal(got, []id.Offset{3, 4}) {
			t.Errorf("read %v", got)
		}
		if b.group.expired > 0 || len(b.group.joined) != 1 {
			t.Errorf("%d sessions ended, joined as %v", b.group.expired, b.group.joined)
		}
	})
}

// A member without a response for a whole session stops consuming, and resumes when the broker is
// back.
func TestGroupMemberOutOfReach(t *testing.T) {
	for _, silence := range []time.Duration{5 * time.Second, 60 * time.Second} {
		t.Run(fmt.Sprint(silence), func(t *testing.T) {
			withFakeClock(t, func(t *testing.T) {
				b := newGroupBroker(t, 4)
				var lost []time.Duration
				start := time.Now()
				g := join(t, b.client(t), GroupManualCommit(), GroupRevoked(func(_ map[string][]int32, away bool) {
					if !away {
						t.Error("given up in order")
					}
					lost = append(lost, time.Since(start))
				}))
				fetches := g.Poll(t.Context())
				first := slices.Collect(fetches.Records())
				if err := g.Commit(t.Context(), first[1]); err != nil {
					t.Fatal(err)
				}
				b.away(true)
				pass(silence)
				synctest.Wait()
				outlived := silence < 6*time.Second
				if outlived != (len(lost) == 0) || !outlived && lost[0] > 8*time.Second {
					t.Errorf("lost its partition after %v", lost)
				}
				b.away(false)
				if err := g.Commit(t.Context(), first[2]); errors.Is(err, protocol.CodeUnknownMember) == outlived {
					t.Errorf("committed late: %v", err)
				}
				b.fill(t, 0, 1, 1)
				want := []id.Offset{4}
				if !outlived {
					want = []id.Offset{2, 3, 4}
				}
				if got := next(t, g); !slices.Equal(got, want) {
					t.Errorf("read %v, expected %v", got, want)
				}
			})
		})
	}
}

// A broker that was down for longer than a session restarts every session, so a member rejoins with
// the same ID.
func TestGroupMemberKeepsItsID(t *testing.T) {
	withFakeClock(t, func(t *testing.T) {
		b := newGroupBroker(t, 1)
		g := join(t, b.client(t))
		next(t, g)
		b.away(true)
		pass(time.Minute)
		b.mu.Lock()
		b.group.until = time.Now().Add(time.Minute)
		b.mu.Unlock()
		b.away(false)
		if got := next(t, g); !slices.Equal(got, []id.Offset{0}) { // it could not be committed
			t.Errorf("read %v", got)
		}
		if joined := b.group.joined; len(joined) < 2 || joined[0] != joined[len(joined)-1] {
			t.Errorf("joined as %v", joined)
		}
	})
}

// Close waits for an unreachable broker no longer than the request timeout, and reports the failed
// commit.
func TestGroupCloseWithoutBroker(t *testing.T) {
	withFakeClock(t, func(t *testing.T) {
		b := newGroupBroker(t, 2)
		g := join(t, b.client(t, WithRequestTimeout(10*time.Second)))
		next(t, g)
		g.markProcessed()
		b.away(true)
		start := time.Now()
		if err := g.Close(); !errors.Is(err, ErrUnreachable) && !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("closed with %v", err)
		}
		if took := time.Since(start); took > 10*time.Second {
			t.Errorf("took %v", took)
		}
		if err := g.Poll(t.Context()).Err(); !errors.Is(err, ErrClosed) {
			t.Errorf("polled after Close: %v", err)
		}
		if err := g.Close(); err != nil {
			t.Errorf("closed again: %v", err)
		}
	})
}

// After an early exit, the next loop continues with the next record. Only then does the last one
// count as processed.
func TestGroupRecordsGoOnBehindTheLast(t *testing.T) {
	withFakeClock(t, func(t *testing.T) {
		b := newGroupBroker(t, 6)
		g := join(t, b.client(t))
		var got []id.Offset
		for _, until := range []id.Offset{1, 3} {
			for r, err := range g.Records(t.Context()) {
				if err != nil {
					t.Fatal(err)
				}
				got = append(got, r.Offset)
				if r.Offset == until {
					break
				}
			}
			pass(2 * time.Second)
			b.mu.Lock()
			if committed := b.group.offsets[0]; committed != until {
				t.Errorf("left at %d, committed is %d", until, committed)
			}
			b.mu.Unlock()
		}
		got = append(got, next(t, g)...)
		if !slices.Equal(got, []id.Offset{0, 1, 2, 3, 4, 5}) {
			t.Errorf("read %v", got)
		}
	})
}

// If unconsumed records were deleted, the member reports that and continues with the first
// remaining record.
func TestGroupReadsOnAfterRetention(t *testing.T) {
	withFakeClock(t, func(t *testing.T) {
		b := newGroupBroker(t, 8)
		b.group.offsets[0] = 2
		b.topics["t"].partitions[0].start = 5
		g := join(t, b.client(t))
		if err := g.Poll(t.Context()).Err(); !errors.Is(err, protocol.CodeOffsetOutOfRange) {
			t.Fatalf("polled %v", err)
		}
		if got := next(t, g); !slices.Equal(got, []id.Offset{5, 6, 7}) {
			t.Errorf("read %v", got)
		}
	})
}

// A static member that restarts before its session has expired waits for its instance ID.
func TestGroupInstanceComesBackSoon(t *testing.T) {
	withFakeClock(t, func(t *testing.T) {
		b := newGroupBroker(t, 1)
		b.group.taken = time.Now().Add(4 * time.Second)
		if got := next(t, join(t, b.client(t), GroupInstance("one"))); !slices.Equal(got, []id.Offset{0}) {
			t.Errorf("read %v", got)
		}
		b.locked(func() { b.group.taken = time.Now().Add(time.Hour) })
		_, err := b.client(t).Group(t.Context(), "g", []string{"t"}, GroupInstance("one"))
		if !errors.Is(err, protocol.CodeInstanceInUse) {
			t.Errorf("joined as another instance that lives: %v", err)
		}
	})
}
