package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"troupe/cmd/internal/launch"
)

const (
	queueName       = "jobs"
	deadLetterTopic = "dlq.access-log" // Kafka requires the prefix.
	// The kinds of workers are named as in their events.
	nativeWorker, franzWorker, javaWorker, pythonWorker = "native", "franz-go", "java", "librdkafka"
)

// workerScript is the command of `troupe queue work`. Its arguments are the event file, the pause in
// seconds, and the pause for offset 0. It writes to the file itself, because output that passes through
// the worker would be lost with it.
const workerScript = `exec >>"$1"
IFS= read -r line
delivery="$TROUPE_RECORD_OFFSET $TROUPE_RECORD_DELIVERY_COUNT"
printf 'received %s native %s\n' "$delivery" "$line"
pause=$2
[ "$TROUPE_RECORD_OFFSET" = 0 ] && pause=$3
[ "$pause" = 0 ] || sleep "$pause"
case $line in *'" 404 '*) exit 1 ;; esac
echo "processed $delivery"
`

// workers is a queue on one partition of the access log, and the processes that work on it. Lines with
// status 404 always fail.
type workers struct {
	*trial
	lines     []logLine
	written   int
	kinds     []string // by worker
	processes []*launch.Process
	// pause is how long a worker takes for a line, and firstPause how long a native one takes for the first.
	pause, firstPause time.Duration
}

// newWorkers creates the topics and the queue. With native workers, it uses `troupe queue create`.
func (t *trial) newWorkers(ctx context.Context, kinds []string, configs map[string]string) (*workers, error) {
	lines, err := readAccessLog(t.dirs)
	if err != nil {
		return nil, err
	}
	w := &workers{trial: t, lines: lines, kinds: kinds, processes: make([]*launch.Process, len(kinds))}
	if err := t.cluster.createTopics(ctx, []string{sourceTopic}, 1, nil); err != nil {
		return nil, err
	}
	if kinds[0] == nativeWorker {
		err = launch.Run(exec.CommandContext(ctx, t.binary, "queue", "create", queueName, "--broker", w.gateways(),
			"--topic", sourceTopic, "--dead-letters", deadLetterTopic))
	} else {
		err = errors.Join(
			t.cluster.createTopics(ctx, []string{deadLetterTopic}, 1, map[string]string{"errors.deadletterqueue.group.enable": "true"}),
			t.cluster.setGroupConfigs(ctx, queueName, map[string]string{
				"errors.deadletterqueue.topic.name": deadLetterTopic, "errors.deadletterqueue.copy.record.enable": "true",
			}))
	}
	return w, errors.Join(err, t.cluster.setGroupConfigs(ctx, queueName, map[string]string{"share.auto.offset.reset": "earliest"}),
		t.cluster.setGroupConfigs(ctx, queueName, configs))
}

func (w *workers) gateways() string { return strings.Join(w.cluster.layout.all(nativePort), ",") }

// write appends lines, keyed by client address, until the partition has n. Line i has offset i.
func (w *workers) write(ctx context.Context, n int) error {
	var records []*kgo.Record
	for _, line := range w.lines[w.written:n] {
		records = append(records, &kgo.Record{Topic: sourceTopic, Key: []byte(line.address), Value: []byte(line.text)})
	}
	w.written = n
	return w.cluster.produce(ctx, records, kgo.ProducerBatchMaxBytes(16<<10)) // the Java producer's default
}

// eventFile is where all workers append their events, which puts them in one order.
func (w *workers) eventFile() string { return w.file("events") }

func (w *workers) command(kind string) []string {
	args := []string{w.cluster.bootstrap(), sourceTopic, queueName, strconv.FormatInt(w.pause.Milliseconds(), 10)}
	switch kind {
	case franzWorker:
		return append([]string{w.dirs.installed("golang"), "share-worker"}, args...)
	case javaWorker:
		return jvm(w.dirs.installed("java-"+launch.KafkaVersion), "ShareWorker", args...)
	case pythonWorker:
		return append(python("share_worker.py")(w.dirs, ""), args...)
	default:
		return []string{w.binary, "queue", "work", queueName, "--broker", w.gateways(), "--output", "json", "--",
			"sh", "-c", workerScript, "worker", w.eventFile(), fmt.Sprint(w.pause.Seconds()), fmt.Sprint(w.firstPause.Seconds())}
	}
}

// start starts worker i. If it is running, it gets SIGKILL first.
func (w *workers) start(i int) error {
	if err := w.checkRunning(); err != nil {
		return err
	}
	if w.processes[i] != nil {
		w.processes[i].Kill()
	}
	events, err := os.OpenFile(w.eventFile(), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	defer events.Close() // The child has its own descriptor.
	argv := w.command(w.kinds[i])
	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.Stdout = events
	if w.processes[i], err = launch.Start(cmd, w.logFile(i)); err != nil {
		return err
	}
	w.stops = append(w.stops, w.processes[i].Kill)
	return nil
}

func (w *workers) startAll() error {
	for i := range w.kinds {
		if err := w.start(i); err != nil {
			return err
		}
	}
	return nil
}

func (w *workers) logFile(i int) string {
	return w.file(fmt.Sprintf("worker-%d-%s.log", i, w.kinds[i]))
}

// checkRunning returns an error if a worker has exited by itself.
func (w *workers) checkRunning() error {
	for i, p := range w.processes {
		if p != nil && !p.Running() {
			return fmt.Errorf("a worker ended with %v; see %s", p.Cmd.ProcessState, w.logFile(i))
		}
	}
	return nil
}

// history reads the events so far.
func (w *workers) history() (*workHistory, error) {
	text, err := os.ReadFile(w.eventFile())
	if err != nil {
		return nil, err
	}
	return parseWork(string(text), w.lines)
}

// await waits until check accepts the history. It fails at once if a process has exited.
func (w *workers) await(ctx context.Context, timeout time.Duration, check func(context.Context, *workHistory) error) error {
	var fatal error
	err := retry(ctx, timeout, func(ctx context.Context) error {
		h, err := w.history()
		fatal = errors.Join(err, w.checkRunning(), w.cluster.checkRunning())
		if fatal != nil {
			return nil
		}
		return check(ctx, h)
	})
	return errors.Join(err, fatal)
}

// finish waits until the queue has no lag, and judges the history and the dead letters.
func (w *workers) finish(ctx context.Context, rules workRules) (string, error) {
	err := w.await(ctx, w.timeout, func(ctx context.Context, _ *workHistory) error {
		return w.cluster.checkDrained(ctx, queueName)
	})
	if err != nil {
		return "", err
	}
	// The last confirmations may still be on their way to the file.
	var h *workHistory
	err = w.await(ctx, 5*time.Second, func(_ context.Context, latest *workHistory) error {
		h = latest
		return h.check(rules)
	})
	if err != nil {
		return "", fmt.Errorf("%w; see %s", err, w.eventFile())
	}
	letters, err := w.cluster.readRecords(ctx, deadLetterTopic, kgo.ReadUncommitted())
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("%s; %d dead letters", h.summary(), len(letters)), checkDeadLetters(letters, w.lines, rules.deliveryLimit)
}
