package serve

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/simulation"
	"troupe/simulation/testenv"
)

// TestMain lets the test binary act as the commands.
func TestMain(m *testing.M) {
	if os.Getenv(BootstrapVariable) == "" || len(os.Args) != 3 || os.Args[1] != "role" {
		os.Exit(m.Run())
	}
	if err := play(os.Args[2]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(3)
	}
}

// play writes three records, and consumes them as its role says.
func play(role string) error {
	ctx, bootstrap := context.Background(), strings.Split(os.Getenv(BootstrapVariable), ",")
	c, err := kgo.NewClient(kgo.SeedBrokers(bootstrap...), kgo.DefaultProduceTopic("orders"), kgo.ProducerLinger(0),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{"orders": {0: kgo.NewOffset().At(0)}}))
	if err != nil {
		return err
	}
	defer c.Close()
	metadata, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, c)
	if err != nil {
		return err
	}
	for _, b := range metadata.Brokers {
		if address := fmt.Sprintf("%s:%d", b.Host, b.Port); !slices.Contains(bootstrap, address) {
			return fmt.Errorf("the cluster advertises %s, which is not one of this process's ports", address)
		}
	}
	switch role {
	case "idle":
		return nil
	case "failing":
		return errors.New("out of luck")
	}
	records := []*kgo.Record{kgo.KeyStringRecord("a", "1"), kgo.KeyStringRecord("b", "2"), kgo.KeyStringRecord("c", "3")}
	if err := c.ProduceSync(ctx, records...).FirstErr(); err != nil {
		return err
	}
	for fetched := 0; fetched < len(records); {
		fetched += c.PollFetches(ctx).NumRecords()
	}
	fmt.Println("processed orders 0 0\nprocessed orders 0 1")
	if role == "careful" {
		fmt.Println("processed orders 0 2")
	}
	commit := kmsg.NewPtrOffsetCommitRequest()
	commit.Group, commit.Topics = "billing", []kmsg.OffsetCommitRequestTopic{{
		Topic: "orders", TopicID: metadata.Topics[slices.IndexFunc(metadata.Topics, isOrders)].TopicID,
		Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: 3, LeaderEpoch: -1}},
	}}
	committed, err := commit.RequestWith(ctx, c)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(committed.Topics[0].Partitions[0].ErrorCode)
}

func isOrders(t kmsg.MetadataResponseTopic) bool { return *t.Topic == "orders" }

func role(name, role string) Command {
	return Command{Name: name, Args: []string{os.Args[0], "role", role}}
}

func shell(name, script string) Command {
	return Command{Name: name, Args: []string{"sh", "-c", script}}
}

// config returns a run that lasts until its commands have exited, with no faults but the given lines.
func config(t *testing.T, lines string, commands ...Command) Config {
	s, err := simulation.ParseHostedScenario("faults.txt", "topic orders\n"+lines+"\n1m heal")
	if err != nil {
		t.Fatal(err)
	}
	return Config{Scenario: s, Faults: time.Minute, Timeout: time.Minute, Commands: commands}
}

func expect(t *testing.T, ctx context.Context, c Config, check, message string) *Result {
	t.Helper()
	if c.Output == nil {
		c.Output = t.Output()
	}
	r, err := Run(ctx, c)
	if err != nil {
		t.Fatal(err)
	}
	if r.Check != check || !strings.Contains(r.Message, message) {
		t.Errorf("got %q: %s\nwant %q: %s", r.Check, r.Message, check, message)
	}
	return r
}

func TestReportsAreChecked(t *testing.T) {
	r := expect(t, t.Context(), config(t, "", role("app", "careful"), role("other", "idle")), "", "")
	if r.Reports != 3 || r.Produced != 3 || r.Committed != 3 ||
		!slices.Equal(r.Notes, []string{"idle: other wrote and received no record"}) {
		t.Errorf("got %+v, want 3 records and a note about the idle command", r)
	}
	expect(t, t.Context(), config(t, "", role("other", "idle"), role("app", "careless")),
		"lost", `orders/0 offset 2 (key "c") was never processed: app committed offset 3`)
}

func TestCrashKillsAndRestarts(t *testing.T) {
	// The first instance never exits. The second fails the run with an invalid report if the first is alive.
	app := shell("app", `
		if test -e "$0"; then
			kill -0 "$(cat "$0")" 2>/dev/null && echo processed first-instance-alive 0 0
			exit 0
		fi
		echo $$ >"$0"; "$1" role idle; exec sleep 600`)
	app.Args = append(app.Args, t.TempDir()+"/started", os.Args[0])
	expect(t, t.Context(), config(t, "0s crash app for 10ms", app), "idle", "pass --allow idle")
}

func TestStopSendsSIGTERMAndRestarts(t *testing.T) {
	// The first instance works only during its shutdown. Its exit with 0 does not end the command.
	app := shell("app", `
		if test -e "$0"; then echo processed again; exit 0; fi
		trap '"$1" role careful; touch "$0"; exit 0' TERM
		sleep 600 & "$1" role idle; wait`)
	app.Args = append(app.Args, t.TempDir()+"/stopped", os.Args[0])
	r := expect(t, t.Context(), config(t, "0s stop app for 10ms", app), "", "")
	if r.Committed != 3 || !strings.Contains(fmt.Sprint(r.Notes), "processed again") {
		t.Errorf("got %+v", r)
	}
}

func TestCommandsThatFail(t *testing.T) {
	job := role("shop", "failing")
	job.Job = true
	silent := config(t, "", shell("app", "exec sleep 600"))
	silent.Timeout = time.Millisecond
	for message, c := range map[string]Config{
		"app failed before it connected to a broker: exit status 7": config(t, "", shell("app", "exit 7")),
		"every command exited without connecting":                   config(t, "", shell("app", "true")),
		"shop failed: exit status 3":                                config(t, "", job),
		"no command connected within 1ms":                           silent,
	} {
		expect(t, t.Context(), c, CheckCommand, message)
	}
}

func TestCommandThatKeepsFailing(t *testing.T) {
	testenv.Long(t)
	job := shell("shop", "exec sleep 600")
	job.Job = true
	c := config(t, "", role("app", "failing"), job)
	c.Scenario, c.Faults = c.Scenario.WithSteps(nil), 0
	expect(t, t.Context(), c, CheckCommand, "app failed 3 times after the last fault")
}

func TestRunWithoutFaultsWaitsForItsCommands(t *testing.T) {
	c := config(t, "", role("app", "careless"))
	c.Scenario, c.Faults = c.Scenario.WithSteps(nil), 0
	expect(t, t.Context(), c, "lost", "offset 2")
}

func TestInterruptWithoutCommands(t *testing.T) {
	ctx, interrupt := context.WithCancel(t.Context())
	c, address := config(t, ""), ""
	c.Listening = func(_, bootstrap string) { address = bootstrap; interrupt() }
	if r := expect(t, ctx, c, "", ""); !r.Interrupted || !strings.HasPrefix(address, "127.0.0.1:") {
		t.Errorf("got %+v on %q, want an interrupted run on the loopback interface", r, address)
	}
}

func TestBusyPort(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	started := t.TempDir() + "/started"
	c := config(t, "", Command{Name: "app", Args: []string{"touch", started}})
	c.Port = l.Addr().(*net.TCPAddr).Port
	if _, err := Run(t.Context(), c); err == nil || !strings.Contains(err.Error(), fmt.Sprintf("port %d is in use", c.Port)) {
		t.Errorf("got %v", err)
	}
	if _, err := os.Stat(started); err == nil {
		t.Error("the command was started")
	}
}

func TestInvalidConfig(t *testing.T) {
	app := shell("app", "true")
	for want, change := range map[string]func(*Config){
		"not found in $PATH":         func(c *Config) { c.Commands[0].Args = []string{"no-such-program"} },
		"pass its arguments":         func(c *Config) { c.Commands[0].Args = []string{"python3 app.py"} },
		"two commands are named":     func(c *Config) { c.Commands = append(c.Commands, app) },
		`faults.txt:2: unknown proc`: func(c *Config) { c.Commands[0].Name = "billing" },
		"but faults end after 1s":    func(c *Config) { c.Faults = time.Second },
		`unknown check "lose"`:       func(c *Config) { c.Allow = []string{"lose"} },
		"both forbidden and allowed": func(c *Config) { c.Allow, c.Forbid = []string{"lost"}, []string{"lost"} },
		"invalid port":               func(c *Config) { c.Port = 70000 },
		"invalid timeout":            func(c *Config) { c.Timeout = 0 },
	} {
		c := config(t, "1s crash app for 1s", app)
		change(&c)
		if _, err := Run(t.Context(), c); !errors.Is(err, ErrInvalid) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want ErrInvalid with %q", err, want)
		}
	}
}
