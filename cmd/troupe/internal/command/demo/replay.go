package demo

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/dustin/go-humanize"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/delivery"
	"troupe/cmd/troupe/local"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
	"troupe/gateway/tools/display"
	"troupe/gateway/tools/task"
	"troupe/partitions/id"
)

// demoBuffer limits the records in flight, so that only some have been sent when the broker is
// killed.
const demoBuffer = 8 << 20

// HeaderNumber is the header that numbers a record, to distinguish it from the same line in another
// pass.
const HeaderNumber = "number"

// replay produces the lines through one broker and concurrently consumes them through another,
// while one of the brokers is killed.
type replay struct {
	demo  *demo
	view  *replayView
	began time.Time
	total int // records to send

	mu           sync.Mutex
	delivery     *delivery.Check
	acknowledged int
	read         int
	until        map[int32]id.Offset // where reading ends, exclusive; nil until everything is written
	reached      map[int32]id.Offset // the next offset to read
	dead         *local.Broker       // nil while all are up
	kill         *brokerKill         // nil until a broker was killed

	failover time.Duration

	half, later chan struct{} // closed by the writer after half and two thirds of the records
	killed      chan struct{} // closed when a broker was killed
}

// brokerKill tracks a failover, from the kill until other brokers have taken over.
type brokerKill struct {
	at      time.Time
	first   int            // the number of the first record that was sent afterwards
	waiting map[int32]bool // partitions that it led and that have not acknowledged a record since
	over    chan struct{}  // closed when waiting is empty
}

func newReplay(d *demo) *replay {
	r := &replay{
		demo: d, total: d.passes * len(d.lines), delivery: delivery.NewCheck(), reached: map[int32]id.Offset{},
		half: make(chan struct{}), later: make(chan struct{}), killed: make(chan struct{}),
	}
	r.view = newReplayView(r, d.Out)
	return r
}

// replayGrace is how much longer than planned a replay may take, including the failover.
const replayGrace = 3 * time.Minute

var errReplayTimeout = fmt.Errorf("the replay timed out %v after its planned end", replayGrace)

// run replays the log. It returns when every record has been consumed and the killed broker has
// caught up.
func (r *replay) run(ctx context.Context, in, out string) error {
	ctx, cancel := context.WithTimeoutCause(ctx, r.demo.length+replayGrace, errReplayTimeout)
	defer cancel()
	r.began = time.Now()
	var running sync.WaitGroup
	errs := make(chan error, 3)
	start := func(step func() error) {
		running.Go(func() {
			if err := step(); err != nil {
				errs <- err // buffered for all steps
				cancel()    // the first error causes the others
			}
		})
	}
	start(func() error { return r.withBroker(ctx, in, r.write, client.WithBufferBytes(demoBuffer)) })
	start(func() error { return r.withBroker(ctx, out, r.consume) })
	start(func() error { return r.killHalfway(ctx) })
	watching, stop := context.WithCancel(ctx)
	var watch sync.WaitGroup
	watch.Go(func() { r.view.run(watching) })
	running.Wait()
	stop()
	watch.Wait()
	close(errs)
	err := <-errs
	switch {
	case errors.Is(context.Cause(ctx), errReplayTimeout):
		return errReplayTimeout
	case err != nil:
		return err
	}
	took := time.Since(r.began)
	r.demo.fact("throughput", "%s records produced and consumed in %s: %s records/s",
		humanize.Comma(int64(r.read)), cli.DurationText(took),
		humanize.Comma(int64(float64(r.read)/took.Seconds())))
	return nil
}

// withBroker runs a step with a client that knows one broker.
func (r *replay) withBroker(ctx context.Context, gateway string, step func(context.Context, *client.Client) error, options ...client.Option) error {
	broker, err := client.New(append(options, client.WithBroker(gateway), client.WithClientName("troupe "+terminal.Version()))...)
	if err != nil {
		return err
	}
	defer broker.Close()
	return step(ctx, broker)
}

// write sends each line of each pass when it is due, and waits for the acknowledgements. It closes
// r.half and r.later along the way.
func (r *replay) write(ctx context.Context, broker *client.Client) error {
	for i := range r.total {
		switch i {
		case r.total / 2:
			close(r.half)
		case r.total * 2 / 3:
			// The rest is sent after the kill, so that its acknowledgements show when other brokers have taken over.
			if err := awaitClosed(ctx, r.killed); err != nil {
				return err
			}
			close(r.later)
		}
		if i%64 == 0 {
			if err := r.await(ctx, i); err != nil {
				return err
			}
		}
		line := r.demo.lines[i%len(r.demo.lines)]
		if err := r.send(ctx, broker, line.Client, line.Text); err != nil {
			return err
		}
	}
	if err := broker.Flush(ctx); err != nil {
		return err
	}
	ends, err := broker.ListOffsets(ctx, demoTopic, client.FromEnd())
	if err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.until = map[int32]id.Offset{}
	for _, e := range ends {
		r.until[e.Partition] = e.HighWatermark
	}
	return nil
}

// await waits until a record is due.
func (r *replay) await(ctx context.Context, number int) error {
	due := r.began.Add(time.Duration(float64(r.demo.length) * float64(number) / float64(r.total)))
	wait := time.Until(due)
	if wait <= 0 {
		return ctx.Err()
	}
	return task.Sleep(ctx, wait)
}

func (r *replay) send(ctx context.Context, broker *client.Client, key, value []byte) error {
	r.mu.Lock()
	number := r.delivery.Send()
	r.mu.Unlock()
	record := &client.Record{Topic: demoTopic, Key: key, Value: value,
		Headers: []client.Header{{Key: HeaderNumber, Value: strconv.AppendInt(nil, int64(number), 10)}}}
	return broker.Produce(ctx, record, func(sent *client.Record, err error) {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.delivery.Result(number, err)
		if err != nil {
			return
		}
		r.acknowledged++
		if f := r.kill; f != nil && number >= f.first && f.waiting[sent.Partition] {
			delete(f.waiting, sent.Partition)
			if len(f.waiting) == 0 {
				r.failover = time.Since(f.at)
				close(f.over)
			}
		}
	})
}

// consume reads until it has every record that was written.
func (r *replay) consume(ctx context.Context, broker *client.Client) error {
	if err := broker.Consume(ctx, demoTopic, client.FromStart()); err != nil {
		return err
	}
	for !r.complete() {
		if err := r.poll(ctx, broker); err != nil {
			return err
		}
	}
	return nil
}

// pollTimeout limits one poll, because no record signals that writing has ended.
const pollTimeout = 200 * time.Millisecond

func (r *replay) poll(ctx context.Context, broker *client.Client) error {
	turn, cancel := context.WithTimeout(ctx, pollTimeout)
	fetches := broker.Poll(turn)
	cancel()
	if ctx.Err() != nil {
		return ctx.Err()
	}
	lines := r.demo.lines
	r.mu.Lock()
	defer r.mu.Unlock()
	for i := range fetches.Partitions {
		f := &fetches.Partitions[i]
		for k := range f.Records {
			record := &f.Records[k]
			number := NumberOf(record, HeaderNumber)
			genuine := number >= 0 && bytes.Equal(record.Value, lines[number%len(lines)].Text) && bytes.Equal(record.Key, lines[number%len(lines)].Client)
			r.delivery.Read(string(record.Key), number, genuine)
			r.read++
			r.reached[f.Partition] = record.Offset + 1
		}
		if f.Err != nil && !client.Retriable(f.Err) {
			return f.Err
		}
	}
	return nil
}

func (r *replay) complete() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for partition, end := range r.until {
		if r.reached[partition] < end {
			return false
		}
	}
	return r.until != nil
}

// killHalfway kills the broker that leads the most partitions when half of the records are sent.
// After two thirds, and once the failover is complete, it restarts the broker and waits for it to
// catch up.
func (r *replay) killHalfway(ctx context.Context) error {
	if err := awaitClosed(ctx, r.half); err != nil {
		return err
	}
	victim, led, err := r.busiestLeader(ctx)
	if err != nil {
		return err
	}
	f := r.killBroker(victim, led)
	for _, moment := range []chan struct{}{f.over, r.later} {
		if err := awaitClosed(ctx, moment); err != nil {
			return err
		}
	}
	r.view.println(factLine("failed over", "the killed broker's partitions accept writes again after %s", cli.DurationText(r.failover)))
	if err := victim.Start(ctx); err != nil {
		return err
	}
	began := time.Now()
	r.mu.Lock()
	r.dead = nil
	r.mu.Unlock()
	r.view.println(factLine("restarted", "process %d on %s", victim.PID(), victim.Gateway))
	err = r.demo.cluster.Await(ctx, func(broker *client.Client) (bool, error) {
		topic, err := broker.DescribeTopic(ctx, demoTopic)
		return err == nil && local.FullyReplicated(topic), err
	})
	if err == nil {
		r.view.println(factLine("caught up", "the restarted broker is in sync after %s", cli.DurationText(time.Since(began))))
	}
	return err
}

func awaitClosed(ctx context.Context, moment <-chan struct{}) error {
	select {
	case <-moment:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// busiestLeader returns the broker that leads the most partitions, and those partitions.
func (r *replay) busiestLeader(ctx context.Context) (*local.Broker, []int32, error) {
	led := map[id.Node][]int32{}
	var busiest id.Node
	err := r.demo.WithClient(ctx, func(broker *client.Client) error {
		topic, err := broker.DescribeTopic(ctx, demoTopic)
		if err != nil {
			return err
		}
		for _, p := range topic.Partitions {
			led[p.Leader] = append(led[p.Leader], p.Partition)
			if p.Leader != 0 && len(led[p.Leader]) > len(led[busiest]) {
				busiest = p.Leader
			}
		}
		return nil
	})
	if err != nil {
		return nil, nil, err
	}
	victim := r.demo.cluster.ByNode(busiest.String())
	if victim == nil {
		return nil, nil, fmt.Errorf("no partition of %s has a leader", demoTopic)
	}
	return victim, led[busiest], nil
}

// killBroker kills a broker and starts tracking the failover of the partitions that it led.
func (r *replay) killBroker(victim *local.Broker, led []int32) *brokerKill {
	f := &brokerKill{at: time.Now(), waiting: map[int32]bool{}, over: make(chan struct{})}
	for _, number := range led {
		f.waiting[number] = true
	}
	victim.Kill()
	r.mu.Lock()
	f.first = len(r.delivery.Reads)
	r.kill, r.dead = f, victim
	acknowledged, inFlight := r.acknowledged, f.first-r.acknowledged
	r.mu.Unlock()
	close(r.killed)
	r.view.println(factLine("kill -9", "process %d (leader of %s) during pass %d; %s records acknowledged, %s in flight",
		victim.PID(), display.Plural(int64(len(led)), "partition"), f.first/len(r.demo.lines)+1,
		humanize.Comma(int64(acknowledged)), humanize.Comma(int64(inFlight))))
	return f
}

// NumberOf returns the number in a record's header, or -1.
func NumberOf(r *client.Record, name string) int {
	for _, h := range r.Headers {
		if h.Key == name {
			if n, err := strconv.Atoi(string(h.Value)); err == nil {
				return n
			}
		}
	}
	return -1
}
