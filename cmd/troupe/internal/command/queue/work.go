package queue

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
)

const queueWorkHelp = `Run a command once for each record of a queue.

The command runs directly, not through a shell. It gets the record's value on standard input, and these
environment variables:

  TROUPE_QUEUE                  name of the queue
  TROUPE_RECORD_TOPIC, TROUPE_RECORD_PARTITION, TROUPE_RECORD_OFFSET
  TROUPE_RECORD_DELIVERY_COUNT  1 for the first delivery
  TROUPE_RECORD_KEY             the key; unset if it is null, contains a zero byte or exceeds 64 KiB
  TROUPE_RECORD_KEY_BASE64      the key in base64; unset if it is null or exceeds 64 KiB
  TROUPE_RECORD_KEY_SIZE        the key's size in bytes; unset if it is null
  TROUPE_RECORD_H_NAME          the value of a header, such as TROUPE_RECORD_H_TRACE_ID for trace-id; the last one,
                                if there are several; unset if it is null or contains a zero byte; 64 KiB in all
  TROUPE_RECORD_HEADERS         all headers, as "consume --format json" prints them; unset if that exceeds 64 KiB
  TROUPE_RECORD_HEADER_COUNT    the number of headers

The command's exit code decides what happens to the record:

  0      accept: the record is finished
  65     reject: the record becomes a dead letter, or is skipped if the queue has no dead-letter topic
  other  release: the record is retried after the queue's back-off

A record that fails its last allowed delivery is reported as exhausted, and is not retried until
"troupe queue redrive". It becomes a dead letter, or the queue keeps it if there is no dead-letter topic.

"troupe queue dead" shows the last part of the command's standard error as the failure reason. The record's lock is
renewed while the command runs. If the lock is lost or --timeout expires, the command gets SIGTERM, and SIGKILL
2 seconds later. Any background processes that the command leaves behind are killed.

With --decode, a value or key that has a schema is passed as JSON; a key that is a string has no quotes. If a value
cannot be decoded, its delivery fails without running the command. Such a key is passed unchanged. If the registry is
unavailable or denies access to a value's schema, the worker returns the record and stops.

On Ctrl-C or SIGTERM, the worker stops taking records and waits for the running commands. A second signal kills
those commands. Failed records do not affect the exit code of "troupe queue work".

With --output json, standard output has one JSON line for each delivery, and the commands' own output goes to standard
error.`

// workFlags are the flags of queue work.
type workFlags struct {
	topics   []string
	parallel int
	until    string
	count    int64
	timeout  time.Duration
	decode   bool
}

// maxParallel bounds --parallel, far above the processes that a machine runs well.
const maxParallel = 10_000

func queueWorkCommand(s *cli.Session) *cobra.Command {
	var flags workFlags
	command := &cobra.Command{
		Use:   "work QUEUE [flags] -- COMMAND [ARGUMENT...]",
		Short: "Run a command for each record of a queue",
		Long:  queueWorkHelp,
		Example: `  troupe queue work mail --parallel 8 -- ./send.sh
  troupe queue work thumbnails --topic uploads -- python3 resize.py   # creates the queue
  troupe queue work mail --until drained --output json -- ./send.sh > outcomes.jsonl`,
		Args: func(c *cobra.Command, arguments []string) error {
			if c.ArgsLenAtDash() != 1 || len(arguments) < 2 {
				return fmt.Errorf("expected a queue name, then -- and a command; usage: %s", c.UseLine())
			}
			return nil
		},
		ValidArgsFunction: queueNames(s),
		RunE: func(c *cobra.Command, arguments []string) error {
			if err := flags.check(c); err != nil {
				return err
			}
			path, err := findProgram(arguments[1])
			if err != nil {
				return terminal.Usagef("%v", err)
			}
			run := &recordCommand{
				path: path, args: arguments[1:], env: commandEnvironment(arguments[0]), timeout: flags.timeout,
			}
			return s.WhileRead(c.Context(), func(ctx context.Context) error {
				return s.WithClient(ctx, func(broker *client.Client) error { return work(ctx, s, broker, arguments[0], run, flags) })
			})
		},
	}
	f := command.Flags()
	f.StringSliceVar(&flags.topics, "topic", nil,
		"process only this `TOPIC`; if necessary, create the queue or add the topic to it (repeatable)")
	f.IntVar(&flags.parallel, "parallel", 1, "number of commands to run at a time")
	f.StringVar(&flags.until, "until", "", "set to 'drained' to stop when no record is waiting, in flight or delayed")
	f.Int64VarP(&flags.count, "count", "n", 0, "stop after this many deliveries")
	f.DurationVar(&flags.timeout, "timeout", 0,
		"stop a command after this time and release its record (default: no limit)")
	f.BoolVar(&flags.decode, "decode", false, "convert keys and values that have a schema to JSON")
	s.CompleteTopicFlag(command, "topic")
	cli.CompleteWords(command, "until", "drained")
	return command
}

func (f *workFlags) check(c *cobra.Command) error {
	switch {
	case f.parallel < 1 || f.parallel > maxParallel:
		return terminal.Usagef("invalid value %d for --parallel: must be 1 to %d", f.parallel, maxParallel)
	case f.until != "" && f.until != "drained":
		return terminal.Usagef("invalid value %q for --until: must be drained", f.until)
	case f.count < 1 && c.Flags().Changed("count"):
		return terminal.Usagef("invalid value %d for -n: must be at least 1", f.count)
	case f.timeout < 0:
		return terminal.Usagef("invalid value %v for --timeout: must not be negative", f.timeout)
	}
	return nil
}

func work(ctx context.Context, s *cli.Session, broker *client.Client, name string, run *recordCommand, flags workFlags) error {
	queue, err := broker.Queue(ctx, name, flags.topics)
	if errors.Is(err, client.CodeUnknownQueue) {
		return fmt.Errorf("queue %s does not exist, or reads no topic; add --topic to create it or to give it a topic, "+
			"or list queues with `troupe queue list`", view.Printable(name))
	} else if err != nil {
		return err
	}
	warnOfWithheld(ctx, s, broker, name, flags.topics)
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	var output sync.Mutex
	report := &workReport{
		queue: name, broker: s.Broker, problems: sharedWriter{&output, s.Problems}, confirmed: map[client.AckType]int64{},
	}
	run.stderr, run.stdout = report.problems, s.Out
	if s.Output == "json" {
		report.lines, report.stop, run.stdout = s.Out, stop, s.Problems
	}
	if _, isFile := run.stdout.(*os.File); !isFile { // commands write to a file directly
		run.stdout = sharedWriter{&output, run.stdout}
	}
	var running atomic.Int32
	var unwatch func()
	run.killed, unwatch = watchSignals(broker, func() {
		if running.Load() > 0 {
			fmt.Fprintln(report.problems, "waiting for running commands; press Ctrl-C again to kill them")
		}
	})
	defer unwatch()

	options := []client.WorkOption{client.WorkResults(report.result), client.WorkRetries(report.retry)}
	if flags.until != "" {
		options = append(options, client.WorkUntilDrained())
	}
	if flags.count > 0 {
		options = append(options, client.WorkLimit(flags.count))
	}
	handle := run.handle
	if flags.decode {
		handle = decoding(newDecoder(broker), handle)
	}
	err = queue.Work(ctx, flags.parallel, func(ctx context.Context, d *client.Delivery) error {
		running.Add(1)
		defer running.Add(-1)
		err := handle(ctx, d)
		if errors.Is(err, client.ErrNotAttempted) {
			stop(err)
		}
		return err
	}, options...)
	report.summary()
	switch cause := context.Cause(ctx); {
	case run.killed.Err() != nil:
		return errors.New("interrupted twice; the running commands were killed")
	case errors.Is(cause, client.ErrNotAttempted):
		return fmt.Errorf("%w; the record was returned to the queue", cause)
	case report.err != nil:
		return report.err
	}
	return err
}

// warnOfWithheld warns of records that a worker for the given topics, or for all, will not get.
func warnOfWithheld(ctx context.Context, s *cli.Session, broker *client.Client, name string, topics []string) {
	ctx, cancel := context.WithTimeout(ctx, time.Second) // a partition without a leader must not hold up the others
	defer cancel()
	q, err := broker.DescribeQueue(ctx, name)
	if err != nil {
		return
	}
	if len(topics) == 0 && (q.Incomplete || len(q.Unreadable) > 0) {
		fmt.Fprintf(s.Problems, "warning: queue %s also reads topics that you may not read; this worker does not get their records\n",
			view.Printable(name))
	}
	if slices.ContainsFunc(q.Partitions, func(p client.QueuePartition) bool {
		return p.Blocked && (len(topics) == 0 || slices.Contains(topics, p.Topic))
	}) {
		fmt.Fprintln(s.Problems, "some records wait for an open transaction; see `troupe transaction list`")
	}
}

// releaseTime is how long the records of killed commands may take to be released.
const releaseTime = time.Second

// watchSignals calls first at the first signal, and returns a context that the second one ends.
// Without it, the second signal would end the process and leave its commands' children running.
func watchSignals(broker *client.Client, first func()) (killed context.Context, stop func()) {
	signals, brokenPipes := make(chan os.Signal, 2), make(chan os.Signal, 1)
	signal.Notify(signals, cli.StopSignals()...)
	signal.Notify(brokenPipes, syscall.SIGPIPE) // not Ignore, which the commands would inherit
	killed, kill := context.WithCancel(context.Background())
	stopped := make(chan struct{})
	next := func() bool {
		select {
		case <-signals:
			return true
		case <-stopped:
			return false
		}
	}
	var wg sync.WaitGroup
	wg.Go(func() {
		if !next() {
			return
		}
		wg.Go(first) // it may block on its output, which must not delay the second signal
		if !next() {
			return
		}
		kill()
		signal.Stop(signals) // a third signal ends the process
		select {
		case <-time.After(releaseTime):
			broker.Close()
		case <-stopped:
		}
	})
	return killed, func() {
		signal.Stop(signals)
		signal.Stop(brokenPipes)
		close(stopped)
		wg.Wait()
		kill()
	}
}
