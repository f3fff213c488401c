package simtest

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"troupe/simulation/internal/overlay"
	"troupe/simulation/internal/stage"
)

// checkNetwork is the name of the failure for a real socket or name lookup.
const checkNetwork = "real-network"

// refusalDelay is how long a refused operation takes. The run ends meanwhile, so that what the
// application does with the error cannot hide the cause, and a retry loop cannot stop the clock.
const refusalDelay = 100 * time.Millisecond

var errRealNetwork = errors.New("simtest refuses real sockets and name lookups; use Process.Dial and Process.Listen")

// A guard keeps the goroutines of a run off the real network.
type guard struct {
	stage   *stage.Stage
	bubble  string
	allowed atomic.Bool
	failure atomic.Pointer[stage.Failure] // for the first refusal
}

// activeGuard is the guard of the current run, or nil.
var activeGuard atomic.Pointer[guard]

func init() { overlay.OnNetwork(refuseNetwork) }

// refuseNetwork fails the run and returns an error, unless the caller may use the real network.
func refuseNetwork(action string) error {
	g := activeGuard.Load()
	if g == nil || g.allowed.Load() || currentGoroutine().bubble != g.bubble {
		return nil
	}
	if g.failure.Load() == nil {
		if f := usedNetwork(action, networkCaller()); g.failure.CompareAndSwap(nil, f) {
			g.stage.Post(func() { g.stage.Fail(f) })
		}
	}
	time.Sleep(refusalDelay)
	return errRealNetwork
}

// guarded returns a resolver whose queries pass the guard. Package net has no other hook without
// the overlay.
func guarded(r *net.Resolver) *net.Resolver {
	dial := new(net.Dialer).DialContext
	if r != nil && r.Dial != nil {
		dial = r.Dial
	}
	return &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, server string) (net.Conn, error) {
		if err := refuseNetwork("look up a name"); err != nil {
			return nil, err
		}
		return dial(ctx, network, server)
	}}
}

// networkCaller returns the stack that led to the current operation, from its call of package net
// outward. That package does some of its work on goroutines of its own.
func networkCaller() goroutine {
	inNet := func(frame string) bool {
		frame = strings.TrimPrefix(frame, "created by ")
		return strings.HasPrefix(frame, "net.") || strings.HasPrefix(frame, "internal/")
	}
	all := allGoroutines()
	g := all[0]
	for len(g.frames) > 0 && inNet(g.frames[len(g.frames)-1]) {
		i := slices.IndexFunc(all, func(other goroutine) bool { return other.id == g.creator })
		if i < 0 {
			return g
		}
		g = all[i]
	}
	for len(g.frames) > 1 && slices.ContainsFunc(g.frames[1:], inNet) {
		g.frames = g.frames[1:]
	}
	return g
}

// usedNetwork returns the failure for a refused operation.
func usedNetwork(action string, caller goroutine) *stage.Failure {
	return stage.Failed(checkNetwork, fmt.Sprintf(
		"%s tried to %s outside the simulation\nGive every client Process.Dial as its dial function, and give servers "+
			"Process.Listen.\nIf this is intended, call Allow(%q) on the Sim before the processes start.%s",
		caller.owner(), action, checkNetwork, describeGoroutines([]goroutine{caller})))
}
