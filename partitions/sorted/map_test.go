package sorted

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
)

// TestMapsAreAsPlainOnes changes maps at random, and compares each with a built-in map and with its
// earlier versions.
func TestMapsAreAsPlainOnes(t *testing.T) {
	type version struct {
		m     Map[int, int]
		plain map[int]int
	}
	for seed := range uint64(8) {
		r := rand.New(rand.NewPCG(seed, 1))
		now := version{plain: map[int]int{}}
		var kept []version
		for step := range 6000 {
			k, removes := r.IntN(3000), step/1500%2 == 1
			if seed%4 == 0 {
				k = step % 3000
			}
			if r.IntN(10) > 0 == removes {
				now.m = now.m.Without(k)
				delete(now.plain, k)
			} else {
				now.m = now.m.With(k, step+1)
				now.plain[k] = step + 1
			}
			if step%500 == 499 {
				kept = append(kept, version{now.m, maps.Clone(now.plain)})
			}
		}
		for i, v := range kept {
			check(t, v.m)
			if got := maps.Collect(v.m.All()); !maps.Equal(got, v.plain) || v.m.Len() != len(v.plain) {
				t.Fatalf("seed %d: version %d has %d entries and a length of %d, want %d", seed, i, len(got), v.m.Len(), len(v.plain))
			}
			if keys := slices.Collect(v.m.Keys()); !slices.Equal(keys, slices.Sorted(maps.Keys(v.plain))) {
				t.Fatalf("seed %d: version %d: keys %v", seed, i, keys)
			}
			near := 0
			if keys := slices.Sorted(maps.Keys(v.plain)); len(keys) > 0 {
				near = v.plain[keys[0]]
			}
			for k := range 3000 {
				if has(v.plain, k) {
					near = v.plain[k]
				}
				if got := v.m.Nearest(k); got != near {
					t.Fatalf("seed %d: version %d: near %d is %d, want %d", seed, i, k, got, near)
				}
				if got, found := v.m.Get(k); got != v.plain[k] || found != has(v.plain, k) {
					t.Fatalf("seed %d: version %d: %d is %d, %t", seed, i, k, got, found)
				}
			}
			for _, w := range kept {
				differ(t, v.m, w.m, v.plain, w.plain)
			}
		}
	}
}

// check verifies the invariants of a map.
func check(t *testing.T, m Map[int, int]) {
	t.Helper()
	for i, c := range m.chunks {
		if n := len(c.keys); n == 0 || n > maxChunk || n != len(c.values) || c.keys[0] != m.first[i] || !slices.IsSorted(c.keys) {
			t.Fatalf("chunk %d of %d entries begins at %d", i, n, m.first[i])
		}
		if i > 0 && (m.chunks[i-1].keys[len(m.chunks[i-1].keys)-1] >= c.keys[0] || len(m.chunks[i-1].keys)+len(c.keys) <= maxChunk/2) {
			t.Fatalf("chunks %d and %d overlap, or should be one", i-1, i)
		}
	}
}

func differ(t *testing.T, a, b Map[int, int], was, is map[int]int) {
	t.Helper()
	var want []int
	for k := range 3000 {
		if was[k] != is[k] {
			want = append(want, k)
		}
	}
	if got := slices.Collect(Differing(a, b)); !slices.Equal(got, want) {
		t.Fatalf("%v differ, want %v", got, want)
	}
}

func has(m map[int]int, k int) bool {
	_, found := m[k]
	return found
}

func TestLoopsEndEarly(t *testing.T) {
	m := Map[int, int]{}.With(1, 1).With(2, 2)
	n := 0
	for range m.All() {
		n++
		break
	}
	for range m.Keys() {
		n++
		break
	}
	for range m.Values() {
		n++
		break
	}
	for range Differing(m, Map[int, int]{}.With(2, 3).With(4, 1)) {
		n++
		break
	}
	if n != 4 {
		t.Fatalf("%d loops ran once", n)
	}
}

func BenchmarkMap(b *testing.B) {
	for _, n := range []int{10, 10_000, 50_000} {
		var m Map[uint64, *int]
		names := Map[string, uint64]{}
		for i := range n {
			m = m.With(uint64(i), new(int))
			names = names.With(fmt.Sprint("topic-", i), uint64(i))
		}
		b.Run(fmt.Sprint("With/", n), func(b *testing.B) {
			b.ReportAllocs()
			for i := range b.N {
				m.With(uint64(i%n), nil)
			}
		})
		b.Run(fmt.Sprint("At/", n), func(b *testing.B) {
			for i := range b.N {
				m.At(uint64(i * 7 % n))
			}
		})
		b.Run(fmt.Sprint("AtName/", n), func(b *testing.B) {
			name := fmt.Sprint("topic-", n/3)
			for range b.N {
				names.At(name)
			}
		})
		b.Run(fmt.Sprint("Differing/", n), func(b *testing.B) {
			next := m.With(uint64(n/2), new(int))
			for range b.N {
				for range Differing(m, next) {
				}
			}
		})
	}
}
