package access

import (
	"fmt"
	"testing"
	"time"

	"troupe/partitions/catalog"
)

func TestFailuresAreSlowedDownByAddress(t *testing.T) {
	s, p := addUser(&catalog.Security{}, 7, "ann", "right"), &Policy{}
	fail := func(host string, now time.Duration) time.Duration {
		_, failure := p.Begin(Peer{Host: host}).Login(s, now, "NONE", nil)
		return failure.Wait
	}
	var waits []time.Duration
	for range 8 {
		waits = append(waits, fail("10.0.0.1", time.Second))
	}
	if got := fmt.Sprint(waits); got != "[100ms 200ms 400ms 800ms 1.6s 2s 2s 2s]" {
		t.Errorf("held back %v", got)
	}
	if other := fail("10.0.0.2", time.Second); other != minDelay {
		t.Errorf("another address is held back %v", other)
	}
	fail("2001:db8:0:1::1", time.Second)
	if fail("2001:db8:0:1::2", time.Second) != 2*minDelay || fail("2001:db8:0:2::1", time.Second) != minDelay {
		t.Error("IPv6 addresses count by their first 64 bits")
	}
	if err := scramClient(p.Begin(Peer{Host: "10.0.0.1"}), s, catalog.ScramSHA256, "ann", "right", ""); err != nil {
		t.Errorf("the right password from a slowed address: %v", err)
	}
	one, other := &Policy{Logins: new(Logins)}, &Policy{}
	other.Logins = one.Logins
	for n, p := range []*Policy{one, other} {
		if _, failure := p.Begin(Peer{Host: "10.0.0.1"}).Login(s, time.Second, "NONE", nil); failure.Wait != minDelay<<n {
			t.Errorf("listener %d of two that share their logins holds back %v", n+1, failure.Wait)
		}
	}
	if later := fail("10.0.0.1", 2*time.Second+forgetAfter); later != minDelay {
		t.Errorf("after a while it is held back %v", later)
	}
	for n := range 3 * maxAddresses {
		fail(fmt.Sprintf("10.%d.%d.%d", 1+n>>16, n>>8&255, n&255), time.Second)
	}
	if n := len(p.own.failures.byNetwork); n != maxAddresses || p.own.failures.latest.Len() != n {
		t.Errorf("%d addresses are remembered", n)
	}
}
