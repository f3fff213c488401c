package actors

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"troupe/partitions"
	"troupe/wal"
)

// copies counts the files of all replicas that contain a value.
func (c *walCluster) copies(value string) (n int) {
	for _, d := range c.disks {
		paths, _ := filepath.Glob(filepath.Join(d.path, "replicas", "*", "*"))
		for _, path := range paths {
			if b, _ := os.ReadFile(path); bytes.Contains(b, []byte(value)) {
				n++
			}
		}
	}
	return n
}

func (c *walCluster) trimAll() {
	c.t.Helper()
	var got responses[partitions.DeleteAnswer]
	c.leader(c.p).node.Router().DeleteRecords(c.p, partitions.DeleteRecords{Before: partitions.EverythingSoFar}, got.take)
	c.until("trimmed", func() bool { return len(got.all) > 0 })
	if err := got.only(c.t).Err; err != nil {
		c.t.Fatal(err)
	}
}

// fileSteps counts the storage steps of all brokers during f, except appends and hard state writes.
func (c *walCluster) fileSteps(f func()) (n int) {
	for _, d := range c.disks {
		d.fail = func(s wal.Step) error {
			if s.Kind != wal.StepAppend && s.Kind != wal.StepSyncTail && !strings.HasSuffix(s.Path, "hardstate") {
				n++
			}
			return nil
		}
		defer func() { d.fail = nil }()
	}
	f()
	return n
}

func TestDeletedRecordsLeaveTheDisks(t *testing.T) {
	write := func(c *compactingCluster) { c.put(0, 1, "public") }
	trim := func(c *compactingCluster) { c.trimAll() }
	for name, test := range map[string]struct {
		settings    string
		first, each func(*compactingCluster)
	}{
		"expired":                 {settings: "retention.ms=2000"},
		"expired under writes":    {settings: "retention.ms=10000 segment.ms=1000", each: write},
		"trimmed":                 {first: trim},
		"trimmed again and again": {each: trim},
		"trimmed before a crash": {first: func(c *compactingCluster) {
			c.trimAll()
			for _, b := range c.brokers {
				b.kill()
				b.start()
			}
		}},
		"trimmed before its segment is closed": {settings: "segment.ms=1000", each: write, first: func(c *compactingCluster) {
			c.pass(time.Minute)
			c.trimAll()
		}},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCompactingCluster(t, strings.Fields("cleanup.policy=delete "+test.settings)...)
			c.put(0, 1, "private")
			c.until("replicated", func() bool { return c.copies("private") == 3 })
			if test.first != nil {
				test.first(c)
			}
			for range 8 {
				if test.each != nil {
					test.each(c)
				}
				c.pass(5 * time.Second)
			}
			if n := c.copies("private"); n > 0 {
				t.Errorf("%d files still have the record", n)
			}
			c.pass(time.Minute)
			if n := c.fileSteps(func() { c.pass(time.Minute) }); n > 0 {
				t.Errorf("the idle partition took %d storage steps", n)
			}
			c.put(0, 1, "later")
			c.until("replicated", func() bool { return c.copies("later") == 3 })
		})
	}
}

// A partition that keeps receiving records must not close and drop a segment for each deletion.
func TestCostOfFrequentDeletions(t *testing.T) {
	const rounds = 24
	for name, test := range map[string]struct {
		retention string
		trims     bool
		steps     int // per round
	}{
		"trims to the end":      {"-1", true, 5}, // the leader's checkpoint
		"slow expiry":           {"20000", false, 0},
		"expiry of all records": {"1000", false, 0},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCompactingCluster(t, "cleanup.policy=delete", "retention.ms="+test.retention)
			c.put(0, 1, "first")
			c.pass(time.Second)
			got := c.fileSteps(func() {
				for range rounds {
					if c.put(0, 1, "value"); test.trims {
						c.trimAll()
					}
					c.pass(5 * time.Second)
				}
			})
			if t.Logf("%d storage steps", got); got > rounds*test.steps || c.local(c.leader(c.p)).LogStart == 0 {
				t.Errorf("want at most %d steps, and a log start above 0", rounds*test.steps)
			}
		})
	}
}

func TestEmptiedLogsCompareEqualAndServe(t *testing.T) {
	c := newCompactingCluster(t, "cleanup.policy=delete")
	absent := c.followers()[0]
	c.put(0, 1, "private")
	absent.kill()
	c.trimAll()
	c.pass(time.Minute)
	absent.start()
	c.within(time.Minute, "erased", func() bool { return c.copies("private") == 0 })
	c.pass(time.Second)
	if got, _ := absent.compare(c.p, partitions.Compare{}); verdicts(got) != "1 equal 2 equal 3 equal" {
		t.Errorf("got %+v", got)
	}
	c.leader(c.p).kill()
	c.put(0, 1, "later")
	if got := c.offsets(1); len(got) != 1 {
		t.Errorf("the new leader serves the offsets %v", got)
	}
}

func TestRequestedPassErasesOldValuesUnderWrites(t *testing.T) {
	c := newCompactingCluster(t, "min.cleanable.dirty.ratio=1")
	c.put(0, 1, "private")
	c.put(0, 1, "public")
	slow := c.pools[c.followers()[0]]
	slow.stalled = true
	if a := c.force(c.brokers[0]); a.Err != nil {
		t.Fatal(a.Err)
	}
	write := func(seconds int) {
		for range seconds {
			c.put(1, 2, "public")
			c.pass(time.Second)
		}
	}
	write(10)
	slow.release()
	write(35)
	if n := c.copies("private"); n > 0 {
		t.Errorf("%d files still have the old value", n)
	}
	end := c.state().End
	write(40)
	c.wantEnd(0, end, "a request causes at most two passes")
}
