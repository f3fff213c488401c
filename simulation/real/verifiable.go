package real

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"troupe/partitions/id"
	"troupe/simulation/oracle"
)

// Verify runs three brokers under load and kills them in turn with SIGKILL, while Apache Kafka's
// VerifiableProducer writes to the same partitions through the Kafka listeners. Its
// acknowledgements are checked with the rest of the history. producer is the command that starts
// it, without its arguments.
func Verify(ctx context.Context, c Config, producer ...string) (*Report, error) {
	c.Loopback = true // the producer runs on loopback too
	s := shape{places: brokers, partitions: 6, rate: 300, filling: 200, kafka: true, program: c.withKafka()}
	return c.run(ctx, s, func(r *run, ctx context.Context) {
		if err := r.verify(ctx, producer); err != nil {
			r.fail(ctx, "VerifiableProducer", err)
		}
	})
}

// The configuration of VerifiableProducer.
const (
	// verifiablePrefix precedes its values, which are numbers: "7.0", "7.1". No other value starts
	// like that.
	verifiablePrefix = "7"
	// verifiableRate is its rate in records per second.
	verifiableRate = 1000
	// verifiableSettings restore a default producer's idempotent retries. The tool itself would try
	// only once.
	verifiableSettings = "enable.idempotence=true\nretries=2147483647\ndelivery.timeout.ms=120000\n"
	// verifiableTimeout limits its start and its exit. It is longer than the delivery timeout.
	verifiableTimeout = 130 * time.Second
)

// Its first value and its client number in the history.
const (
	firstVerifiable oracle.Value = 1 << 40
	verifiableID                 = producers + 1
)

// Verifiable holds the statistics that VerifiableProducer reports.
type Verifiable struct {
	Sent, Acknowledged, Failed int
	// Answers is the number of Metadata responses that were checked. A wrong one fails the run.
	Answers int
	// Silence is the longest time between two acknowledgements.
	Silence time.Duration
}

// verifiable is the VerifiableProducer process and its results.
type verifiable struct {
	command *exec.Cmd
	begun   chan struct{} // closed when it starts to write
	ended   chan struct{} // closed when it has exited

	mu    sync.Mutex
	stats Verifiable
	// summed is set once it has reported its total, which it does last.
	summed bool
	last   time.Duration // the time of its last acknowledgement
	sends  map[oracle.Value]*oracle.Send
}

// event is a line of its output.
type event struct {
	Name      string
	Value     string
	Partition int32
	Offset    int64
	Sent      int
}

// verify runs the producer while it kills brokers in turn, and then stops it.
func (r *run) verify(ctx context.Context, line []string) error {
	settings, log := filepath.Join(r.directory, "producer.properties"), filepath.Join(r.directory, "producer.log")
	if err := os.WriteFile(settings, []byte(verifiableSettings), 0o644); err != nil {
		return err
	}
	var listeners []string
	for _, b := range r.brokers {
		listeners = append(listeners, b.kafka)
	}
	line = append(line, "--bootstrap-server", strings.Join(listeners, ","), "--topic", topicName, "--acks", "-1", "--value-prefix", verifiablePrefix,
		"--throughput", strconv.Itoa(verifiableRate), "--producer.config", settings)
	v, err := r.startVerifiable(line, log)
	if err != nil {
		return err
	}
	r.verifiable = v
	defer v.kill()
	if err := v.await(ctx, v.begun, "start producing", log); err != nil {
		return err
	}
	a := &addresses{run: r, numbers: map[int32]string{}, leaders: map[[2]int32]int32{}}
	watching, stop := context.WithCancel(ctx)
	var watch sync.WaitGroup
	watch.Go(func() { a.watch(watching) })
	defer func() {
		stop()
		watch.Wait()
		v.stats.Answers = a.responses
	}()
	for n := 0; r.chronicle.now() < r.config.Length && ctx.Err() == nil; n++ {
		b := r.brokers[n%len(r.brokers)]
		r.chronicle.startOutage("kill", r.led(ctx, b))
		r.tracef(b.name, "killed")
		if err := r.kill(ctx, b); err != nil {
			return err
		}
		r.report.Faults["kill"]++
		if err := r.awaitHealthy(ctx); err != nil {
			return err
		}
	}
	_ = v.command.Process.Signal(syscall.SIGTERM) // it flushes, and reports its total
	return v.await(ctx, v.ended, "end", log)
}

// startVerifiable starts the process. It dies with this program.
func (r *run) startVerifiable(line []string, log string) (*verifiable, error) {
	problems, err := os.Create(log)
	if err != nil {
		return nil, err
	}
	defer problems.Close() // the process has its own descriptor
	v := &verifiable{command: exec.Command(line[0], line[1:]...), begun: make(chan struct{}), ended: make(chan struct{}), sends: map[oracle.Value]*oracle.Send{}}
	v.command.Stderr, v.command.SysProcAttr = problems, childAttributes()
	out, err := v.command.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := v.command.Start(); err != nil {
		return nil, err
	}
	go func() {
		defer close(v.ended)
		for lines := bufio.NewScanner(out); lines.Scan(); {
			var e event
			if json.Unmarshal(lines.Bytes(), &e) == nil { // other lines come from its libraries
				v.handle(&e, r.chronicle)
			}
		}
		_ = v.command.Wait() // its log shows any failure
	}()
	return v, nil
}

// handle processes a line of its output.
func (v *verifiable) handle(e *event, c *chronicle) {
	v.mu.Lock()
	defer v.mu.Unlock()
	now := c.now()
	switch e.Name {
	case "startup_complete":
		v.last = now
		close(v.begun)
	case "producer_send_success":
		value, _ := valueOf([]byte(e.Value))
		v.sends[value] = &oracle.Send{
			Partition: id.Partition{Topic: c.topic, Number: e.Partition}, Outcome: oracle.OutcomeAcknowledged, Base: id.Offset(e.Offset), Completed: now,
		}
		v.stats.Acknowledged++
		v.stats.Silence, v.last = max(v.stats.Silence, now-v.last), now
	case "producer_send_error":
		v.stats.Failed++
	case "tool_data":
		v.stats.Sent, v.summed = e.Sent, true
	}
}

// errVerifiable means that the producer failed to start or to exit.
var errVerifiable = errors.New("VerifiableProducer did not")

func (v *verifiable) await(ctx context.Context, awaited <-chan struct{}, what, log string) error {
	select {
	case <-awaited:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-v.ended:
	case <-time.After(verifiableTimeout):
	}
	select {
	case <-awaited: // the awaited event may be the exit itself
		return nil
	default:
	}
	output, _ := os.ReadFile(log)
	return fmt.Errorf("%w %s; end of its log: %s", errVerifiable, what, output[max(0, len(output)-1000):])
}

// kill kills the process if it still runs, and waits for it to exit.
func (v *verifiable) kill() {
	_ = v.command.Process.Kill()
	<-v.ended
}

// account adds the producer's sends to the history. It runs after the final read, because only that
// reveals the partition of an unacknowledged record.
func (v *verifiable) account(c *chronicle) Verifiable {
	c.mu.Lock()
	defer c.mu.Unlock()
	v.mu.Lock()
	defer v.mu.Unlock()
	read, newest := map[oracle.Value]id.Partition{}, firstVerifiable-1
	for _, p := range c.history.Polls {
		for _, seen := range p.Records {
			read[seen.Value], newest = p.Partition, max(newest, seen.Value)
		}
	}
	if !v.summed { // it was killed
		v.stats.Sent = int(newest - firstVerifiable + 1)
	}
	for n := range v.stats.Sent {
		value := firstVerifiable + oracle.Value(n)
		s := v.sends[value]
		if s == nil {
			s = &oracle.Send{Partition: read[value], Base: -1}
		}
		s.Client, s.Values, s.Producer, s.Sequence, s.Expected, s.Tries = verifiableID, []oracle.Value{value}, verifiableID, int32(n), -1, 1
		c.history.Sends = append(c.history.Sends, s)
	}
	return v.stats
}

// valueOf parses a record's value, from either this package's producers or VerifiableProducer.
func valueOf(b []byte) (oracle.Value, bool) {
	if number, theirs := strings.CutPrefix(string(b), verifiablePrefix+"."); theirs {
		n, err := strconv.ParseInt(number, 10, 32)
		return firstVerifiable + oracle.Value(n), err == nil
	}
	return oracle.DecodeValue(b)
}
