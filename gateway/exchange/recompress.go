package exchange

import (
	"fmt"

	"troupe/partitions"
	"troupe/partitions/batch"
)

// transcoders is a pool for recompression. Its size bounds the memory and CPU that recompression
// uses over all connections.
type transcoders chan *batch.Transcoder

func newTranscoders(n int) transcoders {
	t := make(transcoders, n)
	for range n {
		t <- new(batch.Transcoder)
	}
	return t
}

// transcode waits for a free transcoder and uses it. In a simulation one is always free.
func (t transcoders) transcode(b []byte, to batch.Compression, limits batch.Limits) ([]byte, error) {
	one := <-t
	defer func() { t <- one }()
	return one.Transcode(b, to, limits)
}

var errNoMemoryToGrow = fmt.Errorf("not enough memory to recompress the batch: %v: %w", ErrBytesInAll,
	partitions.ErrThrottled)

// Converted returns a checked batch in the topic's compression.type, or nil if it needs no conversion.
func (a *Admission) Converted(source []byte) ([]byte, error) {
	if !a.topic.Recompress {
		return nil, nil
	}
	if h, err := batch.ParseHeader(source); err != nil || h.Codec() == a.topic.Compression.Codec {
		return nil, err
	}
	result, err := a.shared.transcoders.transcode(source, a.topic.Compression, a.Limits)
	if err != nil {
		return nil, err
	} else if len(result) > a.Limits.Bytes {
		return nil, a.TooLarge(fmt.Sprintf("batch is %d bytes after conversion to the topic's compression.type", len(result)))
	}
	return result, nil
}

// Recompress converts a checked batch to the topic's compression.type. As in Kafka, a batch that
// already has that codec stays as it is, and the result must fit max.message.bytes too. If it
// returns an error, next is unchanged.
//
// A result that is no larger replaces the original in the request's memory. A larger one is charged
// to the account of hold until next.Done. If the budget has no room for it, the result is discarded
// and made again, by a function given to run, when the batch is the first of its pipeline.
func (a *Admission) Recompress(next *Append, hold *Hold, run func(func())) error {
	source, to, limits, pool := next.Produce.Batch, a.topic.Compression, a.Limits, a.shared.transcoders
	result, err := a.Converted(source)
	size := len(result)
	switch {
	case result == nil:
		return err
	case size <= len(source):
		next.Produce.Batch = source[:copy(source, result)]
		return nil
	}
	growth, done := hold.account.Hold(), next.Done
	next.Done = func(resp partitions.ProduceAnswer) {
		growth.Release()
		done(resp)
	}
	if growth.Try(size) {
		next.Produce.Batch = result
		return nil
	}
	next.Prepare = func(prepared func([]byte, error)) {
		if !growth.tryReserve(size) {
			prepared(nil, errNoMemoryToGrow)
			return
		}
		run(func() { prepared(pool.transcode(source, to, limits)) })
	}
	return nil
}
