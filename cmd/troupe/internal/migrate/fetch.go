package migrate

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/tools/task"
	"troupe/partitions/id"
)

const (
	// fetchBudgetBytes is shared by the fetches in flight, of which there is one per broker. Each asks
	// for between minFetchBytes and maxFetchBytes.
	fetchBudgetBytes = 24 << 20
	minFetchBytes    = 1 << 20
	maxFetchBytes    = 8 << 20
	// maxFetchPartitions limits the partitions of one fetch. The others get their turn in the next.
	maxFetchPartitions = 4000
	// idleFetchWait is how long the source may hold a fetch. busyFetchWait applies instead while a
	// partition with records to copy is left out.
	idleFetchWait = 500 * time.Millisecond
	busyFetchWait = 25 * time.Millisecond
	// Once a fetcher has caught up, it pauses for pausePerWrite for each partition that had records, up
	// to maxFetchPause. Every write costs the target an fsync, so fewer and larger ones reduce the lag.
	pausePerWrite = 2 * time.Millisecond
	minFetchPause = 20 * time.Millisecond
	maxFetchPause = time.Second
)

// fetchers reads the streams, with one goroutine for each broker of the source.
type fetchers struct {
	// client is used for nothing else, because a broker serves the requests of a connection in order.
	client   *kgo.Client
	buffer   buffer
	throttle task.Throttle
	maxWait  time.Duration
	running  sync.WaitGroup
	streams  map[int32][]*stream // by leader; guarded by buffer.mu
}

// add starts to fetch for a stream. ctx must last as long as the run.
func (f *fetchers) add(ctx context.Context, s *stream) {
	f.buffer.mu.Lock()
	defer f.buffer.mu.Unlock()
	broker := s.leader.Leader
	streams, started := f.streams[broker]
	f.streams[broker] = append(streams, s)
	if !started {
		f.running.Go(func() { f.run(ctx, broker) })
	}
	f.buffer.notifyLocked()
}

func (f *fetchers) run(ctx context.Context, broker int32) {
	var t translator
	for round := int64(1); ctx.Err() == nil; round++ {
		streams, req, freed := f.plan(broker)
		if len(streams) == 0 {
			select {
			case <-freed:
			case <-ctx.Done():
			}
			continue
		}
		began := time.Now()
		resp, err := fetch(ctx, f.client, broker, req)
		if err != nil {
			for _, s := range streams {
				s.fail(err)
			}
			// The broker may have a new address. If this fails too, the next fetch reports it.
			_, _ = (&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}}).RequestWith(ctx, f.client)
			continue
		}
		size, writes, behind := deliver(&t, streams, resp, round)
		pause := f.throttle.Delay(time.Now(), size)
		if !behind || writes == 0 {
			pause = max(pause, min(minFetchPause+time.Duration(writes)*pausePerWrite, maxFetchPause)-time.Since(began))
		}
		if pause > 0 {
			_ = task.Sleep(ctx, pause) // the loop checks ctx
		}
	}
}

// plan returns the next fetch from a broker. If there is nothing to fetch, the channel signals a change.
func (f *fetchers) plan(broker int32) (streams []*stream, req *kmsg.FetchRequest, freed <-chan struct{}) {
	f.buffer.mu.Lock()
	all := slices.DeleteFunc(f.streams[broker], func(s *stream) bool { return s.err != nil })
	f.streams[broker], freed = all, f.buffer.freed
	for _, s := range all {
		if s.bytes < maxStreamBytes && f.buffer.bytes < maxBufferedBytes {
			streams = append(streams, s)
		}
	}
	total, size := len(all), min(max(fetchBudgetBytes/len(f.streams), minFetchBytes), maxFetchBytes)
	f.buffer.mu.Unlock()
	if len(streams) == 0 {
		return nil, nil, freed
	}
	// A broker fills the response in order, and only the first partition may exceed its limit.
	slices.SortFunc(streams, func(a, b *stream) int {
		return cmp.Or(cmp.Compare(a.served, b.served), cmp.Compare(a.name.Topic, b.name.Topic))
	})
	streams = streams[:min(len(streams), maxFetchPartitions)]
	size = fetchBytesAt(f.throttle.Rate, size)
	req = newFetchRequest(size)
	req.MinBytes, req.MaxWaitMillis = 1, int32(f.maxWait.Milliseconds())
	if len(streams) < total {
		req.MaxWaitMillis = int32(busyFetchWait.Milliseconds())
	}
	partitionBytes := min(max(size/len(streams), 2<<20), maxWriteBytes, size)
	for _, s := range streams {
		addToFetch(req, s, s.fetchAt, partitionBytes)
	}
	return streams, req, freed
}

func newFetchRequest(maxBytes int) *kmsg.FetchRequest {
	req := kmsg.NewPtrFetchRequest()
	req.ReplicaID, req.SessionEpoch = -1, -1 // a consumer without a fetch session
	req.MaxBytes, req.IsolationLevel = int32(maxBytes), readCommitted
	return req
}

// addToFetch names the stream's leader epoch, so the fetch fails after any election.
func addToFetch(req *kmsg.FetchRequest, s *stream, offset id.Offset, maxBytes int) {
	if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != s.name.Topic {
		req.Topics = append(req.Topics, kmsg.FetchRequestTopic{Topic: s.name.Topic, TopicID: s.topic})
	}
	p := kmsg.NewFetchRequestTopicPartition()
	p.Partition, p.CurrentLeaderEpoch = s.name.Partition, s.leader.Epoch
	p.FetchOffset, p.PartitionMaxBytes = int64(offset), int32(maxBytes)
	t := &req.Topics[len(req.Topics)-1]
	t.Partitions = append(t.Partitions, p)
}

// fetchByName is a fetch in a version that names topics, for a source that reports no topic IDs.
type fetchByName struct{ *kmsg.FetchRequest }

func (fetchByName) MaxVersion() int16 { return 12 }

// fetch sends a request to a broker, and returns the result for each partition that has one.
func fetch(ctx context.Context, c *kgo.Client, broker int32,
	req *kmsg.FetchRequest) (map[TopicPartition]*kmsg.FetchResponseTopicPartition, error) {
	var request kmsg.Request = req
	names := map[[16]byte]string{}
	for _, t := range req.Topics {
		if names[t.TopicID] = t.Topic; t.TopicID == [16]byte{} {
			request = fetchByName{req}
		}
	}
	response, err := c.Broker(int(broker)).Request(ctx, request)
	if err != nil {
		return nil, sourceError("fetch records", err)
	}
	resp := response.(*kmsg.FetchResponse)
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
		return nil, sourceError("fetch records", err)
	}
	results := map[TopicPartition]*kmsg.FetchResponseTopicPartition{}
	for _, t := range resp.Topics {
		for i := range t.Partitions {
			results[TopicPartition{cmp.Or(t.Topic, names[t.TopicID]), t.Partitions[i].Partition}] = &t.Partitions[i]
		}
	}
	return results, nil
}

// fetchError returns the error of a partition that was fetched at an offset.
func fetchError(p *kmsg.FetchResponseTopicPartition, offset id.Offset) error {
	err := kerr.ErrorForCode(p.ErrorCode)
	if err == nil && id.Offset(p.LogStartOffset) > offset {
		err = kerr.OffsetOutOfRange
	}
	return sourceError("fetch records", err)
}

// deliver passes a response to the streams. It returns the bytes received and the number of partitions
// with new offsets, and reports whether the source has more.
func deliver(t *translator, streams []*stream, resp map[TopicPartition]*kmsg.FetchResponseTopicPartition,
	round int64) (size, writes int, behind bool) {
	for _, p := range resp {
		size += len(p.RecordBatches)
	}
	for _, s := range streams {
		p := resp[s.name]
		if p == nil { // the source enforces a quota
			continue
		}
		if len(p.RecordBatches) < size {
			// A partition whose writes are slow must not keep the whole response in memory.
			p.RecordBatches = bytes.Clone(p.RecordBatches)
		}
		var c chunk
		err := fetchError(p, s.fetchAt)
		if err == nil {
			c, err = t.translate(p, s.fetchAt, s.repackBelow)
		}
		if err != nil {
			s.fail(err)
			continue
		}
		more := c.next < id.Offset(p.LastStableOffset)
		if c.next > c.from {
			writes++
		}
		if c.next > c.from || !more {
			s.served = round
		}
		s.fetchAt, behind = c.next, behind || more
		s.push(c, more)
	}
	return size, writes, behind
}

// fetchBytesAt reduces the size of a fetch at low rates, to avoid long bursts.
func fetchBytesAt(rate int64, size int) int {
	if rate == 0 {
		return size
	}
	return int(min(max(rate/4, 16<<10), int64(size)))
}
