package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"troupe/cmd/troupe/internal/cli"
	backupcmd "troupe/cmd/troupe/internal/command/backup"
	"troupe/cmd/troupe/internal/objectstore/s3test"
	"troupe/cmd/troupe/local"
	"troupe/gateway/client"
	"troupe/gateway/troupetest"
	"troupe/simulation/testenv"
)

func TestBucketArguments(t *testing.T) {
	t.Parallel()
	dir, endpoint := t.TempDir(), "--s3-endpoint=http://"+freeAddress(t)
	for _, command := range []string{"backup", "backup list", "backup verify", "backup prune --keep 1", "restore"} {
		line := func(more ...string) []string { return append(strings.Fields(command), more...) }
		wantExit(t, cli.ExitUsage, "names no bucket", line("s3://", endpoint)...)
		wantExit(t, cli.ExitUsage, "must be https://", line("s3://bucket", "--s3-endpoint=localhost:9000")...)
		wantExit(t, cli.ExitUsage, "--s3-region is empty", line("s3://bucket", endpoint, "--s3-region=")...)
		wantExit(t, cli.ExitUsage, "--s3-endpoint is for a bucket", line(dir, endpoint)...)
	}
	wantExit(t, cli.ExitUsage, " https://host/bucket is a URL", "backup", "https://id:sec/ret@host/bucket")
	wantExit(t, cli.ExitUsage, `["s3://bucket/a?" "s3://bucket"]`, "backup", "s3://bucket/a?key=secret", "s3://id:secret@bucket")
	for _, every := range []string{"", "5", "10ms", "-1h"} {
		wantExit(t, cli.ExitUsage, "for --every", "backup", dir, "--every="+every)
	}
	wantExit(t, cli.ExitUsage, "for --keep", "backup", dir, "--keep=0")
	wantExit(t, cli.ExitUsage, "--metrics requires --every", "backup", dir, "--metrics=127.0.0.1:0")
	wantExit(t, cli.ExitUsage, "for --metrics", "backup", dir, "--every=1h", "--metrics=9651")
	wantExit(t, cli.ExitUsage, "invalid address", "backup", dir, "--every=1h", "--broker=nowhere")
}

// firstEvent runs a scheduled backup until its first run has ended. It returns that run, and the
// metrics after it.
func firstEvent(t *testing.T, arguments ...string) (e backupcmd.Event, metrics string) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	address, code := freeAddress(t), make(chan int, 1)
	events, out := io.Pipe()
	go func() {
		defer out.Close()
		code <- execute(ctx, append(arguments, "--every=1h", "--output=json", "--metrics="+address), nil, out, t.Output())
	}()
	if err := json.NewDecoder(events).Decode(&e); err != nil {
		t.Fatal(err)
	}
	metrics = scrapeBackup(address)
	cancel()
	events.Close()
	if code := <-code; code != cli.ExitOK {
		t.Errorf("exit %d after an interrupt", code)
	}
	return e, metrics
}

// scrapeBackup returns the metrics at an address, or nothing if it does not respond.
func scrapeBackup(address string) string {
	resp, err := (&http.Client{Timeout: testTimeout}).Get("http://" + address + "/metrics")
	if err != nil {
		return ""
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(resp.Body)
	return string(text)
}

// backupMetric returns the value of the series that has a label, or 0.
func backupMetric(metrics, name, label string) int64 {
	match := regexp.MustCompile(`\ntroupe_backup_` + name + `\{.*` + label + `.*\} (.*)`).FindStringSubmatch(metrics)
	if match == nil {
		return 0
	}
	value, _ := strconv.ParseFloat(match[1], 64)
	return int64(value)
}

func TestScheduledBackupToDirectory(t *testing.T) {
	t.Parallel()
	broker, dir := "--broker="+troupetest.Start(t).Addr(), t.TempDir()
	must(t, "", "backup", dir, broker)
	wantExit(t, cli.ExitOK, "deleted 1 backup", "backup", dir, broker, "--keep=1")

	e, _ := firstEvent(t, "backup", dir, broker, "--keep=1")
	if e.Result != "complete" || e.Backup.Number != 3 || e.Pruned.Backups != 1 {
		t.Fatalf("%+v", e)
	}
	// A process that starts while the cluster is down still reports the last success.
	failed, metrics := firstEvent(t, "backup", dir, "--broker="+freeAddress(t))
	if failed.Result != "failed" || !strings.Contains(failed.Error, "no broker is listening") ||
		backupMetric(metrics, "last_success_timestamp_seconds", "") != e.Backup.Started.Unix() {
		t.Errorf("%+v\n%s", failed, metrics)
	}
}

// interruptible is a proxy for a store. Once armed, it loses the response to a segment's upload, and
// then breaks every connection until it is restored.
type interruptible struct {
	endpoint    string
	armed, down atomic.Bool
}

func newInterruptible(t *testing.T, endpoint string) *interruptible {
	target, err := url.Parse(endpoint)
	if err != nil {
		t.Fatal(err)
	}
	p, proxy := &interruptible{}, httputil.NewSingleHostReverseProxy(target)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut && strings.Contains(r.URL.Path, "/topics/") && p.armed.Swap(false) {
			proxy.ServeHTTP(httptest.NewRecorder(), r)
			p.down.Store(true)
		}
		if p.down.Load() {
			panic(http.ErrAbortHandler)
		}
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	p.endpoint = server.URL
	return p
}

// TestClusterIsRestoredFromBucket schedules backups of three brokers under load, through an outage
// of the store. It then deletes all data directories, and restores into a new cluster.
func TestClusterIsRestoredFromBucket(t *testing.T) {
	testenv.Long(t)
	s3test.Require(t)
	if !besideOthers(t) {
		return
	}
	server := s3test.Start(t)
	store, old := newInterruptible(t, server.Endpoint), newSecuredCluster(t)
	bucket := func(arguments ...string) []string {
		return append(arguments, server.URL("prod"), "--s3-endpoint", store.endpoint)
	}
	must(t, "", old.line("topic", "create", "orders", "--partitions", "3")...)
	password := filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(password, []byte("correct horse"), 0o600); err != nil {
		t.Fatal(err)
	}
	must(t, "", old.line("user", "create", "ann", "--admin", "--new-password-file", password)...)

	metrics := freeAddress(t)
	var printed bytes.Buffer
	scheduler := exec.CommandContext(t.Context(), os.Args[0], old.line(bucket("backup", "--every=1s", "--keep=2", "--metrics", metrics)...)...)
	scheduler.SysProcAttr, scheduler.Stdout, scheduler.Stderr = local.ChildAttributes(), &printed, &printed
	if err := scheduler.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = scheduler.Wait() // the test's context has killed it, unless it had stopped
		t.Logf("the scheduled backup printed:\n%s", &printed)
	})
	awaitRuns := func(n int64, result string) {
		t.Helper()
		count := func() int64 { return backupMetric(scrapeBackup(metrics), "runs_total", `result="`+result+`"`) }
		want := count() + n
		await(t, old.members[0].Gateway, "a "+result+" backup", func(*client.Client) (bool, error) { return count() >= want, nil })
	}
	awaitRuns(1, "complete")

	acknowledged := &ledger{values: map[place]string{}}
	load, stop := context.WithCancel(t.Context())
	defer stop()
	go acknowledged.write(load, old.kafka(t, kgo.RecordPartitioner(kgo.ManualPartitioner())))
	const committed = 17
	await(t, old.members[0].Gateway, "records", func(*client.Client) (bool, error) {
		all := acknowledged.snapshot()
		return all[place{0, committed}] != "" && all[place{1, committed}] != "" && all[place{2, committed}] != "", nil
	})
	must(t, "", old.line("group", "reset", "billing", "--topic", "orders", "--to", "5")...)
	awaitRuns(1, "complete")

	store.armed.Store(true)
	await(t, old.members[0].Gateway, "an upload", func(*client.Client) (bool, error) { return store.down.Load(), nil })
	awaitRuns(1, "failed")
	must(t, "", old.line("group", "reset", "billing", "--topic", "orders", "--to", fmt.Sprint(committed))...)
	want := acknowledged.snapshot()
	store.down.Store(false)
	awaitRuns(2, "complete") // the first may have read the offsets before the store came back

	for _, m := range old.members {
		m.Kill()
		if err := os.RemoveAll(filepath.Join(m.directory, "data")); err != nil {
			t.Fatal(err)
		}
	}
	stop()
	restored := newSecuredCluster(t)
	if backupMetric(scrapeBackup(metrics), "last_success_timestamp_seconds", server.URL("prod")) == 0 {
		t.Error("the scheduled backup did not outlast the cluster")
	}
	_ = scheduler.Process.Signal(syscall.SIGTERM) // Wait reports an earlier exit
	if err := scheduler.Wait(); err != nil {
		t.Fatalf("after SIGTERM: %v", err)
	}

	// A backup can finish just before the signal, and leave a third one unpruned.
	var kept []backupcmd.Summary
	if err := json.Unmarshal([]byte(must(t, "", bucket("backup", "list", "--output=json")...)), &kept); err != nil ||
		len(kept) < 2 || len(kept) > 3 {
		t.Errorf("%d backups were kept: %v", len(kept), err)
	}
	must(t, "", bucket("backup", "prune", "--keep=1")...) // needs the lease that the scheduler held
	must(t, "", bucket("backup", "verify")...)
	must(t, "", restored.line(bucket("restore")...)...)
	readRestored(t, restored.kafka(t, kgo.ConsumeTopics("orders")), want, 0)
	readRestored(t, restored.kafka(t, kgo.ConsumeTopics("orders"), kgo.ConsumerGroup("billing"),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd())), want, committed)
}
