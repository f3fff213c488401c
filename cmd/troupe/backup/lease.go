package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"sync"
	"time"

	"troupe/cmd/troupe/internal/objectstore"
	"troupe/gateway/tools/task"
)

// A bucket has no locks that end with their process, so a writer takes a lease. To acquire, renew or
// release it, the writer creates the lock with the next number, checks that no higher one exists,
// and deletes the lower ones. The highest lock is never deleted, so numbers only rise.
//
// Another process takes over a lease that is not renewed. Its holder may only be paused, just before
// any request, so safety does not depend on time:
//
//  1. Before the holder creates a manifest or deletes files, it renews the lease with their keys as
//     Pending. Either that fails, or the next holder sees the keys.
//  2. A process that takes over adds those keys to Fenced, which every later lock inherits. So does
//     a holder whose own request fails, because the store may yet execute it.
//  3. No backup uses a fenced key, so a late delete is harmless. A writer that needs the same
//     content stores it under another name.
//  4. A fenced manifest is not a backup: readers ignore it, and writers delete it. A backup
//     therefore succeeds only when a later lock has cleared its manifest from Pending.

const (
	renewInterval = time.Minute
	leaseDuration = 10 * time.Minute
	// releaseTimeout is how long a canceled writer tries to release its lease.
	releaseTimeout = 10 * time.Second
	// refreshInterval is how long a writer trusts its listing, if no other has had the lease.
	refreshInterval = time.Hour
	// removeBatch is the number of deletes that one lock announces.
	removeBatch = 128
)

var errLeaseLost = errors.New("another backup or prune has taken over the lease")

// lease is the writeLock of a bucket.
type lease struct {
	bucket   *bucket
	observer Observer
	// consecutive is set if no other process has had the lease since this one released it.
	consecutive bool
	manifest    string // the key that commit has created
	stop        chan struct{}
	renewing    sync.WaitGroup

	mu     sync.Mutex
	number int64 // of the last lock
	record lockRecord
	err    error // of the first renewal that failed
	warned bool  // of a lock that could not be deleted
}

func (b *bucket) lock(ctx context.Context, o Observer, lost func(error)) (writeLock, error) {
	current, err := b.readLock(ctx)
	if err != nil {
		return nil, err
	}
	if !current.Released && current.Holder != b.holder && current.Location == b.path("") {
		age, err := b.lockAge(ctx, current.number)
		if err != nil {
			return nil, err
		} else if age < leaseDuration {
			return nil, fmt.Errorf("%w in %s (process %q); if it has died, its lease expires in %v",
				ErrLocked, b.path(""), current.Process, (leaseDuration - age).Round(time.Second))
		}
		o.Warn(fmt.Sprintf("taking over the expired lease on %s from process %q", b.path(""), current.Process))
	}
	host, _ := os.Hostname()
	l := &lease{
		bucket: b, observer: o, number: current.number, stop: make(chan struct{}),
		consecutive: current.Holder == b.holder && current.number == b.released,
		record: lockRecord{
			Holder: b.holder, Process: fmt.Sprintf("%d on %s", os.Getpid(), host), Location: b.path(""),
			Fenced: current.Fenced,
		},
	}
	l.record.fence(current.Pending...)
	// A canceled request could take effect after the release, and keep the next process waiting.
	acquiring, cancel := withGracePeriod(ctx)
	defer cancel()
	if err := cmp.Or(l.renew(acquiring, nil), ctx.Err()); err != nil {
		_ = l.unlock(ctx) // the lock may exist although its response was lost
		if errors.Is(err, errLeaseLost) {
			err = fmt.Errorf("%w in %s", ErrLocked, b.path(""))
		}
		return nil, err
	}
	l.renewing.Go(func() { l.keepAlive(ctx, lost) })
	return l, nil
}

func (l *lease) keepAlive(ctx context.Context, lost func(error)) {
	for {
		select {
		case <-l.stop:
			return
		case <-l.bucket.after(renewInterval):
		}
		if err := l.renew(ctx, nil); err != nil {
			lost(err)
			return
		}
	}
}

// renew applies change, which may be nil, and creates the next lock. After a failure it always fails.
func (l *lease) renew(ctx context.Context, change func(*lockRecord)) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if change != nil {
		change(&l.record)
	}
	if l.err == nil {
		if err := l.advance(ctx); err != nil {
			l.err = fmt.Errorf("cannot hold the lease on %s: %w", l.bucket.path(""), err)
		}
	}
	return l.err
}

// advance creates the next lock, and deletes the earlier ones.
func (l *lease) advance(ctx context.Context) error {
	next := l.number + 1
	if err := l.bucket.create(ctx, lockKey(next), l.record.encode()); errors.Is(err, fs.ErrExist) {
		return errLeaseLost
	} else if err != nil {
		return err
	}
	objects, err := l.bucket.objects.List(ctx, locksPrefix)
	if err != nil {
		return err
	}
	// If the previous lock is gone, an operator may have deleted the locks to start another writer.
	isPrevious := func(o objectstore.Object) bool { return lockNumber(o.Key) == l.number }
	if highestLock(objects) != next || l.number > 0 && !slices.ContainsFunc(objects, isPrevious) {
		return errLeaseLost
	}
	l.number = next
	for _, o := range objects {
		if !isLockKey(o.Key) || o.Key == lockKey(next) {
			continue
		}
		if err := l.bucket.objects.Delete(ctx, o.Key); err != nil {
			if !l.warned && ctx.Err() == nil {
				l.warned = true
				l.observer.Warn(fmt.Sprintf("cannot delete an old lock: %v", err))
			}
			break
		}
	}
	return nil
}

// announced calls do after it has announced keys as Pending. do returns the keys whose requests may
// still take effect.
func (l *lease) announced(ctx context.Context, keys []string, do func() ([]string, error)) error {
	var unknown []string
	err := l.renew(ctx, func(r *lockRecord) { r.Pending = keys })
	if err == nil {
		unknown, err = do()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.record.Pending = nil
	l.record.fence(unknown...)
	return err
}

func (l *lease) commit(ctx context.Context, key string, content []byte) error {
	return l.announced(ctx, []string{key}, func() ([]string, error) {
		if err := l.bucket.create(ctx, key, content); err != nil {
			return []string{key}, err
		}
		l.manifest = key
		return nil, nil
	})
}

func (l *lease) remove(ctx context.Context, keys []string, removed func(string)) error {
	for keys := range slices.Chunk(keys, removeBatch) {
		err := l.announced(ctx, keys, func() (unknown []string, err error) {
			var mu sync.Mutex
			// A failure does not cancel the other deletes, which would leave their outcome unknown.
			err = task.Each(ctx, keys, workers, func(_ context.Context, key string) error {
				err := l.bucket.objects.Delete(ctx, key)
				if err == nil {
					removed(key)
				} else if !errors.Is(err, fs.ErrPermission) {
					mu.Lock()
					defer mu.Unlock()
					unknown = append(unknown, key)
				}
				return err
			})
			return unknown, err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (l *lease) fencedKeys() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.record.Fenced // only ever appended to
}

func (l *lease) unchanged() bool {
	b := l.bucket
	if l.consecutive && b.now().Sub(b.refreshed) < refreshInterval {
		return true
	}
	b.refreshed = b.now()
	return false
}

// unlock releases the lease, even if ctx is done.
func (l *lease) unlock(ctx context.Context) error {
	close(l.stop)
	l.renewing.Wait()
	releasing, cancel := withGracePeriod(ctx)
	defer cancel()

	l.bucket.released = 0
	if l.renew(releasing, func(r *lockRecord) { r.Released = true }) == nil {
		l.bucket.released = l.number
		return nil
	}
	return l.resolve(releasing)
}

// withGracePeriod returns a context that ends releaseTimeout after ctx.
func withGracePeriod(ctx context.Context) (context.Context, context.CancelFunc) {
	longer, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() { time.AfterFunc(releaseTimeout, cancel) })
	return longer, func() {
		stop()
		cancel()
	}
}

// resolve finds out what has become of the lease after a failed renewal. It releases the lease if
// this process still holds it, and fails if another has fenced the new manifest.
func (l *lease) resolve(ctx context.Context) (err error) {
	for range maxAttempts {
		current, readErr := l.bucket.readLock(ctx)
		switch {
		case readErr != nil:
			err = readErr
		case slices.Contains(current.Fenced, l.manifest):
			_ = l.bucket.objects.Delete(ctx, l.manifest) // otherwise the next writer does
			return fmt.Errorf("the backup in %s was discarded: %w", l.bucket.path(""), errLeaseLost)
		case current.Holder == "" && l.manifest != "":
			err = errors.New("its lock is corrupt or missing")
		case current.Holder != l.bucket.holder || current.Released:
			return nil
		default:
			l.number = current.number
			if err = l.advance(ctx); err == nil {
				return nil
			}
		}
	}
	return fmt.Errorf("cannot release the lease on %s: %w", l.bucket.path(""), err)
}
