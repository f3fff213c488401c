package main

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"troupe/cmd/troupe/local"
	"troupe/gateway/client"
	"troupe/simulation/testenv"
)

// place is where a record is in the topic "orders".
type place struct {
	partition int32
	offset    int64
}

// ledger holds the value of every acknowledged record.
type ledger struct {
	mu     sync.Mutex
	values map[place]string
}

func (l *ledger) snapshot() map[place]string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return maps.Clone(l.values)
}

// write produces until the context ends.
func (l *ledger) write(ctx context.Context, k *kgo.Client) {
	for i := 0; ctx.Err() == nil; i++ {
		var records []*kgo.Record
		for p := range int32(3) {
			records = append(records, &kgo.Record{Topic: "orders", Partition: p, Value: fmt.Appendf(nil, "%-2000d", i)})
		}
		for _, r := range k.ProduceSync(ctx, records...) {
			if r.Err == nil {
				l.mu.Lock()
				l.values[place{r.Record.Partition, r.Record.Offset}] = string(r.Record.Value)
				l.mu.Unlock()
			}
		}
	}
}

// securedCluster is three brokers with a secret of their own.
type securedCluster struct {
	members []*member
	secret  string
}

func newSecuredCluster(t *testing.T, more ...string) securedCluster {
	secret := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(secret, []byte(must(t, "", "secret", "new")), 0o600); err != nil {
		t.Fatal(err)
	}
	c := securedCluster{cluster(t, 3, append(more, "--secret-file", secret, "--kafka", "127.0.0.1:0")...), secret}
	must(t, "", c.line("cluster", "status", "--exit-when-healthy", "--brokers", "3", "--interval", "50ms")...)
	return c
}

func (c securedCluster) line(arguments ...string) []string {
	return append([]string{"--broker", c.members[0].Gateway, "--secret-file", c.secret}, arguments...)
}

// kafka returns a Kafka client that logs in as ann.
func (c securedCluster) kafka(t *testing.T, options ...kgo.Opt) *kgo.Client {
	login := scram.Auth{User: "ann", Pass: "correct horse"}.AsSha512Mechanism()
	return kafkaClient(t, append(options, kgo.SeedBrokers(c.members[0].Kafka), kgo.SASL(login))...)
}

// killWhen starts a command, and kills its process as soon as a condition holds.
func (c securedCluster) killWhen(t *testing.T, what string, condition func() bool, arguments ...string) {
	command := exec.CommandContext(t.Context(), os.Args[0], c.line(arguments...)...)
	command.SysProcAttr = local.ChildAttributes()
	if err := command.Start(); err != nil {
		t.Fatal(err)
	}
	await(t, c.members[0].Gateway, what, func(*client.Client) (bool, error) { return condition(), nil })
	_ = command.Process.Kill()
	if command.Wait() == nil {
		t.Fatalf("troupe %s finished before it was killed", arguments[0])
	}
}

// TestClusterIsRestoredFromBackups backs up three brokers under load twice, deletes them, and
// restores into a new cluster. One backup and the restore are killed midway and run again.
func TestClusterIsRestoredFromBackups(t *testing.T) {
	testenv.Long(t)
	if !besideOthers(t) {
		return
	}
	old, dir := newSecuredCluster(t), filepath.Join(t.TempDir(), "backups")
	must(t, "", old.line("topic", "create", "orders", "--partitions", "3")...)
	password := filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(password, []byte("correct horse"), 0o600); err != nil {
		t.Fatal(err)
	}
	must(t, "", old.line("user", "create", "ann", "--admin", "--new-password-file", password)...)
	acknowledged := &ledger{values: map[place]string{}}
	load, stop := context.WithCancel(t.Context())
	defer stop()
	go acknowledged.write(load, old.kafka(t, kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerLinger(0), kgo.ProducerBatchCompression(kgo.NoCompression())))
	awaitRecords := func(n int) {
		await(t, old.members[0].Gateway, "records", func(*client.Client) (bool, error) { return len(acknowledged.snapshot()) >= n, nil })
	}
	awaitRecords(60)
	must(t, "", old.line("backup", dir)...)
	awaitRecords(len(acknowledged.snapshot()) + 300)
	const committed = 17
	must(t, "", old.line("group", "reset", "billing", "--topic", "orders", "--to", fmt.Sprint(committed))...)
	old.killWhen(t, "an unfinished segment", func() bool {
		unfinished, _ := filepath.Glob(dir + "/topics/*/*/.tmp-*")
		return len(unfinished) > 0
	}, "backup", dir, "--rate", "1KiB")
	want := acknowledged.snapshot()
	must(t, "", old.line("backup", dir)...)
	stop()
	for _, m := range old.members {
		m.Kill()
		if err := os.RemoveAll(filepath.Join(m.directory, "data")); err != nil {
			t.Fatal(err)
		}
	}

	restored := newSecuredCluster(t)
	restored.killWhen(t, "the first restored records", func() bool {
		var topic struct {
			Partitions []struct {
				End int `json:"high_watermark"`
			}
		}
		_ = json.Unmarshal([]byte(troupe(t, "", restored.line("topic", "describe", "orders", "--output", "json")...).out), &topic)
		return len(topic.Partitions) > 0 && topic.Partitions[0].End > 0
	}, "restore", dir, "--rate", "1KiB")
	if out := must(t, "", restored.line("restore", dir)...); !strings.Contains(out, "restored backup 2") {
		t.Errorf("the restore printed %s", out)
	}
	readRestored(t, restored.kafka(t, kgo.ConsumeTopics("orders")), want, 0)
	readRestored(t, restored.kafka(t, kgo.ConsumeTopics("orders"), kgo.ConsumerGroup("billing"),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd())), want, committed)
}

// readRestored checks that a consumer starts each partition at an offset, and gets every wanted record
// from there on.
func readRestored(t *testing.T, k *kgo.Client, want map[place]string, from int64) {
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	missing := maps.Clone(want)
	maps.DeleteFunc(missing, func(p place, _ string) bool { return p.offset < from })
	for len(missing) > 0 {
		fetches := k.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			t.Fatalf("%d records are missing: %v", len(missing), err)
		}
		fetches.EachRecord(func(r *kgo.Record) {
			at := place{r.Partition, r.Offset}
			if value, known := want[at]; r.Offset < from || known && value != string(r.Value) {
				t.Errorf("read %.10q at %v, starting from offset %d", r.Value, at, from)
			}
			delete(missing, at)
		})
	}
}

func kafkaClient(t *testing.T, options ...kgo.Opt) *kgo.Client {
	t.Helper()
	c, err := kgo.NewClient(options...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}
