package main

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/objectstore"
	"troupe/cmd/troupe/internal/objectstore/s3test"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/troupetest"
	"troupe/simulation/testenv"
)

func TestTierArguments(t *testing.T) {
	t.Parallel()
	endpoint, broker := "--s3-endpoint=http://"+freeAddress(t), "--broker="+troupetest.Start(t).Addr()
	must(t, "", "topic", "create", "plain", broker)
	wantExit(t, cli.ExitUsage, "must be s3://BUCKET/PREFIX", "tier", "check", "/mnt/bucket", endpoint)
	wantExit(t, cli.ExitUsage, "at most one bucket", "tier", "check", "s3://one", "s3://two", endpoint)
	wantExit(t, cli.ExitUsage, "--s3-region is empty", "tier", "check", "s3://bucket", endpoint, "--s3-region=")
	wantExit(t, cli.ExitFailed, "refused the connection", "tier", "check", "s3://bucket", endpoint)
	wantExit(t, cli.ExitFailed, "has no bucket for tiered storage", "tier", "check", endpoint, broker)
	wantExit(t, cli.ExitFailed, "has never used tiered storage", "tier", "verify", "plain", endpoint, broker)
	wantExit(t, cli.ExitFailed, "plain/7 does not exist", "tier", "verify", "plain/7", endpoint, broker)
	wantExit(t, cli.ExitFailed, "has never used tiered storage", "tier", "repair", "plain", broker)
	wantExit(t, cli.ExitUsage, "add --accept-loss", "tier", "clean", "plain", broker)
	wantExit(t, cli.ExitUsage, "must be bucket or local", "tier", "takeover", "--keep=both", broker)
	wantExit(t, cli.ExitUsage, "the URL is empty", "tier", "takeover", "", broker)
	wantExit(t, cli.ExitOK, "no removal is in progress", "tier", "abandon", broker)
}

// tieredCluster is three broker processes with the tiered topic "orders", which has one partition.
type tieredCluster struct {
	securedCluster
	t        *testing.T
	proxy    *interruptible
	objects  objectstore.Store
	endpoint string // the flag
	want     string // all records, in recordFormat
	next     int
}

const recordFormat = `--format=%o %v\n`

func startTiered(t *testing.T, server *s3test.Server, proxy *interruptible, prefix string) *tieredCluster {
	c := &tieredCluster{t: t, proxy: proxy, objects: server.Open(t, prefix), endpoint: "--s3-endpoint=" + proxy.endpoint}
	c.securedCluster = newSecuredCluster(t, c.endpoint)
	c.must("cluster", "settings", "--set", "remote.storage.url="+server.URL(prefix))
	return c
}

func (c *tieredCluster) restart(m *member) {
	if m.restart(c.t, "--secret-file", c.secret, c.endpoint); m.Process == nil {
		c.t.FailNow()
	}
}

func (c *tieredCluster) must(arguments ...string) string {
	c.t.Helper()
	return must(c.t, "", c.line(arguments...)...)
}

func (c *tieredCluster) produce(n int) {
	c.t.Helper()
	var lines, want strings.Builder
	for end := c.next + n; c.next < end; c.next++ {
		value := fmt.Sprintf("order-%0200d", c.next)
		fmt.Fprintln(&lines, value)
		fmt.Fprintln(&want, c.next, value)
	}
	must(c.t, lines.String(), c.line("produce", "orders")...)
	c.want += want.String()
}

func (c *tieredCluster) await(what string, condition func(*protocol.TierState) bool) {
	c.t.Helper()
	awaitTopic(c.t, c.members[0].Gateway, "orders", what, func(p *protocol.DescribedPartition) bool {
		return p.Ready && p.Tier != nil && condition(p.Tier)
	})
}

func (c *tieredCluster) awaitUploaded() {
	c.t.Helper()
	c.await("uploaded", func(s *protocol.TierState) bool { return int(s.End) == c.next && s.Problem == "" })
}

// awaitTrimmed waits until no broker has the first record on its disk.
func (c *tieredCluster) awaitTrimmed() {
	c.t.Helper()
	await(c.t, c.members[0].Gateway, "trimmed", func(*client.Client) (bool, error) {
		for _, m := range c.members {
			files, _ := filepath.Glob(filepath.Join(m.directory, "data", "replicas", "t16-p0-*", "0*"))
			for _, name := range files {
				if content, _ := os.ReadFile(name); bytes.Contains(content, fmt.Appendf(nil, "order-%0200d", 0)) {
					return false, fmt.Errorf("%s has the first record", name)
				}
			}
			if len(files) == 0 {
				return false, fmt.Errorf("%s has no log", m.directory)
			}
		}
		return true, nil
	})
}

func (c *tieredCluster) readAll(flags ...string) {
	c.t.Helper()
	if got := c.must(append([]string{"consume", "orders", "--until=end", recordFormat}, flags...)...); got != c.want {
		c.t.Fatalf("read %d records that differ from the %d written", strings.Count(got, "\n"), c.next)
	}
}

// keys lists the bucket, without the cluster's claims.
func (c *tieredCluster) keys(suffix string) (keys []string) {
	c.t.Helper()
	listed, err := c.objects.List(c.t.Context(), "")
	if err != nil {
		c.t.Fatal(err)
	}
	for _, o := range listed {
		if strings.HasSuffix(o.Key, suffix) && !strings.Contains(o.Key, "/owner/") {
			keys = append(keys, o.Key)
		}
	}
	return keys
}

// TestTieredStorage follows a topic through its life, with real brokers and a real store.
func TestTieredStorage(t *testing.T) {
	testenv.Long(t)
	s3test.Require(t) // here, because a skip in a network namespace goes unreported
	if !besideOthers(t) {
		return
	}
	server := s3test.Start(t)
	proxy := newInterruptible(t, server.Endpoint)
	c := startTiered(t, server, proxy, "first")
	if out := c.must("tier", "check", c.endpoint); strings.Contains(out, "warning") || len(c.keys("")) > 0 {
		t.Errorf("the check left %v:\n%s", c.keys(""), out)
	}
	c.must("topic", "create", "orders", "--partitions=1", "--set=remote.storage.enable=true",
		"--set=local.retention.ms=1", "--set=segment.ms=100", "--set=segment.bytes=1048576")
	for range 2 {
		c.produce(500)
		c.awaitUploaded()
	}
	c.awaitTrimmed()
	c.readAll()
	c.restartAll()
	c.surviveOutage()
	c.verifyObjects()

	restored := c.restoreElsewhere(server)
	restored.readAll()
	restored.recoverFromOneReplica()
	restored.must("topic", "delete", "orders", "--purge")
	await(t, restored.members[0].Gateway, "an empty prefix", func(*client.Client) (bool, error) {
		return len(restored.keys("")) == 0, nil
	})
}

// restartAll kills all brokers, inspects a log, and starts them again with empty caches.
func (c *tieredCluster) restartAll() {
	for _, m := range c.members {
		m.Kill()
	}
	data := filepath.Join(c.members[0].directory, "data")
	wantExit(c.t, cli.ExitOK, "Tiered segments", "log", "verify", data)
	wantExit(c.t, cli.ExitOK, "tiered storage: tier end ", "log", "dump", data, "--partition=orders/0")
	wantExit(c.t, cli.ExitOK, "orders/0: ", "log", "repair", data)
	for _, m := range c.members {
		c.restart(m)
	}
}

// surviveOutage writes and starts a read while the store is down.
func (c *tieredCluster) surviveOutage() {
	c.proxy.down.Store(true)
	c.produce(500)
	read := make(chan string, 1)
	go func() {
		r := troupe(c.t, "", c.line("consume", "orders", "--until=end", recordFormat)...)
		read <- cmp.Or(r.out, r.problems)
	}()
	c.await("reporting the outage", func(s *protocol.TierState) bool {
		return strings.Contains(s.Problem, c.proxy.endpoint) && s.Backlog > 0
	})
	c.proxy.down.Store(false)
	if got := <-read; got != c.want {
		c.t.Errorf("a consumer that waited for the store got %d records: %.300s", strings.Count(got, "\n"), got)
	}
	c.awaitUploaded()
	c.must("cluster", "verify", "orders")
}

// verifyObjects runs tier verify with intact, corrupt and surplus objects.
func (c *tieredCluster) verifyObjects() {
	t, verify := c.t, c.line("tier", "verify", "orders", c.endpoint)
	var result struct{ Partitions []struct{ Records int } }
	out := must(t, "", append(verify, "--output=json")...)
	if err := json.Unmarshal([]byte(out), &result); err != nil || result.Partitions[0].Records != c.next {
		t.Fatalf("%v\n%s", err, out)
	}
	put := func(key string, content []byte) {
		if err := c.objects.Put(t.Context(), key, bytes.NewReader(content), int64(len(content))); err != nil {
			t.Fatal(err)
		}
	}
	key := c.keys(".segment")[0]
	body, err := c.objects.ReadRange(t.Context(), key, 0, -1)
	if err != nil {
		t.Fatal(err)
	}
	defer body.Close()
	original, err := io.ReadAll(body)
	if err != nil {
		t.Fatal(err)
	}
	flipped := slices.Clone(original)
	flipped[100] ^= 1
	put(key, flipped)
	wantExit(t, cli.ExitUnhealthy, key+" is corrupt", verify...)
	put(key, original)
	put(key+".copy", original)
	wantExit(t, cli.ExitOK, key+".copy", verify...)
}

// restoreElsewhere makes a scheduled backup, deletes all data directories, and restores the backup
// into a cluster with another prefix.
func (c *tieredCluster) restoreElsewhere(server *s3test.Server) *tieredCluster {
	c.must("topic", "trim", "orders", "--before=7", "--partition=0")
	c.want = c.want[strings.Index(c.want, "\n7 ")+1:]
	if e, _ := firstEvent(c.t, c.line("backup", server.URL("backups"), c.endpoint)...); e.Result != "complete" {
		c.t.Fatalf("%+v", e)
	}
	for _, m := range c.members {
		m.Kill()
		if err := os.RemoveAll(filepath.Join(m.directory, "data")); err != nil {
			c.t.Fatal(err)
		}
	}
	restored := startTiered(c.t, server, c.proxy, "second")
	restored.want, restored.next = c.want, c.next
	restored.must("restore", server.URL("backups"), c.endpoint)
	restored.awaitUploaded()
	restored.awaitTrimmed()
	if len(restored.keys(".segment")) == 0 {
		c.t.Fatal("the restored cluster does not use its own prefix")
	}
	return restored
}

// recoverFromOneReplica corrupts the logs of two replicas, and recovers the partition from the third.
func (c *tieredCluster) recoverFromOneReplica() {
	for _, m := range c.members {
		m.Kill()
	}
	for n, m := range c.members {
		states, _ := filepath.Glob(filepath.Join(m.directory, "data", "replicas", "t16-p0-*", "hardstate"))
		if n > 0 {
			if err := os.WriteFile(states[0], []byte("corrupt"), 0o640); err != nil {
				c.t.Fatal(err)
			}
		}
		c.restart(m)
	}
	plan := c.line("partition", "recover", "orders/0", "--dry-run")
	await(c.t, c.members[0].Gateway, "recoverable", func(*client.Client) (bool, error) {
		r := troupe(c.t, "", plan...)
		return strings.Contains(r.out, "keeps its tiered records below offset") && !strings.Contains(r.out, "unreachable"),
			fmt.Errorf("%s%s", r.out, r.problems)
	})
	c.must("partition", "recover", "orders/0", "--accept-loss", "--wait")
	c.readAll("--accept-gaps") // every recovery leaves one
	c.must("tier", "verify", "orders", c.endpoint)
}
