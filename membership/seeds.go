package membership

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	// lookupWait is how long a start or an attempt to join waits for DNS. Slower lookups continue, and
	// later attempts use their results.
	lookupWait = time.Second
	// aloneLookupWait is how long after Open a broker that reaches no other still waits for DNS.
	aloneLookupWait = 10 * time.Second
)

var errNoDNSResponse = errors.New("DNS has not responded yet")

// lookupFunc is the type of net.Resolver.LookupNetIP.
type lookupFunc func(ctx context.Context, network, host string) ([]netip.Addr, error)

// seedResolver looks up each seed independently, so that silent DNS delays no seed that does not need
// it. It is safe for concurrent use.
type seedResolver struct {
	lookup lookupFunc

	mu      sync.Mutex
	lookups []*seedLookup // in the order of Options.Seeds
}

// seedLookup holds the result of a seed's last finished lookup.
type seedLookup struct {
	seed                  // its addresses are never modified in place
	err     error         // errNoDNSResponse until the first lookup ends
	running chan struct{} // closed when the current lookup ends; nil if there is none
}

func newSeedResolver(names []string, lookup lookupFunc) *seedResolver {
	r := &seedResolver{lookup: lookup}
	for _, name := range names {
		r.lookups = append(r.lookups, &seedLookup{seed: seed{name: name}, err: errNoDNSResponse})
	}
	return r
}

// refresh starts a lookup for each seed that has none running, and waits up to lookupWait for those.
// It returns their running channels.
func (r *seedResolver) refresh(ctx context.Context) (started []chan struct{}) {
	r.mu.Lock()
	for _, l := range r.lookups {
		if l.running == nil {
			l.running = make(chan struct{})
			started = append(started, l.running)
			go r.resolve(ctx, l) // ends within the system resolver's timeouts
		}
	}
	r.mu.Unlock()
	wait, cancel := context.WithTimeout(ctx, lookupWait)
	defer cancel()
	awaitAll(wait, started)
	return started
}

func (r *seedResolver) resolve(ctx context.Context, l *seedLookup) {
	host, port, _ := splitSeed(l.name) // Options.check has accepted it
	ips, err := r.lookup(ctx, "ip", host)
	r.mu.Lock()
	defer r.mu.Unlock()
	l.addresses, l.err = nil, err
	for _, ip := range ips {
		l.addresses = append(l.addresses, netip.AddrPortFrom(ip.Unmap(), port).String())
	}
	close(l.running)
	l.running = nil
}

// current returns the seeds, and an error for each that has no address. self is this broker's gossip
// address, or "" if it has none yet.
func (r *seedResolver) current(self string) (seeds []seed, problems []error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, l := range r.lookups {
		seeds = append(seeds, l.seenFromOutside(self))
		if l.err != nil {
			problems = append(problems, fmt.Errorf("%s: %w", l.name, l.err))
		}
	}
	return seeds, problems
}

// pending reports whether a seed's first lookup is still running.
func (r *seedResolver) pending() bool {
	_, problems := r.current("")
	return errors.Is(errors.Join(problems...), errNoDNSResponse)
}

// isMachineName reports whether a host may resolve differently on other machines.
func isMachineName(host string) bool {
	_, err := netip.ParseAddr(host)
	return err != nil && host != "" && !strings.EqualFold(host, "localhost")
}

// namesThisMachine reports whether a seed is a machine's name that resolves to loopback. Debian's
// /etc/hosts maps the machine's own name to 127.0.1.1.
func (s seed) namesThisMachine() bool {
	host, _, _ := splitSeed(s.name)
	return isMachineName(host) && slices.ContainsFunc(s.addresses, onLoopback)
}

// seenFromOutside gives a seed that names this machine the address by which other machines know it.
func (s seed) seenFromOutside(self string) seed {
	own, err := netip.ParseAddrPort(self)
	if err != nil || own.Addr().IsLoopback() || !s.namesThisMachine() {
		return s
	}
	addresses := slices.Clone(s.addresses)
	_, port, _ := splitSeed(s.name)
	if port == own.Port() { // otherwise it is another broker, which may listen only on loopback
		addresses = slices.DeleteFunc(addresses, onLoopback)
	}
	return seed{s.name, append(addresses, netip.AddrPortFrom(own.Addr(), port).String())}
}

// awaitAll returns when all channels are closed, or ctx ends.
func awaitAll(ctx context.Context, channels []chan struct{}) {
	for _, done := range channels {
		select {
		case <-done:
		case <-ctx.Done():
		}
	}
}
