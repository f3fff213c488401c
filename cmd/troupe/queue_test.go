package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"troupe/cmd/troupe/internal/cli"
	queuecmd "troupe/cmd/troupe/internal/command/queue"
	"troupe/gateway/client"
	"troupe/gateway/troupetest"
	"troupe/simulation/testenv"
)

// TestQueuePage runs the commands of QUEUES.md, except those that TestFirstPrograms runs.
func TestQueuePage(t *testing.T) {
	t.Parallel()
	runPage(t, queuesPage, schedulingSections["Python"], schedulingSections["Java"])
}

func TestQueueCommands(t *testing.T) {
	testenv.Long(t)
	at := "--broker=" + troupetest.Start(t, troupetest.WithTopic("jobs", 1), troupetest.WithTopic("more", 1)).Addr()
	must(t, "a\nb\nc\n", "produce", "jobs", at)
	for _, c := range []struct {
		line string
		code int
		want string // part of the output
	}{
		{"queue list", cli.ExitOK, "no queues found"},
		{"queue describe q", cli.ExitFailed, "list queues with `troupe queue list --"},
		{"queue work q -- true", cli.ExitFailed, "add --topic to create it"},
		{"queue work q true", cli.ExitUsage, "then -- and a command"},
		{"queue work q --parallel 0 -- true", cli.ExitUsage, "--parallel"},
		{"queue create q", cli.ExitUsage, "--topic"},
		{"queue create q --topic absent", cli.ExitFailed, "troupe topic create"},
		{"queue create q --topic jobs --backoff 5", cli.ExitUsage, "must be a duration"},
		{"queue create q --topic jobs --lock-duration 1d", cli.ExitUsage, "must be 1s to 12h"},
		{"queue create q --topic jobs --order time", cli.ExitUsage, `"time" for --order`},
		{"queue create q --topic jobs --set share.ordre=key", cli.ExitUsage, "closest match: share.order"},
		{"queue create q --topic jobs --max-deliveries 2", cli.ExitOK, "created queue q on topic jobs"},
		{"queue alter q --unset share.retry.backoff.ms", cli.ExitOK, "share.retry.backoff.ms  1000"},
		{"queue create q --topic jobs", cli.ExitFailed, "--if-not-exists"},
		{"queue create q --topic jobs --if-not-exists", cli.ExitOK, "nothing changed"},
		{"queue work q -- ./absent", cli.ExitUsage, "no such file"},
		{"queue describe q", cli.ExitOK, "3 waiting, 0 in flight, 0 delayed, 0 dead"},
		{"queue work q -n 1 -- cat", cli.ExitOK, "a1 accepted, 0 released"},
		{"queue work q -n 2 --parallel 2 -- false", cli.ExitOK, "released jobs/0 offset 1 after delivery 1"},
		{"queue work q -n 1 --output json -- false", cli.ExitOK, `"delivery_count":2,"outcome":"exhausted"`},
		{"queue work q --until drained -- false", cli.ExitOK, "exhausted jobs/0 offset 2 after delivery 2: exit status 1\n" +
			"0 accepted, 0 released, 0 rejected, 1 exhausted"},
		{"queue describe q", cli.ExitOK, "2 dead records kept"},
		{"queue redrive q --dry-run", cli.ExitOK, "would redrive 2 records"},
		{"queue reset q", cli.ExitUsage, "--to"},
		{"queue reset q --to end --topic=", cli.ExitUsage, "--topic is empty"},
		{"queue reset q --to -1h --dry-run", cli.ExitOK, "would reset queue q in 1 partition"},
		{"queue list --output json", cli.ExitOK, `"lag": 0`},
		{"queue reset q --to 1", cli.ExitOK, "3          1"},
		{"queue alter q", cli.ExitUsage, "no change specified"},
		{"queue alter q --backoff 1h --add-topic more", cli.ExitOK, "share.retry.backoff.ms  0 (default)  3600000"},
		{"queue work q -n 1 -- false", cli.ExitOK, "1 released"},
		{"queue describe q", cli.ExitOK, "topics jobs, more: 1 waiting, 0 in flight, 1 delayed"},
		{"topic describe jobs", cli.ExitOK, "IN FLIGHT"},
		{"group list", cli.ExitOK, "IN FLIGHT"},
		{"group describe q", cli.ExitFailed, "use `troupe queue describe --"},
		{"group reset q --to end --topic jobs", cli.ExitFailed, "use `troupe queue reset --"},
		{"group delete q", cli.ExitFailed, "use `troupe queue delete --"},
		{"queue delete q --topic=", cli.ExitUsage, "--topic is empty"},
		{"queue delete q --topic absent", cli.ExitFailed, "does not read topic absent"},
		{"queue delete q --topic more", cli.ExitOK, "deleted queue q in topic more with 0 unfinished records"},
		{"queue delete q --dry-run", cli.ExitOK, "would delete queue q with 2 unfinished records"},
		{"queue alter q --dead-letters q.dead", cli.ExitOK, "q.dead"},
		{"queue delete q --dry-run", cli.ExitOK, "the dead letters in topic q.dead expire"},
		{"queue delete q", cli.ExitOK, "deleted queue q"},
		{"queue delete q", cli.ExitFailed, "UNKNOWN_QUEUE"},
		{"queue delete q --if-exists", cli.ExitOK, "nothing changed"},
	} {
		got := troupe(t, "", append([]string{at}, strings.Fields(c.line)...)...)
		if got.code != c.code || !strings.Contains(got.out+got.problems, c.want) {
			t.Errorf("troupe %s: exit %d\n%s%s\nwant exit %d with %q", c.line, got.code, got.out, got.problems, c.code, c.want)
		}
	}
}

// A command gets the record as data, whatever its bytes, and need not read its input.
func TestQueueWorkPassesRecords(t *testing.T) {
	broker := troupetest.Start(t, troupetest.WithTopic("jobs", 1))
	var records []*client.Record
	for _, key := range [][]byte{[]byte("$(exit 9) 'x"), {0, 0xff}, nil, make([]byte, queuecmd.MaxKeyVariable+1)} {
		records = append(records, &client.Record{Topic: "jobs", Key: key, Value: []byte("v;" + strings.Repeat("x", 200_000))})
	}
	if err := broker.Client(t).ProduceSync(t.Context(), records...); err != nil {
		t.Fatal(err)
	}
	t.Setenv("TROUPE_RECORD_KEY", "of an enclosing worker")
	const script = `echo noise; echo "$(head -c 2) $TROUPE_QUEUE $TROUPE_RECORD_TOPIC/$TROUPE_RECORD_PARTITION" \
"$TROUPE_RECORD_OFFSET#$TROUPE_RECORD_DELIVERY_COUNT ${TROUPE_RECORD_KEY-unset} ${TROUPE_RECORD_KEY_BASE64-unset}" \
"${TROUPE_RECORD_KEY_SIZE-unset}" >&2; exit 65`
	out := must(t, "", "queue", "work", "q", "--topic=jobs", "--until=drained", "--output=json", "--broker="+broker.Addr(),
		"--", "sh", "-c", script)
	var got []string
	for line := range strings.Lines(out) {
		var o queuecmd.JSONOutcome
		if err := json.Unmarshal([]byte(line), &o); err != nil || o.Outcome != "rejected" || !o.Confirmed {
			t.Errorf("unexpected line %.200q: %v", line, err)
		}
		got = append(got, strings.TrimPrefix(o.Reason, "exit status 65: "))
	}
	want := []string{
		"v; q jobs/0 0#1 $(exit 9) 'x JChleGl0IDkpICd4 12",
		"v; q jobs/0 1#1 unset AP8= 2",
		"v; q jobs/0 2#1 unset unset unset",
		"v; q jobs/0 3#1 unset unset 65537",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("reasons (-want +got):\n%s", diff)
	}
}

// The first signal lets the command finish. The second kills it. Its child never survives.
func TestQueueWorkSignals(t *testing.T) {
	at := "--broker=" + troupetest.Start(t, troupetest.WithTopic("jobs", 1)).Addr()
	must(t, "a\nb\n", "produce", "jobs", at)
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	for _, second := range []bool{false, true} {
		fifo, childFifo := filepath.Join(t.TempDir(), "gate"), filepath.Join(t.TempDir(), "child")
		if err := errors.Join(syscall.Mkfifo(fifo, 0o600), syscall.Mkfifo(childFifo, 0o600)); err != nil {
			t.Fatal(err)
		}
		gate, err := os.OpenFile(fifo, os.O_RDWR, 0)
		if err != nil {
			t.Fatal(err)
		}
		defer gate.Close()
		worker := exec.CommandContext(t.Context(), self, at, "queue", "work", "q", "--topic=jobs", "--", "sh", "-c",
			`sleep 60 >"$1" 2>&1 & echo started; read line <"$0"`, fifo, childFifo)
		pipe, err := worker.StdoutPipe()
		if err != nil {
			t.Fatal(err)
		}
		worker.Stderr = worker.Stdout
		if err := worker.Start(); err != nil {
			t.Fatal(err)
		}
		output := bufio.NewReader(pipe)
		expect := func(want string) {
			t.Helper()
			if line, err := output.ReadString('\n'); !strings.HasPrefix(line, want) {
				t.Fatalf("got %q, %v; want %q", line, err, want)
			}
		}
		expect("started")
		child, err := os.Open(childFifo) // at its end when the child has exited
		if err != nil {
			t.Fatal(err)
		}
		defer child.Close()
		_ = worker.Process.Signal(os.Interrupt)
		expect("waiting for running commands")
		want, code := "1 accepted, 0 released", cli.ExitOK
		if second {
			want, code = "0 accepted, 1 released", cli.ExitFailed
			_ = worker.Process.Signal(os.Interrupt)
		} else {
			_, _ = gate.WriteString("go on\n")
		}
		rest, _ := io.ReadAll(output)
		_ = worker.Wait()
		if !strings.Contains(string(rest), want) || worker.ProcessState.ExitCode() != code {
			t.Errorf("%v with output %q, want exit %d with %q", worker.ProcessState, rest, code, want)
		}
		_ = child.SetReadDeadline(time.Now().Add(10 * time.Second))
		if _, err := io.ReadAll(child); err != nil {
			t.Errorf("the command's child outlived the worker: %v", err)
		}
	}
}
