package main

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"time"

	"troupe/cmd/dev/released"
	"troupe/cmd/dev/released/kafkaview"
	"troupe/cmd/internal/launch"
	"troupe/simulation/seaweed"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	if err := makeAll(ctx); err != nil {
		fmt.Fprintln(os.Stderr, "directories:", err)
		os.Exit(1)
	}
}

// fixture describes how to create the data directories of one cluster.
type fixture struct {
	name    string
	release released.Release
	brokers int
	fill    func(*cluster) error
	killed  []int    // brokers that end with SIGKILL
	flags   []string // added to the brokers' command lines
	kafka   bool     // the brokers serve Kafka clients, and the account includes what those see
}

var all = []fixture{
	{"one", released.Oldest, 1, fillSingle, nil, nil, false},
	{"three", released.Oldest, 3, fillCluster, []int{1}, nil, false},
	{"users", released.FirstWithUsers, 1, fillWithUsers, nil, []string{"--kafka", ""}, false},
	{"policies-one", released.Level3, 1, fillWithPolicies, nil, nil, true},
	{"policies-three", released.Level3, 3, fillWithPolicies, []int{1}, nil, true},
	{"features-one", released.Level9, 1, fillWithFeatures, []int{0}, nil, true},
	{"features-three", released.Level9, 3, fillWithFeatures, []int{0, 1, 2}, nil, true},
	{"history-three", released.Level19, 3, fillWithHistory, []int{0, 1, 2}, []string{"--registry", ""}, true},
	{"deletions-three", released.Level25, 3, fillWithDeletions, []int{0, 1, 2}, []string{"--registry", ""}, true},
	{"platform-one", released.Level15, 1, fillWithPlatform, []int{0}, []string{"--registry", ""}, true},
	{"held-one", released.Level15, 1, fillHeld, nil, []string{"--registry", ""}, true},
	{"lost-three", released.Level15, 3, fillWithLostBroker, nil, []string{"--registry", ""}, true},
	{"consumers-three", released.Last, 3, fillWithConsumers, []int{1, 2}, []string{"--registry", ""}, true},
}

// levels has the feature level of each release whose clusters serve Kafka clients.
var levels = map[released.Release]int{
	released.Level3: 3, released.Level9: 9, released.Level15: 15, released.Level19: 19, released.Level25: 25, released.Last: 30,
}

// makeAll creates the missing archives with their listings, and appends to the transcript.
func makeAll(ctx context.Context) error {
	top, err := exec.CommandContext(ctx, "git", "rev-parse", "--show-toplevel").Output()
	if err != nil {
		return err
	}
	to := filepath.Join(strings.TrimSpace(string(top)), "cmd", "dev", "released", "directories")
	transcript, err := os.OpenFile(filepath.Join(to, "MADE.txt"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	defer transcript.Close()
	directory, err := os.MkdirTemp("", "troupe-bucket-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(directory)
	store, err := seaweed.Start(ctx, directory)
	if err != nil {
		return err
	}
	defer store.Kill()
	for _, m := range all {
		if _, err := os.Stat(filepath.Join(to, m.name+".tar.gz")); err == nil {
			continue // never replace a fixture
		}
		program, err := m.release.Program(ctx)
		if err != nil {
			return err
		}
		commands := bytes.NewBufferString(fmt.Sprintf("\n# %s.tar.gz, with the program of commit %.7s\n", m.name, m.release))
		if err := m.makeOne(ctx, store, program, filepath.Join(to, m.name), commands); err != nil {
			return fmt.Errorf("%s: %w", m.name, err)
		}
		if _, err := transcript.Write(commands.Bytes()); err != nil {
			return err
		}
	}
	return transcript.Close()
}

// makeOne starts and fills a cluster, lists its contents and packs its data.
func (m fixture) makeOne(ctx context.Context, store *seaweed.Server, program, to string, transcript *bytes.Buffer) error {
	directory, err := os.MkdirTemp("", "troupe-released-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(directory)
	c := &cluster{ctx: ctx, program: program, directory: directory, transcript: transcript, processes: make([]*launch.Process, m.brokers), flags: m.flags, kafka: m.kafka}
	c.name, c.level, c.store = m.name, levels[m.release], store
	defer c.kill()
	if err := c.start(); err != nil {
		return err
	}
	if err := m.fill(c); err != nil {
		return err
	}
	runRecorded := func(arguments ...string) (string, error) { return c.runRecorded("", arguments...) }
	account, err := released.Account(runRecorded)
	if err == nil && len(c.login) > 0 {
		var users string
		users, err = released.Users(runRecorded)
		account += users
	}
	if err == nil && m.kafka {
		var view string
		view, err = kafkaview.Report(ctx, address(0, kafkaPort), adminUser, adminPassword)
		account += view
	}
	if err == nil && (m.release == released.Level15 || m.release == released.Last) {
		var services string
		services, err = released.Services(runRecorded)
		account += services
	}
	if err != nil {
		return err
	}
	if err := os.WriteFile(to+".txt", []byte(account), 0o644); err != nil {
		return err
	}
	if err := c.stop(m.killed...); err != nil {
		return err
	}
	if err := c.saveBucket(); err != nil {
		return err
	}
	return pack(directory, to+".tar.gz")
}

// fillSingle writes the data of a single broker.
func fillSingle(c *cluster) error {
	err := c.each(
		line{"", "topic create letters --partitions 2 --set max.message.bytes=2MiB"},
		line{"a=alpha\nb=beta\nc=\nd=delta\ne=epsilon\nf=phi\nno key\n", "produce letters --key-delimiter = --header codec:none --header again:"},
		line{"a=alpha alpha alpha\nd=delta delta delta\n", "produce letters --key-delimiter = --header codec:gzip --compression gzip"},
		line{"a=alpha alpha alpha\nd=delta delta delta\n", "produce letters --key-delimiter = --header codec:snappy --compression snappy"},
		line{"a=alpha alpha alpha\nd=delta delta delta\n", "produce letters --key-delimiter = --header codec:lz4 --compression lz4"},
		line{"a=alpha alpha alpha\nd=delta delta delta\n", "produce letters --key-delimiter = --header codec:zstd --compression zstd"},
		line{"leader\n", "produce letters --acks leader --partition 1"},
		line{"none\n", "produce letters --acks none --partition 1"},
		line{"", "topic create stamped --set message.timestamp.type=LogAppendTime"},
		line{"1\n2\n", "produce stamped"},
		line{"", "topic create deleted"},
		line{"1\n", "produce deleted"},
		line{"", "topic delete deleted"},
		line{"", "topic create empty --partitions 3"},
		line{"", "topic create trimmed"},
		line{"1\n2\n", "produce trimmed"},
		line{"3\n4\n", "produce trimmed"},
		line{"", "topic trim trimmed --before 3"},
		line{"", "topic create damaged"},
		line{"first\n", "produce damaged"},
		line{"second\n", "produce damaged"},
		line{"third\n", "produce damaged"},
	)
	if err != nil {
		return err
	}
	if err := c.stop(); err != nil {
		return err
	}
	if err := c.flip(0, "second"); err != nil {
		return err
	}
	// With no replica to repair from, the damaged record is dropped and leaves a gap.
	if _, err := c.runRecorded("", "log", "repair", c.data(0), "--partition", "damaged/0", "--accept-loss"); err != nil {
		return err
	}
	if err := c.start(); err != nil {
		return err
	}
	return c.each(line{"fourth\n", "produce damaged"})
}

// fillCluster writes the data of three brokers.
func fillCluster(c *cluster) error {
	err := c.each(
		line{"", "topic create letters --partitions 3 --replicas 3"},
		line{"a=alpha\nb=beta\nc=gamma\nd=delta\n", "produce letters --key-delimiter = --header codec:none"},
		line{"a=alpha alpha alpha\nd=delta delta delta\n", "produce letters --key-delimiter = --header codec:zstd --compression zstd"},
		line{"", "topic create single --partitions 3 --replicas 1"},
		line{"a=alpha\nb=beta\nc=gamma\nd=delta\n", "produce single --key-delimiter ="},
		line{"", "topic create trimmed --replicas 3"},
		line{"1\n2\n", "produce trimmed"},
		line{"3\n4\n", "produce trimmed"},
		line{"", "topic trim trimmed --before 3"},
		line{"", "topic create damaged --replicas 3"},
		line{"first\n", "produce damaged"},
		line{"second\n", "produce damaged"},
		line{"third\n", "produce damaged"},
		line{"", "cluster status --exit-when-healthy --interval 100ms --timeout 60s"},
	)
	if err != nil {
		return err
	}
	if err := c.stop(); err != nil {
		return err
	}
	if err := c.flip(2, "second"); err != nil {
		return err
	}
	if err := c.start(); err != nil { // the other replicas repair it
		return err
	}
	return c.each(
		line{"fourth\n", "produce damaged"},
		line{"", "cluster verify"},
		line{"", "cluster status --exit-when-healthy --interval 100ms --timeout 60s"},
	)
}

// fillWithUsers writes the data of a single broker with users and ACLs. None of it expires.
func fillWithUsers(c *cluster) error {
	err := c.each(
		line{"", "topic create orders --partitions 1 --set retention.bytes=1GiB --set message.timestamp.after.max.ms=-1"},
		line{"a=alpha\nb=beta\nc=gamma\n", "produce orders --key-delimiter ="},
		line{"", "topic alter orders --partitions 2"},
		line{"a=alpha\nb=beta\nc=gamma\nd=delta\n", "produce orders --key-delimiter = --compression zstd"},
		line{"", "topic create letters"},
		line{"secret\n", "produce letters"},
	)
	if err != nil {
		return err
	}
	// The archive includes the users' passwords.
	for name, password := range map[string]string{"ann": "correct horse", "ben": "battery staple"} {
		if err := os.WriteFile(filepath.Join(c.directory, name), []byte(password+"\n"), 0o600); err != nil {
			return err
		}
	}
	if _, err := c.runRecorded("", "user", "create", "ann", "--admin", "--new-password-file", filepath.Join(c.directory, "ann")); err != nil {
		return err
	}
	c.login = []string{"--secret-file", filepath.Join(c.data(0), "secret")}
	if _, err := c.runRecorded("", "user", "create", "ben", "--new-password-file", filepath.Join(c.directory, "ben")); err != nil {
		return err
	}
	return c.each(
		line{"", "user create eve"},
		line{"", "acl allow ben read,write topic:ord* group:billing"},
		line{"", "acl deny ben write topic:orders"},
		line{"", "acl allow * describe cluster --host 127.0.0.1"},
		line{"", "acl allow eve all"},
		line{"", "user delete eve"},
	)
}

// commandTimeout bounds each command.
const commandTimeout = 90 * time.Second
