package remote

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strconv"
	"time"

	"troupe/partitions/id"
)

// Errors that Open returns besides ErrSecret, ErrCertificates and those of package net.
var (
	// ErrOptions: the options are inconsistent or incomplete.
	ErrOptions = errors.New("remote: invalid options")
	// ErrUnsecured: other machines could reach the port, and there is no way to authenticate
	// brokers.
	ErrUnsecured = errors.New("remote: a non-loopback address requires a cluster secret or certificates; " +
		"create a secret with `troupe secret new` and pass it to every broker with --secret-file FILE")
)

// DefaultPeerBytes is the default for Options.PeerBytes.
const DefaultPeerBytes = 32 << 20

// Options configure a Link.
type Options struct {
	Listen    string // host:port; port 0 picks a free one
	Advertise string // host:port by which others reach it, for the log; empty: Listen
	Identity  Identity
	// Secrets are all accepted, and the first is used. Certificates, supplied by the operator, are
	// an alternative. With neither, Listen must be on loopback, and links are unencrypted.
	Secrets      []Secret
	Certificates *Certificates
	// Address returns a node's peer address, from the newest View. It must not block.
	Address func(id.Node) (hostport string, ok bool)
	// Admit returns an error unless gossip accepts a peer as this start of its node. That keeps out
	// a copied data directory that claims to be a later start of a live broker. It must not block.
	// If it is nil, any start later than those already seen is accepted.
	Admit func(Identity) error
	// CheckVersion returns an error for a node that is known to use an older protocol. It is called before
	// a dialer's handshake, which such a node would end without a reason on a plain link. It must not block,
	// and may be nil.
	CheckVersion func(id.Node) error
	// CheckStart returns an error for a peer that runs on an outdated data directory. That peer's
	// Disowned is called. It must not block, and may be nil.
	CheckStart func(node id.Node, incarnation, nonce uint64) error
	// Left reports whether a node has left gracefully and is not back. A missing link to such a
	// node is not logged as a problem. It must not block, and may be nil.
	Left func(id.Node) bool
	// Met has the last seen instance of each other node, from before this start. Older instances
	// are rejected. Remember is called for each new instance before anything from it is accepted,
	// and should make it durable. If it is nil, instances are remembered only in memory.
	Met      []Identity
	Remember func(Identity)
	// Disowned is called when another broker rejects this one because it has seen a later start of
	// this node, or another with the same incarnation. It must not block or close the link itself.
	// It may be nil.
	Disowned func(error)
	// Refused is called for each handshake that fails for a RefusalCause. It must not block, and may be nil.
	Refused func(Refusal)
	// Receive is called for each frame from an authenticated peer, in the order in which that peer
	// sent them. It may keep the frame. It must not block. It runs for different peers at once.
	Receive func(from id.Node, frame []byte)
	// Allocate returns the memory for a frame, which need not be zeroed. nil: make.
	Allocate func(size int) []byte
	// Reachable is called with true when this broker's link to a node comes up, and with false when
	// it ends or cannot be established, in which case queued frames may be lost. If the node's link
	// to this broker ends, responses may be lost, so it is called with false and then with true. It
	// is never called concurrently with Receive or itself. It must not block, and may be nil.
	Reachable func(node id.Node, up bool)
	// PeerBytes limits the frames queued for one peer. Each is charged a little more than its size.
	// The default is DefaultPeerBytes.
	PeerBytes int
	Log       *slog.Logger     // nil: nothing is logged
	Now       func() time.Time // nil: the system's clock
	// Crashed is called, perhaps repeatedly, when a node's process seems to have ended: see crash.go. It
	// is called like Reachable, and may be nil.
	Crashed func(node id.Node)

	timeouts timeouts // zero: defaultTimeouts
}

// complete validates the options and fills in defaults.
func (o *Options) complete() error {
	if !o.Identity.complete() || o.Address == nil || o.Receive == nil {
		return fmt.Errorf("cluster, node, incarnation, Address and Receive are required: %w", ErrOptions)
	}
	_, port, err := net.SplitHostPort(o.Listen)
	if err == nil {
		_, err = strconv.ParseUint(port, 10, 16)
	}
	if err != nil {
		return fmt.Errorf("invalid listen address %q: must be HOST:PORT: %w", o.Listen, ErrOptions)
	}
	if o.Certificates != nil && len(o.Secrets) > 0 {
		return fmt.Errorf("use either a cluster secret or certificates, not both: %w", ErrOptions)
	}
	if o.Certificates == nil && len(o.Secrets) == 0 && !isLoopback(o.Listen) {
		return fmt.Errorf("%s is reachable from other machines: %w", o.Listen, ErrUnsecured)
	}
	if o.PeerBytes == 0 {
		o.PeerBytes = DefaultPeerBytes
	}
	if o.PeerBytes < charge(MaxFrame) {
		return fmt.Errorf("the peer buffer of %d bytes is too small: the largest frame needs %d: %w",
			o.PeerBytes, charge(MaxFrame), ErrOptions)
	}
	o.timeouts = cmp.Or(o.timeouts, defaultTimeouts)
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.Allocate == nil {
		o.Allocate = allocate
	}
	if o.Admit == nil {
		o.Admit = func(Identity) error { return nil }
	}
	if o.CheckVersion == nil {
		o.CheckVersion = func(id.Node) error { return nil }
	}
	if o.CheckStart == nil {
		o.CheckStart = func(id.Node, uint64, uint64) error { return nil }
	}
	if o.Left == nil {
		o.Left = func(id.Node) bool { return false }
	}
	if o.Remember == nil {
		o.Remember = func(Identity) {}
	}
	if o.Disowned == nil {
		o.Disowned = func(error) {}
	}
	if o.Crashed == nil {
		o.Crashed = func(id.Node) {}
	}
	if o.Reachable == nil {
		o.Reachable = func(id.Node, bool) {}
	}
	return nil
}
