package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sys/unix"

	"troupe/simulation/testenv"
)

const checklistPage = "../../docs/operations/CHECKLIST.md"

// machine matches the addresses of the manual's machines.
var machine = regexp.MustCompile(`10\.0\.0\.\d+`)

// TestInstallCluster starts a cluster without systemd, and continues with the checklist's users.
func TestInstallCluster(t *testing.T) {
	t.Parallel()
	if !ownNetwork(t) {
		return
	}
	s, steps := newManualSite(t), sectionSteps(t, installPage, "## Run a cluster without systemd")
	last := len(steps) - 1
	s.run(steps[:last])
	command, where, _ := strings.Cut(steps[last].command, "#")
	if !strings.Contains(command, "--bootstrap-expect 3") {
		t.Errorf("on an empty directory, this can start a second cluster: %s", command)
	}
	s.startBrokers(where, func(address, _ string) string { return strings.ReplaceAll(command, "0.0.0.0", address) })
	s.run(sectionSteps(t, checklistPage, "## 5."))
	s.run(sectionSteps(t, checklistPage, "## 6."))
}

// TestChecklist starts brokers with the checklist's configuration file, as systemd would, and runs
// all commands for the administrator's machine.
func TestChecklist(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	if !ownNetwork(t) {
		return
	}
	s, steps := newManualSite(t), sectionSteps(t, checklistPage, "## ")
	s.environment = slices.DeleteFunc(s.environment, compiled(`^TROUPE_\w+_ADDRESS=`).MatchString)
	s.run(steps[:1]) // creates the secret
	settings := submatches("(?s)```yaml\n(.*?)```", readFiles(t, checklistPage))[0]
	s.startBrokers(submatches(`join: (.*)`, settings)[0], func(address, directory string) string {
		own := strings.NewReplacer("0.0.0.0", address, "advertise: 10.0.0.5", "advertise: "+address,
			"zone-a", "zone-"+address, "/var/lib/troupe", "data", "/etc/troupe/", "").Replace(settings)
		if err := os.WriteFile(filepath.Join(directory, "troupe.yaml"), []byte(own), 0o600); err != nil {
			t.Fatal(err)
		}
		step{command: "troupe init data"}.run(t, directory, s.environment)
		return "troupe serve --config troupe.yaml"
	})
	s.run(steps[1:])
}

// manualSite stands in for the manual's machines. They share one network namespace, so each broker
// must listen on its own address instead of the wildcard.
type manualSite struct {
	t           *testing.T
	home        string // the administrator's home and working directory
	environment []string
}

func newManualSite(t *testing.T) *manualSite {
	home := t.TempDir()
	if err := os.Symlink(os.Args[0], filepath.Join(home, "troupe")); err != nil {
		t.Fatal(err)
	}
	environment := slices.DeleteFunc(os.Environ(), compiled(`^XDG_CONFIG_HOME=`).MatchString)
	return &manualSite{t, home, append(environment, "PATH="+home+":"+os.Getenv("PATH"), "HOME="+home)}
}

// startBrokers starts a broker on each machine that where names, in a directory with the secret.
// prepare returns its command.
func (s *manualSite) startBrokers(where string, prepare func(address, directory string) string) {
	var starting []func()
	for i, address := range machine.FindAllString(where, -1) {
		addAddress(s.t, address, i+1)
		directory := s.t.TempDir()
		step{command: "cp ~/secret ."}.run(s.t, directory, s.environment)
		own := append(slices.Clip(s.environment),
			"TROUPE_PEER_ADDRESS="+address+":9643", "TROUPE_GOSSIP_ADDRESS="+address+":9644")
		starting = append(starting, startInBackground(s.t, directory, own, prepare(address, directory)))
	}
	if len(starting) != 3 {
		s.t.Fatalf("the page starts %d brokers", len(starting))
	}
	for _, awaitReady := range starting {
		awaitReady()
	}
}

// run executes steps on the administrator's machine.
func (s *manualSite) run(steps []step) {
	for _, next := range steps {
		s.t.Log(next.command)
		next.command = strings.ReplaceAll(next.command, "/mnt/", "~/")
		switch {
		case strings.HasPrefix(next.command, "kcat "):
			imitateKcat(s.t, s.home, next.command)
		case strings.Contains(next.command, "--every"):
			s.backUpOnce(next.command)
		default:
			next.run(s.t, s.home, s.environment)
		}
	}
}

// backUpOnce runs a scheduled backup until it reports its first run.
func (s *manualSite) backUpOnce(line string) {
	ctx, cancel := context.WithTimeout(s.t.Context(), time.Minute)
	defer cancel()
	command := exec.CommandContext(ctx, "sh", "-c", "exec "+line)
	command.Dir, command.Env, command.Stderr = s.home, s.environment, s.t.Output()
	out, err := command.StdoutPipe()
	if err = errors.Join(err, command.Start()); err != nil {
		s.t.Fatal(err)
	}
	report, err := bufio.NewReader(out).ReadString('\n')
	err = errors.Join(err, command.Process.Signal(os.Interrupt), command.Wait())
	if err != nil || !strings.Contains(report, "backup 2") {
		s.t.Errorf("%s: %v\n%s", line, err, report)
	}
}

// imitateKcat runs franz-go with the addresses and files of a kcat command.
func imitateKcat(t *testing.T, home, command string) {
	pattern := compiled(`(?s)kcat -b (\S+) .*?ssl.ca.location=(\S+) .*?ssl.certificate.location=(\S+) `)
	recipe := pattern.FindStringSubmatch(command)
	if recipe == nil {
		t.Fatalf("this has no certificate: %s", command)
	}
	seeds := strings.Split(recipe[1], ",")
	encrypted := clientTLS(t, filepath.Join(home, recipe[2]), filepath.Join(home, recipe[3]))
	for _, seed := range seeds {
		awaitKafkaBrokers(t, seed, encrypted, seeds...)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	c := kafkaClient(t, kgo.SeedBrokers(seeds...), kgo.DialTLSConfig(encrypted), kgo.ConsumerGroup("billing"),
		kgo.ConsumeTopics("orders"), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	unread := map[string]bool{"paid": true} // written by `troupe produce`
	for p := range int32(6) {
		record := &kgo.Record{Topic: "orders", Partition: p, Value: fmt.Append(nil, "order ", p)}
		if err := c.ProduceSync(ctx, record).FirstErr(); err != nil {
			t.Fatal(err)
		}
		unread[string(record.Value)] = true
	}
	for len(unread) > 0 {
		fetches := c.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			t.Fatalf("not read: %v: %v", unread, err)
		}
		fetches.EachRecord(func(r *kgo.Record) { delete(unread, string(r.Value)) })
	}
}

// addAddress gives the loopback interface another address.
func addAddress(t *testing.T, address string, number int) {
	t.Helper()
	socket, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer unix.Close(socket)
	request, err := unix.NewIfreq("lo:" + string(rune('0'+number)))
	if err != nil {
		t.Fatal(err)
	}
	ip := net.ParseIP(address).To4()
	if err := request.SetInet4Addr(ip); err != nil {
		t.Fatal(err)
	}
	if err := unix.IoctlIfreq(socket, unix.SIOCSIFADDR, request); err != nil {
		t.Fatal(err)
	}
}
