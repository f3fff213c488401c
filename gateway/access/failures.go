package access

import (
	"container/list"
	"net/netip"
	"sync"
	"time"
)

// How long the answer to a failed login is held back: twice as long after each failure from one address, up to a bound. Some clients, such as kcat,
// give up after 5 s, and must still get the answer that the password is wrong.
const (
	firstDelay = 100 * time.Millisecond
	mostDelay  = 2 * time.Second
	// forgetAfter is the time without a failure after which an address begins anew.
	forgetAfter = time.Minute
	// mostAddresses bounds how many addresses are remembered. The one whose last failure is oldest is forgotten first.
	mostAddresses = 4096
)

// failures counts failed logins by address. It does not count by user, or anyone could lock a user out. The zero value is ready for use.
type failures struct {
	mu     sync.Mutex
	of     map[netip.Prefix]*list.Element // of latest
	latest list.List                      // of *failed, the newest failure first
}

// failed is the record of one address.
type failed struct {
	from  netip.Prefix
	times int
	last  time.Duration
}

// delay notes a failure, and returns how long its answer is held back.
func (f *failures) delay(host string, now time.Duration) time.Duration {
	from := network(host)
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.of == nil {
		f.of = map[netip.Prefix]*list.Element{}
	}
	at := f.of[from]
	if at == nil {
		if f.latest.Len() >= mostAddresses {
			delete(f.of, f.latest.Remove(f.latest.Back()).(*failed).from)
		}
		at = f.latest.PushFront(&failed{from: from})
		f.of[from] = at
	}
	f.latest.MoveToFront(at)
	one := at.Value.(*failed)
	if now-one.last > forgetAfter {
		one.times = 0
	}
	one.times, one.last = min(one.times+1, 16), now
	return min(firstDelay<<(one.times-1), mostDelay)
}

// Network returns the address or network by which failures are counted.
func Network(host string) string {
	if p := network(host); p.IsValid() && !p.IsSingleIP() {
		return p.String()
	}
	return host
}

// network returns the network by which failures are counted. For IPv6 it has 64 bits, because one customer mostly has all addresses in it.
func network(host string) netip.Prefix {
	a, err := netip.ParseAddr(host)
	if err != nil {
		return netip.Prefix{} // a pipe or a simulation: all clients count together
	}
	bits := 32
	a = a.Unmap()
	if a.Is6() {
		bits = 64
	}
	p, _ := a.WithZone("").Prefix(bits)
	return p
}
