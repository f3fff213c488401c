package network

import (
	"encoding/binary"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"troupe/actors"
	"troupe/partitions/id"
	"troupe/simulation/internal/engine"
	"troupe/simulation/internal/fault"
	"troupe/simulation/timeline"
)

// listener is a broker that only receives.
type listener struct {
	got   []string
	up    map[id.Node]bool
	links int // the number of links established
	size  int // of the largest frame
}

func (l *listener) Receive(from id.Node, frame []byte) {
	l.size = max(l.size, len(frame))
	if len(frame) == 10 && frame[0] == 1 && frame[1] <= 2 {
		l.got = append(l.got, fmt.Sprintf("%d/%d:%d", from, frame[1], binary.LittleEndian.Uint64(frame[2:])))
	}
}

func (l *listener) Reachable(peer id.Node, up bool) {
	l.up[peer] = up
	if up {
		l.links++
	}
}

// numbered returns a frame of a kind (1 for replica messages) that contains a number.
func numbered(kind byte, number int) []byte {
	return binary.LittleEndian.AppendUint64([]byte{1, kind}, uint64(number))
}

type testNetwork struct {
	*Network
	listeners []*listener
	starts    []*engine.Life
}

func newTestNetwork(seed uint64, size int, weather Weather) *testNetwork {
	trace, plan := engine.NewTrace(nil), new(fault.Plan)
	s := engine.NewScheduler(engine.NewStreams(seed).Named("scheduler"), trace)
	t := &testNetwork{Network: New(size, s, engine.NewStreams(seed).Named("network"), trace, plan, weather, func() bool { return true })}
	for i := range size {
		t.listeners = append(t.listeners, &listener{up: map[id.Node]bool{}})
		t.starts = append(t.starts, &engine.Life{})
		t.Join(i, id.Node(i+1), t.starts[i], t.listeners[i])
	}
	t.run(time.Second)
	return t
}

func (t *testNetwork) run(d time.Duration) {
	t.scheduler.Run(t.scheduler.Now()+d, func() bool { return false })
}

// send sends a numbered request frame from one broker to another.
func (t *testNetwork) send(from, to, number int) bool {
	return t.Port(from).Send(id.Node(to+1), numbered(2, number))
}

func calm() Weather { return Weather{Latency: 5 * time.Millisecond, Slowest: time.Second} }

func TestNetworkDeliversOnceAndInOrder(t *testing.T) {
	n := newTestNetwork(1, 3, calm())
	var want []string
	for i := range 100 {
		if !n.send(0, 1, i) {
			t.Fatal("a link that stands refuses")
		}
		want = append(want, fmt.Sprintf("1/2:%d", i))
	}
	n.run(time.Second)
	if diff := cmp.Diff(want, n.listeners[1].got); diff != "" {
		t.Errorf("arrived (-want +got):\n%s", diff)
	}
	if len(n.listeners[2].got) > 0 || n.Port(0).Send(99, numbered(2, 0)) {
		t.Error("a frame went to somebody else")
	}
}

func TestOnlyReplicaMessagesAreDoubledOrOvertaken(t *testing.T) {
	w := calm()
	w.Doubled, w.Overtakes = 3000, 3000
	n := newTestNetwork(2, 2, w)
	for i := range 200 {
		n.send(0, 1, i)
		n.Port(0).Send(2, numbered(1, i))
	}
	n.run(time.Minute)
	var requests []string
	seen := map[string]int{}
	for _, got := range n.listeners[1].got {
		seen[got]++
		if got[2] == '2' {
			requests = append(requests, got)
		}
	}
	for i, got := range requests {
		if want := fmt.Sprintf("1/2:%d", i); got != want {
			t.Fatalf("request %d is %s, want %s", i, got, want)
		}
	}
	if n.plan.Faults[fault.DoubledFrame] == 0 || n.plan.Faults[fault.OvertakingFrame] == 0 || len(requests) != 200 || len(seen) != 400 {
		t.Errorf("%d requests, %d frames, faults %v", len(requests), len(seen), n.plan.Faults)
	}
}

func TestCutNetworkIsSilentUntilItHeals(t *testing.T) {
	n := newTestNetwork(3, 3, calm())
	s := shape{kind: fault.CutAlone, pairs: [][2]int{{0, 1}, {1, 0}, {0, 2}, {2, 0}}}
	n.cut(s)
	if !n.send(0, 1, 1) {
		t.Error("the sender knows of the cut at once")
	}
	n.send(1, 2, 2)
	n.run(20 * time.Second) // the network partition ends by itself
	if diff := cmp.Diff(map[id.Node]bool{2: true, 3: true}, n.listeners[0].up); diff != "" {
		t.Errorf("the links of the lonely one afterwards (-want +got):\n%s", diff)
	}
	if len(n.listeners[1].got) > 0 || len(n.listeners[2].got) != 1 {
		t.Errorf("arrived %v and %v", n.listeners[1].got, n.listeners[2].got)
	}
	n.send(0, 1, 3)
	n.run(time.Second)
	if diff := cmp.Diff([]string{"1/2:3"}, n.listeners[1].got); diff != "" {
		t.Errorf("arrived after the cut (-want +got):\n%s", diff)
	}
}

func TestPausedBrokerGetsItsFramesLater(t *testing.T) {
	n := newTestNetwork(4, 2, calm())
	n.scheduler.Pause(n.starts[1])
	var want []string
	for i := range 20 {
		n.send(0, 1, i)
		want = append(want, fmt.Sprintf("1/2:%d", i))
	}
	n.run(time.Second)
	if len(n.listeners[1].got) > 0 {
		t.Error("a paused broker hears")
	}
	n.scheduler.Resume(n.starts[1])
	n.run(time.Second)
	if diff := cmp.Diff(want, n.listeners[1].got); diff != "" {
		t.Errorf("arrived (-want +got):\n%s", diff)
	}
}

func TestDeadBrokerIsNoticedAndForgotten(t *testing.T) {
	n := newTestNetwork(5, 2, calm())
	n.send(0, 1, 1)
	n.starts[1].End()
	n.Leave(1, true)
	if !n.send(0, 1, 2) {
		t.Error("the sender knows of the death at once")
	}
	n.run(10 * time.Second)
	if n.send(0, 1, 3) || n.listeners[0].up[2] {
		t.Error("the sender never learns")
	}
	n.starts[1] = &engine.Life{}
	n.Join(1, 2, n.starts[1], n.listeners[1])
	n.run(time.Second)
	n.send(0, 1, 4)
	n.run(time.Second)
	if diff := cmp.Diff([]string{"1/2:4"}, n.listeners[1].got); diff != "" {
		t.Errorf("arrived in the next life (-want +got):\n%s", diff)
	}
}

func TestNetworkFaultsAllHappenAndHeal(t *testing.T) {
	n := newTestNetwork(6, 5, Weather{
		Latency: 20 * time.Millisecond, Slowest: time.Second, Slow: 100, Lost: 100, Doubled: 100, Overtakes: 300, Broken: 1000,
		CutEvery: 3 * time.Second, ClogEvery: 2 * time.Second, LoseEvery: time.Second,
	})
	trouble, instance := true, &engine.Life{}
	n.injecting = func() bool { return trouble }
	var again func(time.Duration, func())
	again = func(mean time.Duration, f func()) {
		n.scheduler.At(instance, time.Duration(n.random.Int64N(int64(2*mean))), func() {
			if trouble {
				f()
				again(mean, f)
			}
		})
	}
	n.Trouble(again, Leaders{Leading: func() int { return 3 }, AwaitSuccessor: func(_ int, then func()) { then() }})
	sent := 0
	for range 3000 {
		i, j := n.Pair()
		sent++
		n.Port(i).Send(id.Node(j+1), numbered(byte(1+sent%2), sent))
		n.run(20 * time.Millisecond)
	}
	for f := fault.SlowFrame; f < fault.Blackout; f++ {
		if n.plan.Faults[f] == 0 {
			t.Errorf("%v never happened", f)
		}
	}
	trouble = false
	n.Heal()
	n.run(5 * time.Second)
	for i, l := range n.listeners {
		if l.size > actors.MaxFrameBytes+1 {
			t.Errorf("station %d was given %d bytes at once", i, l.size)
		}
		before := len(l.got)
		for j := range n.listeners {
			if i != j && !n.send(j, i, 0) {
				t.Errorf("no link from %d to %d after all healed", j, i)
			}
		}
		n.run(time.Second)
		if got := len(l.got) - before; got != 4 {
			t.Errorf("station %d got %d of 4 frames after all healed", i, got)
		}
	}
}

func TestIsolationIsRecordedForTheSmallerSide(t *testing.T) {
	r := timeline.NewRecorder(timeline.Options{Keep: true})
	n := newTestNetwork(1, 3, calm())
	n.trace.Attach(func() time.Duration { return 0 }, nil, r)
	n.Block([][2]int{{0, 1}, {1, 0}, {0, 2}})
	n.Heal()
	want := []timeline.Event{
		{Kind: timeline.KindIsolate, Source: "broker-a", What: "isolated", Detail: "from broker-b, broker-c (cannot send)"},
		{Kind: timeline.KindRejoin, Source: "broker-a", What: "reconnected"},
	}
	if got := r.Events(); !slices.Equal(got, want) {
		t.Errorf("the events are %v, want %v", got, want)
	}
}
