package actors

import (
	"slices"
	"time"

	"troupe/partitions"
	"troupe/partitions/id"
)

const (
	// A broker is crowded if this many of its replicas need every tick, and its ticks are late.
	crowdedReplicas = 5000
	// Its next tick is then due after paceFactor times as long as the last one took, up to maxPace.
	paceFactor = 8
	maxPace    = 4 * time.Second
)

// tickPacer slows Raft's clock while a broker cannot afford the heartbeats of its awake replicas, as after a
// write to each of 30,000 partitions. Heartbeats would otherwise starve the writes, which the partitions must
// finish before they can sleep again.
//
// The broker's beats carry its pace, and its followers on other brokers take that pace for as long as the
// beats arrive. So they call no elections. The pacer belongs to the ticker.
type tickPacer struct {
	ticked int           // replicas that the last tick was for
	pace   time.Duration // between the replicas' ticks; 0 unless the broker is crowded
	next   time.Duration // monotonic time of their next one

	followed map[id.Node]time.Duration // the same for the followers of crowded brokers
	held     []id.Node                 // the brokers whose followers do not get this tick
}

// allows reports whether replicas get the tick at now. The ticker's turn waits behind those that the last
// tick has caused, so the interval since that one shows what they took.
func (p *tickPacer) allows(now, interval time.Duration) bool {
	switch {
	case p.ticked >= crowdedReplicas && interval > tickTime+tickTime/2:
		p.pace = min(paceFactor*interval, maxPace)
		p.next = now - interval + p.pace
	case p.ticked > 0 || now >= p.next+maxPace:
		p.pace = 0
	}
	p.ticked = 0
	return now >= p.next
}

// follow decides whose followers get the tick at now.
func (p *tickPacer) follow(peers []*peer, now time.Duration) {
	p.held = p.held[:0]
	for _, b := range peers {
		pace, c := time.Duration(b.pace.Load()), b.beats.Contact()
		switch {
		case pace == 0 || c.Silent > partitions.ElectionTicks || c.Crashed:
			delete(p.followed, b.node)
		case now < p.followed[b.node]:
			p.held = append(p.held, b.node)
		default:
			p.followed[b.node] = now + min(pace, maxPace)
		}
	}
}

// holds reports whether a replica does not get this tick, because its leader's broker is crowded.
func (p *tickPacer) holds(a *address) bool {
	return len(p.held) > 0 && slices.Contains(p.held, id.Node(a.sleep.leader.Load()))
}
