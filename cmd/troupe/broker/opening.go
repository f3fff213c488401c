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
	"troupe/gateway/protocol"
	"troupe/membership"
	"troupe/partitions/id"
	"troupe/wal"
)

// openingInterval is the time between two lines of the log while a broker opens its data: much of it may need repair.
const openingInterval = 5 * time.Second

// tellOpening logs how many partitions have opened, at every interval until end is called.
func tellOpening(node *actors.Node, log *slog.Logger, every time.Duration) (end func()) {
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

// CannotOpen adds the next step to why a data directory does not open.
func CannotOpen(path string, err error) error {
	switch {
	case errors.Is(err, wal.ErrLocked), errors.Is(err, wal.ErrOwner):
		return err // it says who has the directory, and what to do
	case errors.Is(err, syscall.ENOTDIR), errors.Is(err, syscall.EEXIST):
		return fmt.Errorf("--data %s is not a directory, or one of its parents is a file; choose another path", path)
	case errors.Is(err, syscall.EROFS):
		return fmt.Errorf("--data %s is on a read-only file system; "+
			"choose another directory, or add ReadWritePaths=%s to the systemd unit", path, path)
	case errors.Is(err, syscall.ENOSPC):
		return fmt.Errorf(
			"--data %s: cannot start because the disk is full (%w); free a few MB or choose another directory",
			path, err)
	case errors.Is(err, os.ErrPermission):
		return fmt.Errorf("--data %s is not writable by this user (%w); change its owner or choose another directory",
			path, err)
	}
	return fmt.Errorf("cannot open --data %s: %w; nothing was changed; check that this is the right directory",
		path, err)
}

// patientTime is how long clients wait for an answer while the broker opens its data. Then they get the reason.
const patientTime = 2 * time.Second

// opened waits until the node is ready. A broker without a replica of the catalog learns it from others. If there are none, it tells operators and
// clients so.
func (b *service) opened(ctx context.Context, ready <-chan error) error {
	ticker := time.NewTicker(catchUpInterval)
	defer ticker.Stop()
	began, told, waits := time.Now(), false, false
	for {
		select {
		case err := <-ready:
			return err
		case <-ctx.Done():
			return ctx.Err()
		case <-ticker.C:
		}
		if !told && time.Since(began) > patientTime {
			told = true
			defer b.refuseClients(ctx, b.whyNotOpen)()
		}
		if !waits && time.Since(began) > findTime && b.lacksCatalog() {
			waits = true
			b.http.expect(b.whyNotOpen)
		}
	}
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

// whyNotOpen returns why no client is served yet, and the problems of partitions.
func (b *service) whyNotOpen() string {
	if b.lacksCatalog() {
		return "the broker has no catalog replica and is not serving clients yet: start the brokers that store the " +
			"catalog"
	}
	const reason = openingData + " and is not serving clients yet"
	return strings.Join(append([]string{reason}, b.node.Problems()...), "; ")
}

// refuseClients refuses all clients with a reason until end is called. They try again, or ask another broker.
func (b *service) refuseClients(ctx context.Context, why func() string) (end func()) {
	listener, ok := b.listener.(*net.TCPListener)
	if !ok {
		return func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	var telling sync.WaitGroup
	telling.Go(func() {
		gateway.Absent(ctx, listener, b.encryption(b.config.Gateway.Address), b.config.Gateway.Limits, func() *protocol.Error {
			return protocol.NewError(protocol.CodeNotReady, "%s", why())
		})
	})
	return func() {
		cancel()
		telling.Wait()
	}
}

// alone tells whether gossip knows no other living broker.
func (b *service) alone() bool {
	return !slices.ContainsFunc(b.cluster.View().Members(), func(m membership.Member) bool {
		return m.Alive && m.Node != b.directory.Identity().Node
	})
}
