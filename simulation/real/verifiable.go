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

// Verify runs three brokers under load and kills them one after the other, kill -9, while Apache Kafka's VerifiableProducer writes to the same
// partitions through their listeners for Kafka's clients. What it says was acknowledged is judged with all the rest. producer is how it is
// called, up to the first of its arguments.
func Verify(ctx context.Context, c Config, producer ...string) (*Report, error) {
	c.Loopback = true // it is there, too
	s := shape{places: brokers, partitions: 6, rate: 300, filling: 200, kafka: true, programs: []program{{path: c.Binary}}}
	return c.run(ctx, s, func(r *run, ctx context.Context) {
		if err := r.verify(ctx, producer); err != nil {
			r.fail(ctx, "VerifiableProducer", err)
		}
	})
}

// What VerifiableProducer is told to do.
const (
	// verifiablePrefix is in front of its values, which are numbers: "7.0", "7.1". None of ours begins like that.
	verifiablePrefix = "7"
	// verifiableRate is how many records a second it writes.
	verifiableRate = 1000
	// verifiableSettings have it go on until a record is written once, as producers do that nobody has configured: the tool itself tries once.
	verifiableSettings = "enable.idempotence=true\nretries=2147483647\ndelivery.timeout.ms=120000\n"
	// verifiablePatience bounds its start, and its end: longer than it may take to deliver a record.
	verifiablePatience = 130 * time.Second
)

// Its records among ours: their values, and whose they are.
const (
	firstVerifiable oracle.Value = 1 << 40
	verifiableID                 = producers + 1
)

// Verifiable is what VerifiableProducer says of itself.
type Verifiable struct {
	Sent, Acknowledged, Failed int
	// Answers tell Kafka's clients where brokers are, and who leads: all of them right, or the run is broken.
	Answers int
	// Silence is the longest time between two acknowledgements.
	Silence time.Duration
}

// verifiable is the process, and what it has said.
type verifiable struct {
	command *exec.Cmd
	begun   chan struct{} // closed when it writes
	ended   chan struct{} // closed when it is gone

	mu   sync.Mutex
	told Verifiable
	// summed: it has told how much it sent, which is the last that it does.
	summed bool
	last   time.Duration // when it told of an acknowledgement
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

// verify has the producer write while brokers are killed, one after the other, and ends it.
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
		v.told.Answers = a.answers
	}()
	for n := 0; r.chronicle.now() < r.config.Length && ctx.Err() == nil; n++ {
		b := r.brokers[n%len(r.brokers)]
		r.chronicle.falls("kill", r.led(ctx, b))
		r.say(b.name, "killed")
		if err := r.kill(ctx, b); err != nil {
			return err
		}
		r.report.Faults["kill"]++
		if err := r.awaitWhole(ctx); err != nil {
			return err
		}
	}
	_ = v.command.Process.Signal(syscall.SIGTERM) // it sends what it has, and says how much that was
	return v.await(ctx, v.ended, "end", log)
}

// startVerifiable starts the process. It dies with this program.
func (r *run) startVerifiable(line []string, log string) (*verifiable, error) {
	problems, err := os.Create(log)
	if err != nil {
		return nil, err
	}
	defer problems.Close() // the process has its own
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
			if json.Unmarshal(lines.Bytes(), &e) == nil { // else it is a word of its libraries
				v.hear(&e, r.chronicle)
			}
		}
		_ = v.command.Wait() // what it has not said, its log tells
	}()
	return v, nil
}

// hear takes a line of its output.
func (v *verifiable) hear(e *event, c *chronicle) {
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
		v.told.Acknowledged++
		v.told.Silence, v.last = max(v.told.Silence, now-v.last), now
	case "producer_send_error":
		v.told.Failed++
	case "tool_data":
		v.told.Sent, v.summed = e.Sent, true
	}
}

// errVerifiable: the producer did not do what it is there for.
var errVerifiable = errors.New("VerifiableProducer did not")

func (v *verifiable) await(ctx context.Context, happens <-chan struct{}, what, log string) error {
	select {
	case <-happens:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-v.ended:
	case <-time.After(verifiablePatience):
	}
	select {
	case <-happens: // that it ended
		return nil
	default:
	}
	said, _ := os.ReadFile(log)
	return fmt.Errorf("%w %s; end of its log: %s", errVerifiable, what, said[max(0, len(said)-1000):])
}

// kill ends the process if it is there yet, and returns when it is gone.
func (v *verifiable) kill() {
	_ = v.command.Process.Kill()
	<-v.ended
}

// account adds what the producer has sent to the history, once everything was read: where a record is that was not acknowledged, only reading tells.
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
		v.told.Sent = int(newest - firstVerifiable + 1)
	}
	for n := range v.told.Sent {
		value := firstVerifiable + oracle.Value(n)
		s := v.sends[value]
		if s == nil {
			s = &oracle.Send{Partition: read[value], Base: -1}
		}
		s.Client, s.Values, s.Producer, s.Sequence, s.Expected, s.Tries = verifiableID, []oracle.Value{value}, verifiableID, int32(n), -1, 1
		c.history.Sends = append(c.history.Sends, s)
	}
	return v.told
}

// valueOf reads the value of a record, ours or VerifiableProducer's.
func valueOf(b []byte) (oracle.Value, bool) {
	if number, theirs := strings.CutPrefix(string(b), verifiablePrefix+"."); theirs {
		n, err := strconv.ParseInt(number, 10, 32)
		return firstVerifiable + oracle.Value(n), err == nil
	}
	return oracle.DecodeValue(b)
}
