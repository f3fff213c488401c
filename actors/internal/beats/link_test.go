package beats

import (
	"math/rand/v2"
	"testing"
	"time"

	"troupe/partitions"
)

// end is one broker. Its notices count up in their Round.
type end struct {
	Link
	incarnation  uint64
	posted, read uint64
	lost         int
}

func (e *end) post() {
	e.posted++
	e.Post(Notice{Round: e.posted})
}

func (e *end) receive(t *testing.T, b Beat) {
	e.Receive(&b, e.incarnation, func(notices []Notice, lost bool) {
		if lost {
			e.lost, e.read = e.lost+1, notices[0].Round-1
		}
		for _, n := range notices {
			if e.read++; n.Round != e.read {
				t.Fatalf("got notice %d, want %d", n.Round, e.read)
			}
		}
	})
}

// exchange runs one tick, and delivers the beats that pass.
func exchange(t *testing.T, a, b *end, now time.Duration, passes func(from *end) bool) {
	for _, ends := range [][2]*end{{a, b}, {b, a}} {
		from, to := ends[0], ends[1]
		from.Tick(1)
		if beat, due := from.Next(from.incarnation, now); due && passes(from) {
			to.receive(t, beat)
		}
	}
}

func always(*end) bool { return true }

func TestConfirmedTimeCoversEveryEarlierNotice(t *testing.T) {
	for seed := range uint64(20) {
		random := rand.New(rand.NewPCG(seed, 1))
		a, b := &end{incarnation: 3}, &end{incarnation: 5}
		postedBefore := map[time.Duration]uint64{}
		for now := time.Duration(1); now <= 600; now++ {
			for range random.IntN(3) * random.IntN(2) {
				a.post()
			}
			postedBefore[now] = a.posted
			exchange(t, a, b, now, func(*end) bool { return now > 550 || random.IntN(4) > 0 })
			if confirmed := b.Contact().Confirmed; b.read < postedBefore[confirmed] {
				t.Fatalf("seed %d: confirmed at %d with %d of %d notices", seed, confirmed, b.read, postedBefore[confirmed])
			}
		}
		if c := b.Contact(); b.read != a.posted || b.lost > 0 || c.Confirmed < 590 || c.Incarnation != 3 || len(a.queue) > 10 {
			t.Errorf("seed %d: read %d of %d, %d queued; %+v", seed, b.read, a.posted, len(a.queue), c)
		}
	}
}

func TestBeatWithSomeOfTheNoticesConfirmsNothing(t *testing.T) {
	a, b := &end{incarnation: 1}, &end{incarnation: 1}
	for range MaxNotices + 1 {
		a.post()
	}
	b.post()
	exchange(t, b, a, 7, always)
	if c := b.Contact(); b.read != MaxNotices || c.Confirmed != 0 {
		t.Fatalf("read %d of %d; %+v", b.read, a.posted, c)
	}
	exchange(t, a, b, 8, always)
	if c := b.Contact(); b.read != a.posted || c.Confirmed != 7 {
		t.Errorf("read %d of %d; %+v", b.read, a.posted, c)
	}
}

func TestOneDirectionDeliversNoticesOrIsSilent(t *testing.T) {
	a, b := &end{incarnation: 1}, &end{incarnation: 1}
	oneWay := func(from *end) bool { return from == a }
	for range 2*MaxNotices + 1 {
		a.post()
	}
	for range 10 {
		exchange(t, a, b, 1, oneWay)
	}
	if c := b.Contact(); b.read != a.posted || c.Silent > partitions.HeartbeatTicks {
		t.Fatalf("read %d of %d; %+v", b.read, a.posted, c)
	}
	a.post()
	exchange(t, a, b, 1, func(*end) bool { return false })
	for range 20 {
		exchange(t, a, b, 1, oneWay)
	}
	if c := b.Contact(); c.Silent < 20 {
		t.Errorf("beats count although a notice is missing: %+v", c)
	}
}

func TestOverflowIsReportedAsALoss(t *testing.T) {
	a, b := &end{incarnation: 1}, &end{incarnation: 1}
	a.post()
	exchange(t, a, b, 1, always)
	for range maxQueued + 5 {
		a.post()
	}
	if len(a.queue) > maxQueued {
		t.Fatalf("%d notices are queued", len(a.queue))
	}
	if exchange(t, a, b, 2, always); b.lost != 1 || b.read != a.posted {
		t.Errorf("%d losses; read %d of %d", b.lost, b.read, a.posted)
	}
}

func TestEarlierIncarnationsDoNotCount(t *testing.T) {
	old, next, b := &end{incarnation: 1}, &end{incarnation: 2}, &end{incarnation: 7}
	old.post()
	late, _ := old.Next(1, 1)
	next.Start()
	for range partitions.HeartbeatTicks {
		exchange(t, next, b, 1, always)
	}
	b.Tick(10)
	if b.receive(t, late); b.read != 0 || b.Contact().Incarnation != 2 || b.Contact().Silent < 10 {
		t.Errorf("read %d; %+v", b.read, b.Contact())
	}

	b.post() // what an earlier incarnation of b has received acknowledges nothing
	b.receive(t, Beat{Incarnation: 2, Heard: 6, Received: 1, Echo: 99})
	if len(b.queue) != 1 || b.Contact().Confirmed == 99 {
		t.Errorf("%d queued; %+v", len(b.queue), b.Contact())
	}
}
