package access

import (
	"container/list"
	"net/netip"
	"sync"
	"time"
)

// The response to a failed login is delayed. The delay doubles with each failure from one address,
// up to maxDelay. Some clients, such as kcat, give up after 5 s, and must still learn that the
// password is wrong.
const (
	minDelay = 100 * time.Millisecond
	maxDelay = 2 * time.Second
	// forgetAfter is the time without a failure after which an address's count is reset.
	forgetAfter = time.Minute
	// maxAddresses bounds the number of tracked addresses. The one whose last failure is oldest is
	// evicted first.
	maxAddresses = 4096
)

// failures counts failed logins by address. It does not count by user, or anyone could lock a user
// out. The zero value is ready for use.
type failures struct {
	mu        sync.Mutex
	byNetwork map[netip.Prefix]*list.Element // elements of latest
	latest    list.List                      // of *failureRecord, the newest failure first
}

// failureRecord counts the failed logins from one address.
type failureRecord struct {
	from  netip.Prefix
	times int
	last  time.Duration
}

// delay records a failure, and returns how long to delay the response.
func (f *failures) delay(host string, now time.Duration) time.Duration {
	from := network(host)
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.byNetwork == nil {
		f.byNetwork = map[netip.Prefix]*list.Element{}
	}
	at := f.byNetwork[from]
	if at == nil {
		if f.latest.Len() >= maxAddresses {
			delete(f.byNetwork, f.latest.Remove(f.latest.Back()).(*failureRecord).from)
		}
		at = f.latest.PushFront(&failureRecord{from: from})
		f.byNetwork[from] = at
	}
	f.latest.MoveToFront(at)
	one := at.Value.(*failureRecord)
	if now-one.last > forgetAfter {
		one.times = 0
	}
	one.times, one.last = min(one.times+1, 16), now
	return min(minDelay<<(one.times-1), maxDelay)
}

// Network returns the address or network by which failures are counted.
func Network(host string) string {
	if p := network(host); p.IsValid() && !p.IsSingleIP() {
		return p.String()
	}
	return host
}

// network returns the network by which failures are counted. For IPv6 it is a /64, because one
// customer usually owns all of its addresses.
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
