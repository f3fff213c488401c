package real

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"troupe/gateway/client"
	"troupe/partitions/id"
)

// fillDisk fills a broker's disk for a while, either into its reserve or completely.
func (r *run) fillDisk(ctx context.Context, b *broker) error {
	leave := []int64{0, 4 << 20}[r.random.IntN(2)]
	path := filepath.Join(b.directory, "ballast")
	r.diskWasFull.Store(true)
	if err := fill(path, leave); err != nil {
		return err
	}
	sleep(ctx, r.lasting(8*time.Second))
	return os.Remove(path)
}

// fill creates a file that leaves only the given number of bytes free on its file system.
func fill(path string, leave int64) error {
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	defer file.Close()
	size, block := int64(0), make([]byte, 1<<20)
	for {
		n, err := file.Write(block)
		size += int64(n)
		switch {
		case errors.Is(err, syscall.ENOSPC) && len(block) > 4<<10:
			block = block[:len(block)/2]
		case errors.Is(err, syscall.ENOSPC):
			return file.Truncate(max(0, size-leave))
		case err != nil:
			return err
		}
	}
}

// wipe deletes a broker's data. It returns as a new broker, to which the replicas are reassigned.
func (r *run) wipe(ctx context.Context, b *broker) error {
	was := b.node
	b.kill()
	if err := os.RemoveAll(b.data()); err != nil {
		return err
	}
	if err := b.start(ctx, "--join", r.seeds(b)); err != nil {
		return err
	}
	if b.node == was {
		return fmt.Errorf("%s was wiped, but restarted with its old node ID %v", b.name, was)
	}
	r.tracef(b.name, "restarted as %v", b.node)
	if err := r.replace(ctx); err != nil || r.config.Observe == nil {
		r.wiped = append(r.wiped, was)
		return err
	}
	return r.decommission(ctx, &broker{name: was.String(), node: was}) // otherwise it would be reported as down for ever
}

// flip flips one bit of a broker's data while it is down. After a kill it hits only data that a
// later commit covers, because a damaged last commit looks like a torn write (the limitation
// described in wal/doc.go).
func (r *run) flip(ctx context.Context, b *broker) error {
	end := 1.0
	if r.random.IntN(2) == 0 {
		b.kill()
		end = 0.5
	} else if err := b.stop(); err != nil {
		return err
	}
	segments, err := filepath.Glob(filepath.Join(b.data(), "replicas", "*", "0*"))
	if err != nil {
		return err
	}
	r.random.Shuffle(len(segments), func(i, j int) { segments[i], segments[j] = segments[j], segments[i] })
	for _, path := range segments {
		content, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		content = bytes.TrimRight(content, "\x00")
		if len(content) < 4<<10 {
			continue
		}
		at := r.random.Int64N(int64(float64(len(content)) * end))
		r.tracef(b.name, "flipped byte %d of %s", at, path)
		bit := byte(1) << r.random.IntN(8)
		if err := flipByte(path, at, bit); err != nil {
			return err
		}
		r.report.Flipped++
		content[at] ^= bit
		return r.startDamaged(ctx, b, path, content)
	}
	return b.start(ctx)
}

// frequentScrub makes a broker find damage that precedes the position at which its scrub resumes.
var frequentScrub = []string{"--set", "data.scrub_every=15s"}

// startDamaged starts a broker, and waits until it has repaired or removed a file that begins with
// the damaged bytes. A start reads no old files, so that may take a whole pass of the scrub.
func (r *run) startDamaged(ctx context.Context, b *broker, path string, damaged []byte) error {
	if err := b.start(ctx, frequentScrub...); err != nil {
		return err
	}
	return r.until(ctx, settleTimeout, errNotHealthy, func(context.Context, *client.Client) string {
		switch now, err := os.ReadFile(path); {
		case err != nil && !errors.Is(err, os.ErrNotExist):
			return err.Error()
		case bytes.HasPrefix(now, damaged):
			return path + " is still corrupt"
		}
		return ""
	})
}

func flipByte(path string, at int64, bits byte) error {
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer file.Close()
	one := make([]byte, 1)
	if _, err := file.ReadAt(one, at); err != nil {
		return err
	}
	one[0] ^= bits
	_, err = file.WriteAt(one, at)
	return err
}

// errTwin means that the cluster admitted a broker with a copied directory.
var errTwin = errors.New("a broker with a copied data directory was admitted to the cluster")

// The ways to copy a directory.
const (
	copyStopped = iota // while the original is stopped
	copyOlder          // likewise, but the original restarts once more
	copyRunning        // while it runs, so that the copy counts one more start
	copies
)

// twin starts a second broker on a copy of a broker's directory. It must not be admitted or cause
// any harm.
func (r *run) twin(ctx context.Context, b *broker) error {
	t, err := r.broker(brokers, "twin")
	if err != nil {
		return err
	}
	defer r.unmount(t)
	t.arguments = append(slices.Clone(t.arguments), "--join", r.seeds(b))
	how := r.random.IntN(copies)
	if err := r.copyDirectory(ctx, b, t, how); err != nil {
		return err
	}
	if err := t.spawn(); err != nil {
		return err
	}
	defer t.kill()
	r.tracef("twin", "started a copy of %s (%s)", b.name, [copies]string{
		copyStopped: "copied while stopped",
		copyOlder:   "copied before its last restart",
		copyRunning: "copied while running",
	}[how])
	timer := time.NewTimer(twinTimeout)
	defer timer.Stop()
	for {
		select {
		case <-t.gone():
			r.tracef("twin", "exited on its own")
			return nil
		case <-timer.C:
			r.tracef("twin", "was not elected within %v", twinTimeout)
			return nil
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(200 * time.Millisecond):
		}
		if led := t.leads(ctx, b.node); len(led) > 0 {
			return fmt.Errorf("%w: a broker that runs on a copy of the directory of %s was elected leader of partitions %v", errTwin, b.name, led)
		}
	}
}

// leads lists the partitions that a copy claims to lead. A copy may respond to clients without
// being admitted, but it can lead only if a quorum has elected it.
func (b *broker) leads(ctx context.Context, as id.Node) (all []int32) {
	c, err := client.New(client.WithBroker(b.gateway), client.WithDialTimeout(time.Second), client.WithRequestTimeout(time.Second),
		client.WithDialer(b.dialOnly))
	if err != nil {
		return nil
	}
	defer c.Close()
	topic, err := c.DescribeTopic(ctx, topicName)
	if err != nil {
		return nil
	}
	for _, p := range topic.Partitions {
		if p.Role == "leader" && p.Leader == as && p.Ready {
			all = append(all, p.Partition)
		}
	}
	return all
}

// dialOnly connects to this broker and to no other.
func (b *broker) dialOnly(ctx context.Context, network, address string) (net.Conn, error) {
	if address != b.gateway {
		return nil, fmt.Errorf("%s is not the address of %s", address, b.name)
	}
	return new(net.Dialer).DialContext(ctx, network, address)
}

// twinTimeout is how long a copy is watched.
const twinTimeout = 6 * time.Second

// copyDirectory copies b's directory to t, and leaves b running.
func (r *run) copyDirectory(ctx context.Context, b, t *broker, how int) error {
	take := func() error { return os.CopyFS(t.data(), os.DirFS(b.data())) }
	if how == copyRunning {
		b.signal(syscall.SIGSTOP)
		defer b.signal(syscall.SIGCONT)
		return take()
	}
	if err := b.stop(); err != nil {
		return err
	}
	if err := take(); err != nil {
		return err
	}
	if err := b.start(ctx); err != nil || how == copyStopped {
		return err
	}
	return r.restart(ctx, b)
}

// unmount removes a broker's disk and its contents.
func (r *run) unmount(b *broker) {
	_ = unmountMemory(b.directory) // fails for a directory that was not mounted
	_ = os.RemoveAll(b.directory)
	r.mounted = slices.DeleteFunc(r.mounted, func(path string) bool { return path == b.directory })
}
