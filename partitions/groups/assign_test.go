package groups

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/partitions/id"
)

var assignors = []string{AssignSticky, AssignRange, AssignRoundRobin}

// evenly returns an input in which all members have the same subscription.
func evenly(members int, topics ...int32) *assignInput {
	d := &assignInput{subscriptions: make([][]int32, 1), members: make([]subscriber, members)}
	for t, n := range topics {
		d.topics = append(d.topics, topicInfo{id.TopicID(16 + t), n})
		d.subscriptions[0] = append(d.subscriptions[0], int32(t))
	}
	return d
}

// randomInput generates members with different subscriptions, some empty, and arbitrary previous
// partitions.
func randomInput(r *rand.Rand, members, topics, partitions int) *assignInput {
	d := &assignInput{members: make([]subscriber, r.IntN(members+1))}
	for t := range r.IntN(topics + 1) {
		d.topics = append(d.topics, topicInfo{id.TopicID(16 + 3*t), int32(r.IntN(partitions + 1))})
	}
	for range 1 + r.IntN(3) {
		var s []int32
		for t := range d.topics {
			if r.IntN(3) > 0 {
				s = append(s, int32(t))
			}
		}
		d.subscriptions = append(d.subscriptions, s)
	}
	for m := range d.members {
		d.members[m].subscription = r.IntN(len(d.subscriptions))
	}
	for topic := range topics + 1 {
		for n := range partitions + 1 {
			if m := r.IntN(members + 2); m < len(d.members) {
				d.members[m].previous = append(d.members[m].previous, id.Partition{Topic: id.TopicID(16 + 3*topic), Number: int32(n)})
			}
		}
	}
	return d
}

// reads reports whether a partition exists and a member subscribes to it.
func (d *assignInput) reads(m int, p id.Partition) bool {
	return slices.ContainsFunc(d.subscriptions[d.members[m].subscription], func(t int32) bool {
		return d.topics[t].id == p.Topic && p.Number < d.topics[t].partitions
	})
}

// kept counts the partitions that stay where they were.
func (d *assignInput) kept(shares [][]id.Partition) (n int) {
	for m, share := range shares {
		for _, p := range share {
			if slices.Contains(d.members[m].previous, p) {
				n++
			}
		}
	}
	return n
}

func TestEveryPartitionHasOneReader(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 1000 {
		d := randomInput(r, 8, 5, 9)
		for _, assignor := range assignors {
			shares := d.assign(assignor)
			if again := d.assign(assignor); !cmp.Equal(shares, again) {
				t.Fatalf("%s: %+v has two answers: %v and %v", assignor, d, shares, again)
			}
			readers := map[id.Partition]int{}
			for m, share := range shares {
				if !slices.IsSortedFunc(share, id.Partition.Compare) {
					t.Fatalf("%s: unordered: %v", assignor, share)
				}
				for _, p := range share {
					readers[p]++
					if !d.reads(m, p) {
						t.Fatalf("%s: %+v: member %d is not subscribed to %v", assignor, d, m, p)
					}
				}
			}
			for _, topic := range d.topics {
				for n := range topic.partitions {
					p, want := id.Partition{Topic: topic.id, Number: n}, 0
					for m := range d.members {
						if d.reads(m, p) {
							want = 1
						}
					}
					if readers[p] != want {
						t.Fatalf("%s: %+v: %v has %d readers, not %d", assignor, d, p, readers[p], want)
					}
				}
			}
		}
	}
}

func TestStickyIsEven(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	for range 1000 {
		d := randomInput(r, 8, 5, 9)
		shares := d.assign(AssignSticky)
		// passes[a][b] is set if a can give up a partition so that b ends with one more.
		passes := make([][]bool, len(shares))
		for a := range shares {
			passes[a] = make([]bool, len(shares))
			for b := range shares {
				passes[a][b] = slices.ContainsFunc(shares[a], func(p id.Partition) bool { return d.reads(b, p) })
			}
		}
		for by := range shares {
			for a := range shares {
				for b := range shares {
					passes[a][b] = passes[a][b] || passes[a][by] && passes[by][b]
				}
			}
		}
		for a := range shares {
			for b := range shares {
				if passes[a][b] && len(shares[a]) > len(shares[b])+1 {
					t.Fatalf("%+v: %v: member %d could relieve member %d", d, shares, b, a)
				}
			}
		}
	}
}

func TestStickyMovesNoMoreThanItMust(t *testing.T) {
	r := rand.New(rand.NewPCG(5, 6))
	for range 500 {
		d := randomInput(r, 30, 5, 30)
		for m := range d.members {
			d.members[m].subscription = 0
		}
		shares := d.assign(AssignSticky)
		if len(shares) == 0 {
			continue
		}
		total, had := 0, make([]int, len(shares))
		for m, share := range shares {
			total += len(share)
			for _, p := range d.members[m].previous {
				if d.reads(m, p) {
					had[m]++
				}
			}
		}
		// Every member keeps up to the even share, and one more for each partition of the
		// remainder.
		each, odd, want := total/len(shares), total%len(shares), 0
		for _, n := range had {
			want += min(n, each)
			if n > each && odd > 0 {
				odd--
				want++
			}
		}
		if kept := d.kept(shares); kept != want {
			t.Fatalf("%+v: %d of %d partitions stayed, %d could", d, kept, total, want)
		}
		for m := range d.members {
			d.members[m].previous = shares[m]
		}
		if again := d.assign(AssignSticky); !cmp.Equal(shares, again) {
			t.Fatalf("%+v: an even division was changed to %v", d, again)
		}
	}
}

func TestRangeHasEqualNumbersMeet(t *testing.T) {
	shares := evenly(3, 5, 5, 2).assign(AssignRange)
	want := "[[t16/0 t16/1 t17/0 t17/1 t18/0] [t16/2 t16/3 t17/2 t17/3 t18/1] [t16/4 t17/4]]"
	if got := fmt.Sprint(shares); got != want {
		t.Errorf("%s, not %s", got, want)
	}
}

func TestRoundRobinDealsOneByOne(t *testing.T) {
	shares := evenly(2, 3, 2).assign(AssignRoundRobin)
	want := "[[t16/0 t16/2 t17/1] [t16/1 t17/0]]"
	if got := fmt.Sprint(shares); got != want {
		t.Errorf("%s, not %s", got, want)
	}
}

// BenchmarkDivide measures a whole change: a member joins a group that was settled, or all join at once.
func BenchmarkDivide(b *testing.B) {
	for _, size := range []struct{ members, topics int }{{100, 10}, {1000, 100}} {
		topics := slices.Repeat([]int32{100}, size.topics)
		settled := evenly(size.members-1, topics...)
		for m, share := range settled.assign(AssignSticky) {
			settled.members[m].previous = share
		}
		settled.members = append(settled.members, subscriber{})
		alone := evenly(size.members, topics...)
		alone.members[0].previous = slices.Concat(evenly(1, topics...).assign(AssignSticky)...)
		mixed := evenly(size.members, topics...) // of four subscriptions, each to half of the topics
		mixed.subscriptions = nil
		for n := range 4 {
			var s []int32
			for t := range topics {
				if (t/(n+1))%2 == 0 {
					s = append(s, int32(t))
				}
			}
			mixed.subscriptions = append(mixed.subscriptions, s)
		}
		for m := range mixed.members {
			mixed.members[m].subscription = m * m % 4
		}
		for _, c := range []struct {
			name, assignor string
			*assignInput
		}{
			{"one joins", AssignSticky, settled}, {"all join one", AssignSticky, alone}, {"all join", AssignSticky, evenly(size.members, topics...)},
			{"mixed", AssignSticky, mixed}, {"range", AssignRange, settled}, {"round-robin", AssignRoundRobin, settled},
		} {
			b.Run(fmt.Sprintf("%d members/%s", size.members, c.name), func(b *testing.B) {
				b.ReportAllocs()
				for b.Loop() {
					c.assign(c.assignor)
				}
			})
		}
	}
}

// TestStickyAgainstAllDivisions compares small assignments with all alternatives. None is more
// balanced, and in total they move barely more than necessary.
func TestStickyAgainstAllDivisions(t *testing.T) {
	r := rand.New(rand.NewPCG(7, 8))
	stayed, could := 0, 0
	for range 5000 {
		d := randomInput(r, 5, 3, 3)
		shares := d.assign(AssignSticky)
		var given []id.Partition
		squares := 0 // the fewer the squares of all shares add up to, the more even they are
		for _, share := range shares {
			given = append(given, share...)
			squares += len(share) * len(share)
		}
		if len(given) > 7 {
			continue
		}
		kept := d.kept(shares)
		best, count := kept, make([]int, len(shares))
		var try func(left []id.Partition, squaresNow, keptNow int)
		try = func(left []id.Partition, squaresNow, keptNow int) {
			switch {
			case squaresNow > squares:
				return
			case len(left) == 0 && squaresNow < squares:
				t.Fatalf("%+v: %v is less even than another division", d, shares)
			case len(left) == 0:
				best = max(best, keptNow)
				return
			}
			for m := range d.members {
				if !d.reads(m, left[0]) {
					continue
				}
				stays := 0
				if slices.Contains(d.members[m].previous, left[0]) {
					stays = 1
				}
				count[m]++
				try(left[1:], squaresNow+2*count[m]-1, keptNow+stays)
				count[m]--
			}
		}
		try(given, 0, 0)
		stayed += kept
		could += best
	}
	if stayed*1000 < could*995 {
		t.Errorf("%d partitions stayed where they were, %d could", stayed, could)
	}
	t.Logf("%d partitions stayed where they were, %d could", stayed, could)
}
