package released

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"troupe/gateway/client"
	"troupe/partitions/catalog"
	"troupe/simulation/seaweed"
	"troupe/simulation/testenv"
)

// brokerProcess is a single broker, and the commands of the same program.
type brokerProcess struct {
	t                *testing.T
	program, address string
	environment      []string
	kill             func()
}

// startBroker starts a broker on a loopback address of its own, and waits for a feature level.
func startBroker(t *testing.T, program, data string, host, level int, store *seaweed.Server) *brokerProcess {
	ip := fmt.Sprintf("127.87.%d.%d", os.Getpid()%256, host)
	b := &brokerProcess{t: t, program: program, address: ip + ":9642"}
	b.environment = slices.Concat(os.Environ(), seaweed.Environment(store.Address()), []string{"TROUPE_CONFIG="})
	serve := exec.Command(program, "serve", "--data", data, "--gateway", b.address, "--peer", ip+":9643",
		"--gossip", ip+":9644", "--http", "", "--kafka", "", "--registry", "")
	var log strings.Builder
	serve.Env, serve.Stderr = b.environment, &log
	if err := serve.Start(); err != nil {
		t.Fatal(err)
	}
	b.kill = func() {
		_ = serve.Process.Kill() // it may have been killed before
		_ = serve.Wait()
	}
	t.Cleanup(func() {
		if b.kill(); t.Failed() {
			t.Logf("log of %s:\n%s", program, &log)
		}
	})
	eventually(t, fmt.Sprintf("feature level %d", level), func() bool {
		out, err := b.try("", "cluster", "status")
		return err == nil && strings.Contains(out, fmt.Sprintf("\nfeature level %d\n", level))
	})
	return b
}

func eventually(t *testing.T, what string, condition func() bool) {
	t.Helper()
	for poll, deadline := time.Tick(100*time.Millisecond), time.After(time.Minute); !condition(); {
		select {
		case <-poll:
		case <-deadline:
			t.Fatalf("timed out waiting for %s", what)
		}
	}
}

func (b *brokerProcess) try(in string, arguments ...string) (string, error) {
	ctx, cancel := context.WithTimeout(b.t.Context(), time.Minute)
	defer cancel()
	var problems strings.Builder
	c := exec.CommandContext(ctx, b.program, append([]string{"--broker", b.address}, arguments...)...)
	c.Env, c.Stdin, c.Stderr = b.environment, strings.NewReader(in), &problems
	out, err := c.Output()
	if err != nil {
		err = fmt.Errorf("%v: %w: %s%s", c, err, out, &problems)
	}
	return string(out), err
}

func (b *brokerProcess) run(in, line string) string {
	b.t.Helper()
	out, err := b.try(in, strings.Fields(line)...)
	if err != nil {
		b.t.Fatal(err)
	}
	return out
}

// contents returns the records, schemas and quotas of continuePlatform.
func (b *brokerProcess) contents() (all []string) {
	b.t.Helper()
	for _, topic := range []string{"archive", "typed", "orders"} {
		all = append(all, b.run("", "consume "+topic+" --until end --decode --format json"))
	}
	return append(all, b.run("", "schema show typed-value"), b.run("", "quota list --output json"))
}

// archive writes a record to the tiered topic, and waits until it is read from the bucket.
func (b *brokerProcess) archive(value string) {
	b.t.Helper()
	b.run(value+"\n", "produce archive")
	c, err := client.New(client.WithBroker(b.address))
	if err != nil {
		b.t.Fatal(err)
	}
	defer c.Close()
	eventually(b.t, "the upload", func() bool {
		topic, err := c.DescribeTopic(b.t.Context(), "archive")
		return err == nil && topic.Partitions[0].Tier != nil &&
			topic.Partitions[0].Tier.End == topic.Partitions[0].HighWatermark
	})
}

func hasSegments(t *testing.T, store *seaweed.Server, prefix string) bool {
	listed, err := store.List(t.Context(), prefix)
	if err != nil {
		t.Fatal(err)
	}
	return slices.ContainsFunc(listed, func(o seaweed.Object) bool { return path.Ext(o.Key) == ".segment" })
}

// platform has what the parts of TestReleasedPlatform share.
type platform struct {
	store   *seaweed.Server
	current string // this version's program
}

func TestReleasedPlatform(t *testing.T) {
	if os.Getenv(releasedEnv) == "" {
		testenv.Elsewhere(t, "released-programs")
	}
	directory := t.TempDir()
	store, err := seaweed.Start(t.Context(), directory)
	if errors.Is(err, seaweed.ErrNotInstalled) {
		testenv.Missing(t, "%v", err)
	} else if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(store.Kill)
	current := filepath.Join(directory, "troupe")
	if out, err := exec.Command("go", "build", "-o", current, "troupe/cmd/troupe").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	p := platform{store, current}
	for level, release := range map[int]Release{
		int(catalog.Demotions): Level19, int(catalog.Renames): Level25, int(catalog.StreamsGroups): Last,
	} {
		t.Run(fmt.Sprint("standby ", level), func(t *testing.T) { continueStandby(t, p, release, level) })
		t.Run(fmt.Sprint("trim ", level), func(t *testing.T) { continueTrimming(t, p, release, level) })
		t.Run(fmt.Sprint("level ", level), func(t *testing.T) { continuePlatform(t, p, release, level) })
	}
	t.Run("level 15", func(t *testing.T) { continuePlatform(t, p, Level15, int(catalog.Tiering)) })
}

// continuePlatform lets a release write a tiered topic, a schema, a quota, a mirror and a backup, and
// kills it. This version must continue with its directory and bucket, and restore the backup.
func continuePlatform(t *testing.T, p platform, release Release, level int) {
	source, directory, store, current := newReleasedCLI(t, release), t.TempDir(), p.store, p.current
	prefix := fmt.Sprintf("tier-%d", level)
	data, backup := filepath.Join(directory, "data"), filepath.Join(directory, "backup")
	from := " --from " + source.broker.KafkaAddr()

	b := startBroker(t, source.program, data, 1, level, store)
	secret := " --secret-file " + filepath.Join(data, "secret")
	b.run("", "cluster settings --set remote.storage.url=s3://"+seaweed.Bucket+"/"+prefix+secret)
	b.run("", "topic create archive --set remote.storage.enable=true --set local.retention.ms=1 --set segment.ms=1000")
	b.archive("old")
	b.run(`{"type":"record","name":"R","fields":[{"name":"n","type":"int"}]}`, "schema register typed-value -")
	b.run("", "topic create typed")
	b.run(`{"n":1}`, "produce typed --schema typed-value")
	b.run("", "quota set client-id:export consumer_byte_rate=1MiB")
	source.transact("old", commit)
	b.run("", "migrate run --until-caught-up"+from)
	b.run("", "backup "+backup+secret)
	written := b.contents()
	b.kill()

	b = startBroker(t, current, data, 1, int(catalog.NewestLevel), store)
	if diff := cmp.Diff(written, b.contents()); diff != "" {
		t.Errorf("after the upgrade (-then +now):\n%s", diff)
	}
	b.archive("new")
	b.run("", "tier verify archive")
	source.transact("new", commit)
	b.run("", "migrate run --until-caught-up"+from)
	for _, topic := range []string{"archive", "orders"} {
		if got := b.run("", "consume "+topic+" --until end"); got != "old\nnew\n" {
			t.Errorf("topic %s has %q", topic, got)
		}
	}
	if got := b.run("", "topic describe orders"); !strings.Contains(got, "mirror") {
		t.Errorf("the topic is no longer a mirror:\n%s", got)
	}
	if !hasSegments(t, store, prefix) {
		t.Fatal("the bucket has no segments")
	}
	b.run("", "topic alter archive --set retention.ms=1")
	eventually(t, "the segments to expire", func() bool { return !hasSegments(t, store, prefix) })

	data = filepath.Join(directory, "restored")
	b = startBroker(t, current, data, 2, int(catalog.NewestLevel), store)
	b.run("", "restore "+backup+" --no-tiering --secret-file "+filepath.Join(data, "secret"))
	if diff := cmp.Diff(written, b.contents()); diff != "" {
		t.Errorf("after the restore (-then +now):\n%s", diff)
	}
}
