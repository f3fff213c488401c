package groups

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// TestAnyRequest sends valid and invalid requests of all kinds to groups of both kinds, while
// proposals fail and clients disconnect. Every request gets one response, and all invariants hold.
func TestAnyRequest(t *testing.T) {
	for seed := range uint64(20) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			h := newHost(t, Limits{Members: 5, Groups: 3, GroupBytes: 5000, Kept: time.Minute})
			h.c.Know(topics(18, 16, 17))
			h.paused = true
			r := &anything{host: h, random: rand.New(rand.NewPCG(seed, 17)), members: []string{"", "a", "b"}}
			for range 3000 {
				r.step()
			}
			h.paused = false
			h.c.Resign(partitions.ErrNotLeader)
			h.run()
			for n := range h.request {
				if h.answers[n+1] == nil {
					t.Errorf("request %d has no answer", n+1)
				}
			}
		})
	}
}

type anything struct {
	*host
	random  *rand.Rand
	members []string // ids that may be real
}

func pick[T any](r *anything, all ...T) T { return all[r.random.IntN(len(all))] }

func (r *anything) step() {
	switch p := r.random.IntN(100); {
	case p < 25 && len(r.taken) > 0:
		if r.random.IntN(10) > 0 {
			r.conclude()
			break
		}
		refused := r.taken[0]
		r.taken = r.taken[1:]
		r.c.Concluded(refused.Number, partitions.ProduceAnswer{Err: partitions.ErrDiskFull}, r.now)
	case p < 30 && len(r.enlists) > 0:
		r.enlisted(partitions.TransactionNumber(1+r.random.IntN(3)), pick(r, nil, nil, nil, partitions.ErrFencedProducer))
	case p < 45:
		r.pass(time.Duration(r.random.IntN(5)) * 50 * time.Millisecond)
	case p < 46:
		r.pass(time.Duration(r.random.IntN(20)) * time.Second)
	case p < 48 && r.request > 0:
		r.c.GiveUp(r.request - partitions.Request(r.random.IntN(min(int(r.request), 10))))
	case r.random.IntN(1000) == 0:
		r.failOver()
	default:
		n := r.send(r.draw())
		if a, joined := r.answers[n].(*ClassicJoined); joined && a.Member != "" {
			r.members = append(r.members, a.Member)
		}
	}
	r.run()
}

func (r *anything) draw() Request {
	group, member, instance := pick(r, "g", "g", "g", "h", "i", "j"), pick(r, r.members[max(0, len(r.members)-8):]...), pick(r, "", "", "x", "y")
	epoch, part := int32(r.random.IntN(4)-1), pick(r, first, second, other)
	if g := r.machine.Group(group); g != nil && r.random.IntN(3) > 0 {
		epoch = g.Epoch
		if len(g.Members) > 0 {
			m := pick(r, g.Members...)
			member, instance = m.ID, m.Instance
		}
	}
	switch r.random.IntN(26) {
	case 0, 1, 2:
		q := joinRequest(member, pick(r, "range:1", "range:2", "sticky"), pick(r, "roundrobin", "", "range", "other"))
		q.Group, q.Instance, q.Named, q.Type = group, instance, r.random.IntN(2) == 0, pick(r, "consumer", "consumer", "other")
		if r.random.IntN(4) > 0 {
			for i := range q.Protocols {
				q.Protocols[i].Metadata = subscriptionOf(topics(18, 16, 17), "topic-t16", []id.Partition{part}[:r.random.IntN(2)], epoch)
			}
		}
		return q
	case 3, 4:
		return &ClassicSync{Group: group, Member: member, Instance: instance, Epoch: epoch, Assignments: []Assigned{{member, make([]byte, r.random.IntN(500))}}}
	case 5:
		return &ClassicBeat{Group: group, Member: member, Instance: instance, Epoch: epoch}
	case 6, 7, 8:
		return &Beat{
			Group: group, Member: member, Instance: instance, Epoch: pick(r, epoch, 0), Session: pick[int32](r, 0, 10_000), Topics: []id.Topic{"topic-t16", "topic-t17"}[:r.random.IntN(3)],
			Owned: []id.Partition{part}[:r.random.IntN(2)], Wait: int32(r.random.IntN(2) * 1000),
		}
	case 9:
		return &Leave{Group: group, Members: []Leaving{{Member: member}, {Instance: instance}}}
	case 10:
		return &CommitOffsets{Group: group, Member: member, Instance: instance, Epoch: epoch, Offsets: []Commit{{Partition: part, Offset: 3}}}
	case 11:
		return pick[Request](r, &Delete{Group: group}, &DeleteOffsets{Group: group, Partitions: []id.Partition{part}})
	case 12:
		return pick[Request](r, &Describe{Group: group}, &List{}, &FetchOffsets{Group: group, All: true, Pending: PendingPolicy(r.random.IntN(3))})
	case 13, 14:
		q := inTransaction(id.Producer(r.random.IntN(3)), part, 4)
		q.Group, q.Member, q.Instance, q.Epoch = group, member, instance, epoch
		return q
	case 15:
		return marker(id.Producer(r.random.IntN(3)), partitions.TransactionNumber(r.random.IntN(4)), pick(r, true, false))
	case 16, 17, 18, 19:
		return &ShareBeat{
			Group: pick(r, group, "j"), Member: member, Epoch: pick(r, epoch, 0, 0, EpochLeaves), Rack: pick(r, "", "r"),
			Topics: []id.Topic{"topic-t16", "topic-t17"}[:r.random.IntN(3)], SameTopics: r.random.IntN(4) == 0,
		}
	case 20, 21, 22, 23, 24:
		q := &StreamsBeat{
			Group: pick(r, group, "i"), Member: member, Instance: instance, Process: pick(r, "", "p", "q"),
			Epoch: pick(r, epoch, epoch, 0, 0, EpochLeaves, EpochAway), Shutdown: r.random.IntN(20) == 0,
			Tasks: pick(r, nil, &NamedAssignment{}, &NamedAssignment{Active: []NamedTasks{{"0", []int32{1, 0}}}}),
		}
		if q.Epoch == 0 {
			source := pick[id.Topic](r, "topic-t16", "topic-t16", "topic-t17")
			q.Topology = &Topology{Subtopologies: []Subtopology{{ID: "0", Sources: []id.Topic{source}}}}
		}
		return q
	default:
		known := topics(18, pick(r, [][]id.TopicID{{16}, {16, 17}, {17}}...)...)
		known.Level = catalog.NewestLevel
		r.c.Know(known)
		return &Describe{Group: group}
	}
}
