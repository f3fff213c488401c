package broker

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"troupe/actors"
	"troupe/gateway"
	"troupe/gateway/native"
	"troupe/gateway/protocol"
	"troupe/membership"
	"troupe/partitions/id"
	"troupe/wal"
)

// openingInterval is the time between progress messages while a broker opens its data, which is
// slow if much of it needs repair.
const openingInterval = 5 * time.Second

// logOpening logs how many partitions have opened, at every interval until end is called.
func logOpening(node *actors.Node, log *slog.Logger, every time.Duration) (end func()) {
	done := make(chan struct{})
	go func() {
		ticker := time.NewTicker(every)
		defer ticker.Stop()
		for {
			select {
			case <-done:
				return
			case <-ticker.C:
			}
			left, of := node.Opening()
			if left == 0 && of > 0 {
				continue
			}
			log.Info("still opening partitions", "partitions", of, "not_open_yet", left)
		}
	}()
	return func() { close(done) }
}

// CannotOpen explains an error from opening a data directory, and adds the next step.
func CannotOpen(path string, err error) error {
	switch {
	case errors.Is(err, wal.ErrLocked), errors.Is(err, wal.ErrOwner):
		return err // it already names the holder or owner, and the next step
	case errors.Is(err, syscall.ENOTDIR), errors.Is(err, syscall.EEXIST):
		return fmt.Errorf("--data %s is not a directory, or one of its parents is a file; choose another path", path)
	case errors.Is(err, syscall.EROFS):
		return fmt.Errorf("--data %s is on a read-only file system; "+
			"choose another directory, or add ReadWritePaths=%s to the systemd unit", path, path)
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		return fmt.Errorf(
			"--data %s: cannot start because the disk is full (%w); free a few MB and a few inodes, raise the "+
				"quota, or choose another directory",
			path, err)
	case errors.Is(err, os.ErrPermission):
		return fmt.Errorf("--data %s is not writable by this user (%w); change its owner or choose another directory",
			path, err)
	}
	return fmt.Errorf("cannot open --data %s: %w; nothing was changed; check that this is the right directory",
		path, err)
}

// openingGrace is how long clients are kept waiting while the broker opens its data. After that
// they get an error with the reason.
const openingGrace = 2 * time.Second

// awaitOpen waits until the node is ready and knows the users. No port admits anybody before that. A
// broker without a catalog replica fetches the catalog from others. If none has it, the broker reports
// that to operators and clients.
func (b *service) awaitOpen(ctx context.Context, ready <-chan error) error {
	ready = b.afterCatalog(ctx, ready)
	ticker := time.NewTicker(catchUpInterval)
	defer ticker.Stop()
	began, rejecting, expecting := time.Now(), false, false
	for {
		select {
		case err := <-ready:
			b.http.admits.Store(err == nil && ctx.Err() == nil)
			return err
		case <-ctx.Done():
			return ctx.Err()
		case <-ticker.C:
		}
		if !rejecting && time.Since(began) > openingGrace {
			rejecting = true
			defer b.rejectClients(ctx, b.whyNotOpen)()
		}
		if !expecting {
			b.http.wait(openingReason(b.cluster.View()))
		}
		if !expecting && time.Since(began) > findTime && (b.lacksCatalog() || b.node.AwaitsMajority()) {
			expecting = true
			b.http.expect(b.whyNotOpen)
		}
	}
}

// openingReason returns why a broker whose node has not started is unready.
func openingReason(view *membership.View) string {
	if older := olderPeersReason(view); older != "" {
		return openingData + "; " + older
	}
	return openingData
}

// lacksCatalog reports whether neither this broker nor any live one has a catalog replica. One replica
// is enough to open: a broker fetches its state even if the catalog has no leader.
func (b *service) lacksCatalog() bool {
	return !b.node.HoldsCatalog() && !peerHoldsCatalog(b.cluster.View(), b.directory.Identity().Node)
}

func peerHoldsCatalog(view *membership.View, self id.Node) bool {
	return slices.ContainsFunc(view.Members(), func(m membership.Member) bool {
		return m.Alive && m.Catalog && m.Node != self
	})
}

// whyNotOpen tells clients, which cannot have logged in, why none is served yet.
func (b *service) whyNotOpen() string {
	if b.lacksCatalog() {
		return "the broker has no catalog replica and is not serving clients yet: start the brokers that store the " +
			"catalog"
	}
	const reason = openingData + " and is not serving clients yet"
	return strings.Join(append([]string{reason}, publicProblems(b.node)...), "; ")
}

// rejectClients responds to all clients with a not-ready error until end is called. They retry or
// use another broker.
func (b *service) rejectClients(ctx context.Context, why func() string) (end func()) {
	listener, ok := b.listener.(*net.TCPListener)
	if !ok {
		return func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	var rejecting sync.WaitGroup
	rejecting.Go(func() {
		limits, encryption := b.config.Gateway.Limits, b.encryption(b.config.Gateway.Address)
		gateway.Absent(ctx, listener, native.Protocol{Limits: limits}, encryption, limits, func() *protocol.Error {
			return protocol.NewError(protocol.CodeNotReady, "%s", why())
		})
	})
	return func() {
		cancel()
		rejecting.Wait()
	}
}

// alone reports whether gossip knows no other live broker.
func (b *service) alone() bool {
	return !slices.ContainsFunc(b.cluster.View().Members(), func(m membership.Member) bool {
		return m.Alive && m.Node != b.directory.Identity().Node
	})
}
