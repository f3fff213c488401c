package scheduled

import (
	"context"
	"encoding/binary"
	"iter"
	"math"
	"math/rand/v2"
	"time"
)

// A system is a cluster with its clients. A queue has one partition with three replicas.
type system interface {
	// start starts the cluster without data, and connects to it.
	start(ctx context.Context) error
	// disconnect undoes the connecting, also after start has failed.
	disconnect()
	create(ctx context.Context, queue string, scheduled bool) error
	// send writes jobs, and waits for their acknowledgements.
	send(ctx context.Context, queue string, all jobs) error
	// sendMixed is send with the producers of the row lateness.
	sendMixed(ctx context.Context, queue string, all jobs) error
	// consume delivers to a ledger and acknowledges until stop, which returns the bytes received.
	consume(ctx context.Context, queue string, l *ledger) (stop func() (int64, error), err error)
	// inspect returns the index of the queue's leader, and how many records wait for their time.
	inspect(ctx context.Context, queue string) (leader int, waiting int64, err error)
}

// jobs yields each job's number and due time. A plain job has the zero time.
type jobs = iter.Seq2[uint32, time.Time]

const valueBytes = 100

// neverDue is the number of all records that are due tomorrow.
const neverDue = math.MaxInt32

// value returns a job's number, followed by random bytes.
func value(number uint32) []byte {
	v := binary.BigEndian.AppendUint32(make([]byte, 0, valueBytes), number)
	for len(v) < valueBytes {
		v = binary.BigEndian.AppendUint64(v, rand.Uint64())
	}
	return v
}
