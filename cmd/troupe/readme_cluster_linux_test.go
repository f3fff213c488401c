package main

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sys/unix"
)

// machine matches the addresses of the README's machines.
var machine = regexp.MustCompile(`10\.0\.0\.\d+`)

// TestReadmeCluster runs the README's commands for a cluster on several machines. They are
// unchanged except that all addresses are on one machine here, so each broker listens on its own
// address instead of the wildcard.
func TestReadmeCluster(t *testing.T) {
	t.Parallel()
	if !ownNetwork(t) {
		return
	}
	home, self := t.TempDir(), os.Args[0]
	if err := os.Symlink(self, filepath.Join(home, "troupe")); err != nil {
		t.Fatal(err)
	}
	environment := slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "XDG_CONFIG_HOME=") })
	environment = append(environment, "PATH="+home+":"+os.Getenv("PATH"), "HOME="+home)
	brokers := 0
	for _, s := range readmeSteps(t, func(section string) bool { return section == clusterSection }) {
		t.Log(s.command)
		command, where, _ := strings.Cut(s.command, "#")
		if !strings.HasPrefix(command, "troupe serve") {
			s.run(t, home, environment)
			continue
		}
		if !strings.Contains(command, "--bootstrap-expect 3") {
			t.Errorf("on an empty directory, this can start a second cluster: %s", command)
		}
		var starting []func()
		for _, address := range machine.FindAllString(where, -1) {
			brokers++
			addAddress(t, address, brokers)
			directory := t.TempDir()
			secret, err := os.ReadFile(filepath.Join(home, "secret"))
			if err == nil {
				err = os.WriteFile(filepath.Join(directory, "secret"), secret, 0o600)
			}
			if err != nil {
				t.Fatal(err)
			}
			own := append(slices.Clip(environment), "TROUPE_PEER_ADDRESS="+address+":9643", "TROUPE_GOSSIP_ADDRESS="+address+":9644")
			starting = append(starting, startInBackground(t, directory, own, strings.ReplaceAll(command, "0.0.0.0", address)))
		}
		for _, awaitReady := range starting {
			awaitReady()
		}
	}
	if brokers != 3 {
		t.Errorf("the README starts %d brokers", brokers)
	}
	useReadmeKafkaPort(t, home)
}

// useReadmeKafkaPort runs franz-go with the addresses and files of the README's kcat command.
func useReadmeKafkaPort(t *testing.T, home string) {
	text, err := os.ReadFile("../../README.md")
	if err != nil {
		t.Fatal(err)
	}
	recipe := regexp.MustCompile(`(?s)kcat -b (\S+) .*?ssl.ca.location=(\S+) .*?ssl.certificate.location=(\S+) `).FindStringSubmatch(string(text))
	if recipe == nil {
		t.Fatal("the README has no kcat command with a certificate")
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
