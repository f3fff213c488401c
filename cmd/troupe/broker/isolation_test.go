package broker

import "testing"

// TestUnfound checks that a broker that finds no peer logs that after 10 s and then once a minute,
// and that the only broker of a cluster never does.
func TestUnfound(t *testing.T) {
	var u isolatedRounds
	logged := func(rounds, brokers int, alone bool) (n int) {
		for range rounds {
			if u.next(brokers, alone) {
				n++
			}
		}
		return n
	}
	for _, c := range []struct {
		rounds, brokers int
		alone           bool
		want            int
	}{{100, 1, true, 0}, {100, 3, false, 0}, {9, 3, true, 0}, {1, 3, true, 1}, {59, 3, true, 0}, {1, 3, true, 1}, {1, 3, false, 0}, {9, 3, true, 0}, {1, 3, true, 1}} {
		if got := logged(c.rounds, c.brokers, c.alone); got != c.want {
			t.Errorf("%+v: told %d times", c, got)
		}
	}
}
