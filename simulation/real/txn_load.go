package real

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"
)

const (
	txnSourceTopic = "torture-txn"
	txnTableTopic  = "torture-txn-compacted"
	txnCopyTopic   = "torture-txn-copies"
	txnPartitions  = 2 // of each topic

	nativeGroup, kafkaGroup = "torture-native", "torture-kafka"
	// txnClients is the number of writers, and of copiers, for each client library.
	txnClients = 2
	// maxWriterTxns limits the transactions of a writer, and with them memory and disk space.
	maxWriterTxns = 3000
	// txnClientTimeout is when a client gives up a transaction and is replaced.
	txnClientTimeout = 20 * time.Second
	// copierSession is the session timeout and the rebalance timeout of the groups.
	copierSession = 6 * time.Second
	// firstTxnClient numbers these clients apart from the others, for different random choices.
	firstTxnClient = 200
)

var (
	txnTopics  = []string{txnSourceTopic, txnTableTopic, txnCopyTopic}
	copyGroups = []string{nativeGroup, kafkaGroup}
)

// txnLoad is the transactional clients. For each of the native client and franz-go it has writers,
// a group that copies the source topic, and a reader of all topics.
type txnLoad struct {
	gateways, listeners []string // the addresses for native and Kafka clients
	seed                uint64
	pace                time.Duration // the mean pause between two transactions of a writer
	timeout             time.Duration // the transaction timeout
	history             *txnHistory
	writers             []*txnClient

	writing, copying, reading routines
}

// routines is a set of goroutines that stop together.
type routines struct {
	ctx    context.Context
	cancel context.CancelFunc
	sync.WaitGroup
}

func (r *routines) stop() {
	r.cancel()
	r.Wait()
}

func startTxnLoad(ctx context.Context, base *workload, listeners []string, length time.Duration) *txnLoad {
	l := &txnLoad{
		gateways: base.gateways, listeners: listeners, seed: base.seed, history: newTxnHistory(base.chronicle.violate),
		pace: max(250*time.Millisecond, length/maxWriterTxns), timeout: min(10*time.Second, max(3*time.Second, length/20)),
	}
	for _, r := range []*routines{&l.writing, &l.copying, &l.reading} {
		r.ctx, r.cancel = context.WithCancel(ctx)
	}
	n := firstTxnClient
	start := func(in *routines, kind, group string, session func(*txnClient, context.Context) error) *txnClient {
		n++
		c := &txnClient{load: l, name: fmt.Sprintf("%s-%d", kind, n), group: group, random: rand.New(rand.NewPCG(l.seed, uint64(n)))}
		in.Go(func() { c.run(in.ctx, session) })
		return c
	}
	for range txnClients {
		l.writers = append(l.writers, start(&l.writing, "native-writer", "", (*txnClient).writeNative),
			start(&l.writing, "kafka-writer", "", (*txnClient).writeKafka))
		start(&l.copying, "native-copier", nativeGroup, (*txnClient).copyNative)
		start(&l.copying, "kafka-copier", kafkaGroup, (*txnClient).copyKafka)
	}
	l.reading.Go(func() { l.tailNative(l.reading.ctx) })
	l.reading.Go(func() { l.tailKafka(l.reading.ctx) })
	return l
}

// stop ends all clients and waits for them.
func (l *txnLoad) stop() {
	l.writing.stop()
	l.copying.stop()
	l.reading.stop()
}

// txnClient is a writer or a copier. It outlives the instances of its client library.
type txnClient struct {
	load        *txnLoad
	name, group string
	random      *rand.Rand
	generation  int // of the transactional id
	coldKeys    int

	commits   atomic.Int64
	lastError atomic.Pointer[error] // why the last session ended
}

// run calls session again and again. A session is one instance of a client library, and returns after
// an error or an abandoned transaction. The next one usually has the same transactional id, and so
// fences it. Otherwise only the timeout ends what was left open.
func (c *txnClient) run(ctx context.Context, session func(*txnClient, context.Context) error) {
	for ; ctx.Err() == nil; sleep(ctx, c.load.pace) {
		if err := session(c, ctx); err != nil {
			c.lastError.Store(&err)
		} else if c.random.IntN(3) == 0 {
			// Not after an error: a commit with an unknown outcome must end before the next transaction.
			c.generation++
		}
	}
}

func (c *txnClient) transactionalID() string { return fmt.Sprintf("%s.%d", c.name, c.generation) }

// pause waits between two transactions, and reports whether the client should continue.
func (c *txnClient) pause(ctx context.Context) bool {
	mean := c.load.pace
	if c.group != "" {
		mean *= 2
	}
	sleep(ctx, time.Duration(c.random.Int64N(int64(2*mean))))
	return ctx.Err() == nil
}

// plan chooses how a transaction ends. One in ten first stays open for a while, so that faults and
// compaction passes meet open transactions.
func (c *txnClient) plan() (end txnState, hold time.Duration) {
	if c.random.IntN(10) == 0 {
		hold = time.Duration(c.random.Int64N(int64(time.Second)))
	}
	switch n := c.random.IntN(100); {
	case n < 2:
		return txnAbandoned, hold
	case n < 25:
		return txnAborted, hold
	}
	return txnCommitted, hold
}

// beginWrites records a transaction with one to three source records and one for the compacted topic.
func (c *txnClient) beginWrites() *txn {
	key := c.random.IntN(4)
	if c.random.IntN(4) == 0 { // a key that is never overwritten
		c.coldKeys++
		key = 4 + c.coldKeys
	}
	writes := []*txnWrite{{
		topicPartition: topicPartition{txnTableTopic, int32(key % txnPartitions)}, Key: fmt.Sprintf("%s/%d", c.name, key),
	}}
	for range 1 + c.random.IntN(3) {
		writes = append(writes, &txnWrite{topicPartition: topicPartition{txnSourceTopic, c.random.Int32N(txnPartitions)}})
	}
	return c.load.history.begin(c.name, "", writes)
}

// beginCopies checks the records that a copier has polled, and records a transaction that copies them.
func (c *txnClient) beginCopies(records []txnRecord) *txn {
	var writes []*txnWrite
	for _, r := range records {
		writes = append(writes, &txnWrite{
			topicPartition: topicPartition{txnCopyTopic, c.random.Int32N(txnPartitions)},
			Source:         c.load.history.read(otherReader, r),
		})
	}
	return c.load.history.begin(c.name, c.group, writes)
}

// finish records how a transaction ended.
func (c *txnClient) finish(t *txn, state txnState) {
	c.load.history.set(t, state)
	if state == txnCommitted {
		c.commits.Add(1)
	}
}
