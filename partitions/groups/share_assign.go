package groups

import (
	"math"
	"slices"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// MinShare is how many partitions of each of its topics a share group's member gets at least, so
// that one slow member does not leave a partition unread.
const MinShare = 8

// shareRevision builds the next state of a share group.
type shareRevision struct {
	stored       *Group          // never nil
	next         Group           // its Left is set while the assignment is outdated
	changed      map[string]bool // by member ID
	resubscribed bool
	bytes        int // the sum of shareSize
}

func newShareRevision(name string, stored *Group) *shareRevision {
	if stored == nil {
		stored = &Group{Name: name, Kind: Share}
	}
	r := &shareRevision{stored: stored, next: stored.copy(), changed: map[string]bool{}}
	for i := range stored.Members {
		r.bytes += stored.Members[i].shareSize()
	}
	return r
}

// shareSize is the size of a member with MinShare partitions of each topic. Larger shares add up to
// no more than the cluster's partitions, which fit a batch beside Limits.GroupBytes.
func (m *Member) shareSize() int {
	return m.size() + partitionBytes*(MinShare*len(m.Topics)-len(m.Target))
}

// assign gives the members their partitions. Those whose partitions change enter the next epoch.
func (r *shareRevision) assign(s *catalog.State) {
	for i, target := range shareTargets(r.next.Members, s) {
		if m := &r.next.Members[i]; !slices.Equal(m.Target, target) {
			m.Target, m.Epoch, r.changed[m.ID] = target, r.stored.Epoch+1, true
		}
	}
	r.next.Left = false
}

// change returns the command that leads to the next state, or nil if that equals the stored one.
func (r *shareRevision) change() *change {
	if len(r.changed) == 0 && r.next.Left == r.stored.Left {
		return nil
	}
	k := r.next.next()
	k.Kind = Share
	if r.stored.Left && !r.next.Left {
		k.Epoch++
	}
	for _, m := range r.next.Members {
		if r.changed[m.ID] {
			k.Put, k.Epoch = append(k.Put, m), max(k.Epoch, m.Epoch)
		}
	}
	return k
}

// shareTargets returns the ordered partitions of each member.
func shareTargets(members []Member, s *catalog.State) [][]id.Partition {
	subscribers := map[id.TopicID][]int{}
	for i := range members {
		for _, name := range members[i].Topics {
			if topic := s.ByName.At(name); topic >= catalog.FirstUserTopic {
				subscribers[topic] = append(subscribers[topic], i)
			}
		}
	}
	targets := make([][]id.Partition, len(members))
	for _, topic := range sorted(subscribers) {
		shares := make([][]int32, len(subscribers[topic]))
		for n, i := range subscribers[topic] {
			had := members[i].Target
			first, _ := slices.BinarySearchFunc(had, id.Partition{Topic: topic}, id.Partition.Compare)
			for ; first < len(had) && had[first].Topic == topic; first++ {
				shares[n] = append(shares[n], had[first].Number)
			}
		}
		spread(shares, len(s.Topics.At(topic).Partitions))
		for n, i := range subscribers[topic] {
			for _, number := range shares[n] {
				targets[i] = append(targets[i], id.Partition{Topic: topic, Number: number})
			}
		}
	}
	return targets
}

// spread changes the members' shares of one topic, and keeps as much of them as it can. Afterwards
// all are sorted and have the same size, every partition has a member, and the partitions' numbers
// of members differ by at most 1.
func spread(shares [][]int32, partitions int) {
	size := min(partitions, max(MinShare, (partitions+len(shares)-1)/len(shares)))
	s := spreading{shares: shares, members: make([]int, partitions), held: make([]bool, partitions)}
	for i, share := range shares {
		shares[i] = share[:min(len(share), size)]
		for _, p := range shares[i] {
			s.members[p]++
		}
	}
	total := size * len(shares)
	low, high := total/partitions, (total+partitions-1)/partitions
	for _, bound := range []int{low, high, math.MaxInt} {
		s.pass(bound, func(share []int32) []int32 {
			for len(share) < size {
				p, ok := s.take()
				if !ok {
					break
				}
				share = append(share, p)
			}
			return share
		})
	}
	for _, bound := range []int{low, high} {
		s.pass(bound, s.replaceCrowded)
	}
	for _, share := range shares {
		slices.Sort(share)
	}
}

// spreading is the state of spread.
type spreading struct {
	shares  [][]int32
	members []int  // by partition: how many shares have it
	held    []bool // by partition: whether the current share has it
	bound   int
	under   []int32 // a queue of the partitions with fewer members than bound
}

// pass replaces each share with what revise returns for it.
func (s *spreading) pass(bound int, revise func(share []int32) []int32) {
	s.bound, s.under = bound, nil
	for p, members := range s.members {
		if members < bound {
			s.under = append(s.under, int32(p))
		}
	}
	for i := 0; i < len(s.shares) && len(s.under) > 0; i++ {
		for _, p := range s.shares[i] {
			s.held[p] = true
		}
		s.shares[i] = revise(s.shares[i])
		for _, p := range s.shares[i] {
			s.held[p] = false
		}
	}
}

// take returns the next partition below the bound that the current share lacks, and counts it.
func (s *spreading) take() (p int32, ok bool) {
	for n := len(s.under); n > 0 && !ok; n-- {
		p, s.under = s.under[0], s.under[1:]
		if ok = !s.held[p]; ok {
			s.held[p] = true
			s.members[p]++
		}
		if s.members[p] < s.bound {
			s.under = append(s.under, p)
		}
	}
	return p, ok
}

// replaceCrowded replaces a share's partitions above the bound with partitions below it.
func (s *spreading) replaceCrowded(share []int32) []int32 {
	for i, crowded := range share {
		if s.members[crowded] <= s.bound {
			continue
		}
		p, ok := s.take()
		if !ok {
			break
		}
		share[i], s.held[crowded] = p, false
		s.members[crowded]--
	}
	return share
}
