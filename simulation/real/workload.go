package real

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"

	"troupe/gateway/client"
	"troupe/partitions/id"
)

// The number of clients of each kind. Each bootstraps from one broker.
const (
	producers = 3
	consumers = 2
	listers   = 1
)

const (
	topicName = "torture"
	// maxInFlight limits the unacknowledged records of one producer.
	maxInFlight = 400
	// beat is the time between two bursts of a producer.
	beat = 20 * time.Millisecond
)

// deliveryTimeouts has a timeout for each producer. The shortest expires during a leader election.
var deliveryTimeouts = [producers]time.Duration{2 * time.Minute, 30 * time.Second, 2 * time.Second}

// workload is the clients of a topic whose history the oracle checks.
type workload struct {
	topic     string
	shape     shape
	chronicle *chronicle
	gateways  []string
	seed      uint64
	padding   int  // bytes in each value, in addition to the random ones of shape.filling
	expiring  bool // retention deletes records, so readers may have to skip some

	producing, reading sync.WaitGroup
	stopProducing      context.CancelFunc // stops the producers
	stop               context.CancelFunc // stops all clients
}

// start begins the load.
func (w *workload) start(ctx context.Context) {
	ctx, w.stop = context.WithCancel(ctx)
	producing, stopProducing := context.WithCancel(ctx)
	w.stopProducing = stopProducing
	for n := range producers {
		w.producing.Go(func() { w.produce(ctx, producing, n) })
	}
	for n := range consumers {
		w.reading.Go(func() { w.consume(ctx, producers+n) })
	}
	for n := range listers {
		w.reading.Go(func() { w.listEnds(ctx, producers+consumers+n) })
	}
}

// finish lets the producers flush, and then stops all clients.
func (w *workload) finish() {
	w.stopProducing()
	w.producing.Wait()
	w.stop()
	w.reading.Wait()
}

// client connects client n through a random broker.
func (w *workload) client(n int, options ...client.Option) (*client.Client, *rand.Rand) {
	random := rand.New(rand.NewPCG(w.seed, uint64(n)))
	options = append(options, client.WithBroker(w.gateways[random.IntN(len(w.gateways))]), client.WithClientName("torture"),
		client.WithLinger(time.Duration(random.IntN(6))*time.Millisecond))
	c, err := client.New(options...)
	if err != nil {
		panic(err) // the options are known to be valid
	}
	return c, random
}

// produce writes bursts of records to random partitions until producing ends, and then waits for
// all responses.
func (w *workload) produce(ctx, producing context.Context, n int) {
	c, random := w.client(n, client.WithDeliveryTimeout(deliveryTimeouts[n]))
	defer c.Close()
	slots := make(chan struct{}, maxInFlight)
	sequences := make([]int32, w.shape.partitions)
	due := 0.0
	ticker := time.NewTicker(beat)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
		case <-producing.Done():
			flushing, cancel := context.WithTimeout(ctx, settleTimeout)
			defer cancel()
			_ = c.Flush(flushing) // Close fails whatever is left
			return
		}
		for due += w.shape.rate / producers * beat.Seconds(); due >= 1; due-- {
			select {
			case slots <- struct{}{}:
			case <-producing.Done():
				continue
			}
			partition := random.Int32N(w.shape.partitions)
			send := w.chronicle.send(n+1, partition, sequences[partition])
			sequences[partition]++
			value := send.Values[0].Encode(w.padding + random.IntN(w.shape.filling))
			record := &client.Record{Topic: w.topic, Value: value}
			err := c.Produce(ctx, record.ToPartition(partition), func(r *client.Record, err error) {
				w.chronicle.settle(send, r.Offset, err)
				<-slots
			})
			if err != nil { // the client did not accept it
				w.chronicle.reject(send)
				<-slots
			}
		}
	}
}

// maxSeekBack limits how far a consumer seeks back, because all that it reads is kept in memory.
const maxSeekBack = 2000

// pollTimeout limits one poll, so that the end of the run is noticed.
const pollTimeout = 300 * time.Millisecond

// consume reads all partitions from their start, and occasionally seeks back in one.
func (w *workload) consume(ctx context.Context, n int) {
	c, random := w.client(n)
	defer c.Close()
	r := w.newReader(c, n+1)
	for ctx.Err() == nil {
		if number := random.Int32N(w.shape.partitions); random.IntN(100) == 0 && r.next[number] > 0 {
			r.seek(ctx, number, r.next[number]-id.Offset(random.Int64N(min(int64(r.next[number]), maxSeekBack))+1))
		}
		r.poll(ctx)
	}
}

// reader reads every partition from its own position.
type reader struct {
	topic     string
	chronicle *chronicle
	client    *client.Client
	number    int
	expiring  bool // as in workload
	next      []id.Offset
	lost      []bool // the partition must be resumed from next
}

func (w *workload) newReader(from *client.Client, number int) *reader {
	r := &reader{topic: w.topic, chronicle: w.chronicle, client: from, number: number, expiring: w.expiring,
		next: make([]id.Offset, w.shape.partitions), lost: make([]bool, w.shape.partitions)}
	for p := range r.lost {
		r.lost[p] = true
	}
	return r
}

// seek continues from an offset. If that fails, the position is unchanged.
func (r *reader) seek(ctx context.Context, number int32, to id.Offset) {
	if r.client.Consume(ctx, r.topic, client.FromOffset(to), number) == nil {
		r.next[number], r.lost[number] = to, false
	}
}

// resume continues a lost partition. It skips only records below a log start that is in the history.
func (r *reader) resume(ctx context.Context, number int32) {
	from := r.next[number]
	if r.expiring {
		invoked := r.chronicle.now()
		listed, err := r.client.ListOffsets(ctx, r.topic, client.FromEnd(), number)
		if err != nil || listed[0].Err != nil {
			return
		}
		r.chronicle.list(r.number, invoked, &listed[0])
		from = max(from, listed[0].LogStart)
	}
	r.seek(ctx, number, from)
}

// poll resumes lost partitions, and records the results of one poll.
func (r *reader) poll(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, pollTimeout)
	defer cancel()
	for p := range r.lost {
		if r.lost[p] {
			r.resume(ctx, int32(p))
		}
	}
	invoked := r.chronicle.now()
	fetches := r.client.Poll(ctx)
	for i := range fetches.Partitions {
		f := &fetches.Partitions[i]
		r.next[f.Partition] = r.chronicle.poll(r.number, invoked, r.next[f.Partition], f)
		if f.Err != nil && !client.Retriable(f.Err) {
			r.lost[f.Partition] = true // such as damage that is being repaired, or a deposed leader's shorter log
		}
	}
}

// listEnds repeatedly requests the end offsets of all partitions, through each broker in turn.
func (w *workload) listEnds(ctx context.Context, n int) {
	var clients []*client.Client
	for _, gateway := range w.gateways {
		c, err := client.New(client.WithBroker(gateway), client.WithRequestTimeout(5*time.Second))
		if err != nil {
			panic(err) // the options are known to be valid
		}
		defer c.Close()
		clients = append(clients, c)
	}
	ticker := time.NewTicker(10 * beat)
	defer ticker.Stop()
	for i := 0; ; i++ {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
		invoked := w.chronicle.now()
		listed, err := clients[i%len(clients)].ListOffsets(ctx, w.topic, client.FromEnd())
		if err != nil {
			continue
		}
		for k := range listed {
			if listed[k].Err == nil {
				w.chronicle.list(n+1, invoked, &listed[k])
			}
		}
	}
}
