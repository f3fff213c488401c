package catchup

import (
	"math"
	"testing"
)

// spendAll spends the quota in pieces until it is used up.
func (p *quota) spendAll() (bytes int64) {
	for n := p.Allowance(); n > 0; n = p.Allowance() {
		p.Spend(n, false)
		bytes += int64(n)
	}
	return bytes
}

// The quota of a tick follows the write rate.
func TestPace(t *testing.T) {
	const ticks = 20 // per second
	p := newQuota(ticks * 1000)
	if n := p.Allowance(); n != 0 {
		t.Errorf("%d bytes are allowed before the first tick", n)
	}
	if read, withheld := p.tick(); read != 0 || withheld != 1 {
		t.Errorf("a tick counts %d bytes read and %d times that none were allowed, 0 and 1 it was", read, withheld)
	}
	if n := p.Allowance(); n != math.MaxInt {
		t.Errorf("%d bytes are allowed while nobody writes", n)
	}
	p.Spend(70, false)
	p.written(1)
	if read, withheld := p.tick(); read != 70 || withheld != 0 {
		t.Errorf("a tick counts %d bytes read and %d times that none were allowed, 70 and 0 it was", read, withheld)
	}
	if n := p.spendAll(); n != 1000 {
		t.Errorf("%d bytes are allowed in a tick in which one was written", n)
	}
	p.written(500)
	p.tick()
	if n := p.spendAll(); n != 2000 {
		t.Errorf("%d bytes are allowed in a tick in which 500 were written", n)
	}
	p.written(1 << 20)
	p.tick()
	if n := p.Allowance(); n != maxReadBytes {
		t.Errorf("%d bytes are allowed at once", n)
	}
	if n := p.spendAll(); n != 4<<20 {
		t.Errorf("%d bytes are allowed in a tick in which a MiB was written", n)
	}
}

// An entry is read whole, and the excess is deducted from the following ticks.
func TestPaceOwes(t *testing.T) {
	p := newQuota(20 * 1000)
	p.written(1)
	p.tick()
	p.Spend(2500, false)
	p.Spend(1<<30, true) // an urgent read does not wait for the quota
	var allowed []int
	for range 3 {
		allowed = append(allowed, p.Allowance())
		p.written(1)
		p.tick()
	}
	if allowed[0] != 0 || allowed[1] != 0 || allowed[2] != 500 {
		t.Errorf("with 1000 bytes a tick, after 2500 in one, are allowed %d", allowed)
	}
}

// The limit ends a few seconds after the last write.
func TestPaceEnds(t *testing.T) {
	p := newQuota(20 * 1000)
	p.written(1 << 20)
	ticks := 0
	for p.tick(); p.Allowance() != math.MaxInt; p.tick() {
		ticks++
		if ticks > 200 {
			t.Fatal("ten seconds after the last write the pace holds")
		}
	}
	if ticks < 40 {
		t.Errorf("the pace ends %d ticks after the last write", ticks)
	}
}
