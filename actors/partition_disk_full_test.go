package actors

import (
	"bytes"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// While the disk is full, a replica keeps reopening, following, and failing at its next write. The
// problem is logged once, and so is its end.
func TestNoRoomIsToldOnce(t *testing.T) {
	c := newCluster(t, 3, Limits{})
	p := at(c.create(c.brokers[0], "t", 1, c.brokers...), 0)
	full := c.brokers[0]
	if full == c.leader(p) {
		full = c.brokers[1]
	}
	var log bytes.Buffer
	full.node.shared.log = slog.New(slog.NewTextHandler(&log, nil))
	logged := func(what string) int { return strings.Count(log.String(), what) }
	full.setFreeMiB(0)
	m, failed := full.disk.replicas[full.disk.Replicas(p)[0]], 0
	m.onAppend = func() error {
		failed++
		return fmt.Errorf("write segment %d: %w", failed, partitions.ErrDiskFull)
	}
	for n := range 20 {
		if a := c.leader(p).produce(p, fmt.Sprint(n)); a.Err != nil {
			t.Fatal(a.Err)
		}
		c.pass(time.Second)
	}
	if n := logged("partition unhealthy"); n != 1 || failed < 4 || logged("partition recovered") != 0 {
		t.Errorf("%d writes failed, %d times it was told:\n%s", failed, n, log.String())
	}
	if problems := strings.Join(full.node.Problems(), "\n"); !strings.Contains(problems, "out of disk space") {
		t.Errorf("problems: %s", problems)
	}
	m.onAppend = nil
	c.pass(20 * time.Second) // what is written now comes out of the reserve
	if logged("partition recovered") != 0 {
		t.Errorf("it is over while the disk is full:\n%s", log.String())
	}
	full.setFreeMiB(900)
	c.until("no problem", func() bool { return len(full.node.Problems()) == 0 })
	if logged("partition unhealthy") != 1 || logged("partition recovered") != 1 {
		t.Errorf("in the end the log says\n%s", log.String())
	}
	if a := full.node.router.find(p); a.partition != p || c.leader(p).fetch(p, 0).HighWatermark != id.Offset(20) {
		t.Error("something was lost")
	}
}

// The problem of an idle replica also ends when the disk has free space again.
func TestRoomEndsTheProblemOfAnIdleReplica(t *testing.T) {
	c := newCluster(t, 3, Limits{})
	p := at(c.create(c.brokers[0], "t", 1, c.brokers...), 0)
	full := c.brokers[2]
	c.pass(10 * time.Second) // nothing is left to write
	full.kill()
	full.setFreeMiB(0)
	full.disk.onOpen = func(r id.Replica) error {
		if full.disk.replicas[r].partition == p {
			return partitions.ErrDiskFull
		}
		return nil
	}
	full.start()
	c.until("it finds no room", func() bool { return strings.Contains(fmt.Sprint(full.node.Problems()), "out of disk space") })
	full.disk.onOpen = nil
	c.pass(20 * time.Second)
	full.setFreeMiB(900)
	c.until("no problem", func() bool { return len(full.node.Problems()) == 0 })
}

// A broker whose disk is below the reserve transfers leadership to one with free space, so that
// writes continue. It leads again after it has had free space for RoomAfter.
func TestLeadershipLeavesAFullDisk(t *testing.T) {
	c := newCluster(t, 3, Limits{RoomAfter: 30 * time.Second})
	p := at(c.create(c.brokers[0], "t", 1, c.brokers...), 0)
	c.pass(20 * time.Second) // leaders are spread evenly
	full := c.leader(p)
	_, term := leaderOf(full, p)
	full.setFreeMiB(20) // of 1000, with a reserve of 50
	c.until("another leads", func() bool { return c.leader(p) != full })
	for _, b := range c.brokers {
		if a := b.produce(p, "a"); a.Err != nil {
			t.Errorf("through broker %d: %v", b.id, a.Err)
		}
	}
	for range 4 { // free space hovers around the reserve
		full.setFreeMiB(900)
		c.pass(10 * time.Second)
		full.setFreeMiB(20)
		c.pass(10 * time.Second)
	}
	if now := c.leader(p); now == full {
		t.Error("it leads again")
	} else if _, after := leaderOf(now, p); after != term+1 {
		t.Errorf("leadership went from term %d to %d", term, after)
	}
	full.setFreeMiB(900)
	c.pass(30 * time.Second)
	c.until("it leads again", func() bool { return c.leader(p) == full })
}

// A broker whose disk is stalled transfers leadership, also of the catalog, because it could
// acknowledge nothing.
func TestLeadershipLeavesADiskThatHangs(t *testing.T) {
	c := newCluster(t, 3, Limits{RoomAfter: 30 * time.Second})
	p := at(c.create(c.brokers[0], "t", 1, c.brokers...), 0)
	c.pass(20 * time.Second)
	for _, p := range []id.Partition{p, catalog.Partition()} {
		hung := c.leader(p)
		write := new(writeTimer)
		hung.node.shared.space.writeBegins(write, c.Now().Elapsed)
		c.pass(hangTime - time.Second)
		if c.leader(p) != hung || len(hung.node.Problems()) > 0 {
			t.Errorf("%v: a write is not late yet: %v", p, hung.node.Problems())
		}
		c.until("another leads", func() bool { return c.leader(p) != hung })
		if problems := strings.Join(hung.node.Problems(), "\n"); !strings.Contains(problems, "stalled") {
			t.Errorf("%v: problems: %s", p, problems)
		}
		hung.node.shared.space.writeEnds(write, c.Now().Elapsed)
		c.until("no problem", func() bool { return len(hung.node.Problems()) == 0 })
		c.pass(time.Minute)
		if c.leader(p) != hung {
			t.Errorf("%v: it does not lead again", p)
		}
	}
}
