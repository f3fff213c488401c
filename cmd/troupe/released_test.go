package main

import (
	"compress/gzip"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"troupe/cmd/dev/released"
	"troupe/cmd/dev/released/kafkaview"
	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/local"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/simulation/testenv"
)

// TestReleasedDirectories starts current brokers on data directories that releases wrote, and
// checks every record, setting, placement and log start offset that was listed then. The brokers
// then take writes and restart.
func TestReleasedDirectories(t *testing.T) {
	t.Parallel()
	for name, count := range map[string]int{"one": 1, "three": 3} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			directory := t.TempDir()
			unpack(t, filepath.Join("..", "dev", "released", "directories", name+".tar.gz"), directory)
			written, err := os.ReadFile(filepath.Join("..", "dev", "released", "directories", name+".txt"))
			if err != nil {
				t.Fatal(err)
			}
			brokers := inherit(t, directory, count)
			at := brokers[0].Gateway
			if diff := cmp.Diff(listingLines(name, string(written)), listingLines(name, account(t, at))); diff != "" {
				t.Fatalf("(-then +now):\n%s", diff)
			}
			sendAgain(t, at)

			must(t, "new\n", "produce", "damaged", "--broker", at)
			must(t, "", "topic", "trim", "letters", "--before", "end", "--partition", "1", "--broker", at)
			must(t, "", "topic", "create", "young", "--broker", at)
			before := account(t, at)
			for _, b := range brokers {
				if err := b.Drain(); err != nil {
					t.Error(err)
				}
			}
			at = inherit(t, directory, count)[0].Gateway
			if diff := cmp.Diff(listingLines(name, before), listingLines(name, account(t, at))); diff != "" {
				t.Errorf("(-before +after the restart):\n%s", diff)
			}
		})
	}
}

// TestReleasedUsers starts a current broker on a release's data directory with users. Each must log
// in with its old password and keep its permissions.
func TestReleasedUsers(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	directory, archives := t.TempDir(), filepath.Join("..", "dev", "released", "directories")
	unpack(t, filepath.Join(archives, "users.tar.gz"), directory)
	written, err := os.ReadFile(filepath.Join(archives, "users.txt"))
	if err != nil {
		t.Fatal(err)
	}
	as := func(name string) []string {
		return []string{"--user", name, "--password-file", filepath.Join(directory, name)}
	}
	operator := []string{"--secret-file", filepath.Join(directory, "1", "data", "secret")}
	for _, login := range [][]string{operator, as("ann")} { // the second after a restart
		b := inherit(t, directory, 1, login...)[0]
		if diff := cmp.Diff(strings.Split(string(written), "\n"), strings.Split(account(t, b.Gateway, login...)+users(t, b.Gateway, login...), "\n")); diff != "" {
			t.Errorf("(-then +now):\n%s", diff)
		}
		for _, c := range []struct {
			line, want string
			login      []string
		}{
			{"consume orders --partition 1 --until end", "delta\n", as("ben")},
			{"produce orders", "NOT_AUTHORIZED", as("ben")},
			{"consume letters --until end", "NOT_AUTHORIZED", as("ben")},
			{"topic list", "LOGIN_REQUIRED", nil},
			{"topic list", "invalid user name or password", []string{"--user", "ann", "--password-file", filepath.Join(directory, "ben")}},
		} {
			if r := troupe(t, "eps\n", slices.Concat(strings.Fields(c.line), c.login, []string{"--broker", b.Gateway})...); !strings.Contains(r.out+r.problems, c.want) {
				t.Errorf("troupe %s %q: %s%s, want %q", c.line, c.login, r.out, r.problems, c.want)
			}
		}
		if err := b.Drain(); err != nil {
			t.Error(err)
		}
	}
}

// TestReleasedPolicies starts current brokers on data from the release at feature level 3, with
// users, groups and every cleanup.policy. After the feature level has risen, and after a
// restart, both ports must describe everything as that release did, and retention must have deleted
// nothing.
func TestReleasedPolicies(t *testing.T) {
	t.Parallel()
	for name, count := range map[string]int{"policies-one": 1, "policies-three": 3} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			directory, archives := t.TempDir(), filepath.Join("..", "dev", "released", "directories")
			unpack(t, filepath.Join(archives, name+".tar.gz"), directory)
			written, err := os.ReadFile(filepath.Join(archives, name+".txt"))
			if err != nil {
				t.Fatal(err)
			}
			login := []string{"--user", "ann", "--password-file", filepath.Join(directory, "ann")}
			starts := 2
			if count > 1 {
				starts = 1
			}
			for start := range starts {
				var kafka []string
				brokers := inheritWith(t, directory, count, login, func() []string {
					kafka = append(kafka, freeAddress(t))
					return []string{"--kafka", kafka[len(kafka)-1]}
				})
				at := append([]string{"--broker", brokers[0].Gateway}, login...)
				awaitOutput(t, fmt.Sprintf("\nfeature level %d\n", catalog.NewestLevel), at, "cluster", "status")
				awaitRetention(t, at)
				view, err := kafkaview.Report(t.Context(), kafka[0], "ann", "correct horse")
				if err != nil {
					t.Fatal(err)
				}
				now := account(t, brokers[0].Gateway, login...) + users(t, brokers[0].Gateway, login...) + view
				if diff := cmp.Diff(listingLines(name, string(written)), listingLines(name, now)); diff != "" {
					t.Fatalf("start %d (-then +now):\n%s", start+1, diff)
				}
				if start == 1 {
					confirmLegacyPolicy(t, at)
				}
				for _, b := range brokers {
					b.Kill()
				}
			}
		})
	}
}

// listingLines splits an archive's listing. Two archives have topics with uneven leaders, which the cluster
// balances from feature level 22 on. For those it sorts the replicas, of which the first is the preferred leader.
func listingLines(archive, listing string) []string {
	if archive == "three" || archive == "policies-three" {
		listing = compiled(`"[0-9a-f]{16}"(,"[0-9a-f]{16}")+`).ReplaceAllStringFunc(listing, func(replicas string) string {
			return strings.Join(slices.Sorted(strings.SplitSeq(replicas, ",")), ",")
		})
	}
	return strings.Split(listing, "\n")
}

// awaitRetention returns once retention has run: it has deleted the record of a topic that keeps nothing.
func awaitRetention(t *testing.T, at []string) {
	t.Helper()
	must(t, "", append([]string{"topic", "create", "fleeting", "--set", "retention.ms=1"}, at...)...)
	must(t, "gone\n", append([]string{"produce", "fleeting"}, at...)...)
	awaitOutput(t, `"log_start": 1`, at, "topic", "describe", "fleeting", "--output", "json")
	must(t, "", append([]string{"topic", "delete", "fleeting"}, at...)...)
}

// awaitOutput repeats a command until it prints a text.
func awaitOutput(t *testing.T, want string, at []string, arguments ...string) {
	t.Helper()
	poll, deadline := time.Tick(100*time.Millisecond), time.After(testTimeout)
	for {
		r := troupe(t, "", slices.Concat(arguments, at)...)
		if strings.Contains(r.out, want) {
			return
		}
		select {
		case <-poll:
		case <-deadline:
			t.Fatalf("troupe %s does not print %q: %s%s", arguments, want, r.out, r.problems)
		}
	}
}

// unpack writes a compressed archive's files into a directory.
func unpack(t *testing.T, archive, directory string) {
	t.Helper()
	file, err := os.Open(archive)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	content, err := gzip.NewReader(file)
	if err != nil {
		t.Fatal(err)
	}
	if err := released.Unpack(content, directory); err != nil {
		t.Fatal(err)
	}
}

// inherit starts a broker on each data directory, all at new addresses, and returns when they are a healthy cluster.
func inherit(t *testing.T, directory string, count int, login ...string) []*local.Process {
	t.Helper()
	return inheritWith(t, directory, count, login, func() []string { return nil })
}

// inheritWith is inherit with more flags. flags is called once for each broker, in order.
func inheritWith(t *testing.T, directory string, count int, login []string, flags func() []string) []*local.Process {
	t.Helper()
	brokers := startInherited(t, directory, count, flags)
	must(t, "", append(login, "cluster", "status", "--exit-when-healthy", "--interval", "50ms", "--timeout", testTimeout.String(), "--broker", brokers[0].Gateway)...)
	return brokers
}

// startInherited is inheritWith for a cluster that need not become healthy.
func startInherited(t *testing.T, directory string, count int, flags func() []string) []*local.Process {
	t.Helper()
	var gossip []string
	for range count {
		gossip = append(gossip, freeAddress(t))
	}
	brokers := make([]*local.Process, count)
	var starting sync.WaitGroup
	for i := range brokers { // concurrently, because one alone has no quorum
		more := append(flags(), "--gossip", gossip[i])
		starting.Go(func() {
			if count > 1 {
				more = append(more, "--join", strings.Join(gossip, ","))
			}
			brokers[i] = processAt(t, filepath.Join(directory, fmt.Sprint(i+1)), "127.0.0.1:0", more...)
		})
	}
	starting.Wait()
	if t.Failed() {
		t.FailNow()
	}
	return brokers
}

func account(t *testing.T, gateway string, login ...string) string {
	t.Helper()
	return accountOf(t, released.Account, gateway, login)
}

func users(t *testing.T, gateway string, login ...string) string {
	t.Helper()
	return accountOf(t, released.Users, gateway, login)
}

// accountOf calls account with a function that runs commands against one broker, and returns its
// text.
func accountOf(t *testing.T, account func(func(...string) (string, error)) (string, error), gateway string, login []string) string {
	t.Helper()
	text, err := account(func(arguments ...string) (string, error) {
		if arguments[0] == "consume" { // some archives have gaps, and the listing shows every offset
			arguments = append(arguments, "--accept-gaps")
		}
		r := troupe(t, "", slices.Concat(arguments, login, []string{"--broker", gateway})...)
		if r.code != cli.ExitOK {
			return "", errors.New(r.problems)
		}
		return r.out, nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// sendAgain resends a topic's newest batch, as a producer does that got no response. It must be
// recognized as a duplicate.
func sendAgain(t *testing.T, gateway string) {
	t.Helper()
	connection, err := net.Dial("tcp", gateway)
	if err != nil {
		t.Fatal(err)
	}
	defer connection.Close()
	send := func(request protocol.Message) protocol.Message {
		t.Helper()
		buffers := net.Buffers(protocol.EncodeRequest(1, request))
		if _, err := buffers.WriteTo(connection); err != nil {
			t.Fatal(err)
		}
		payload, err := protocol.ReadFrame(connection, 1<<20)
		if err != nil {
			t.Fatal(err)
		}
		header, body, err := protocol.ParseResponse(payload)
		if err != nil || header.Err != nil {
			t.Fatal(err, header.Err)
		}
		response := request.API().NewResponse()
		if err := body.Decode(response); err != nil {
			t.Fatal(err)
		}
		return response
	}
	const last = id.Offset(3)
	send(&protocol.HelloRequest{})
	fetched := send(&protocol.FetchRequest{MaxBytes: 1 << 20, Partitions: []protocol.FetchPartition{{Topic: "damaged", Offset: last}}}).(*protocol.FetchResponse)
	batches := fetched.Partitions[0].Batches
	if len(batches) != 1 {
		t.Fatalf("%d batches: %+v", len(batches), fetched)
	}
	produced := send(&protocol.ProduceRequest{Topic: "damaged", Acks: protocol.AcksQuorum, Partitions: []protocol.ProducePartition{
		{Batch: batches[0], ExpectEnd: protocol.NoOffset}}}).(*protocol.ProduceResponse)
	if p := produced.Partitions[0]; p.Err != nil || !p.Duplicate || p.BaseOffset != last {
		t.Errorf("a batch that is there already is answered with %+v", p)
	}
}
