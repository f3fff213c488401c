package keys

import (
	"fmt"

	"troupe/actors/internal/env"
	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/keyindex"
	"troupe/partitions/replica"
)

// Host is what the feature needs from its partition.
type Host interface {
	env.Partition
	Settings() *partitions.Settings
	// TakeKeyIndex returns the result of Load, once.
	TakeKeyIndex() keyindex.Index
	// NewRequest returns a number that no request of the partition has.
	NewRequest() partitions.Request
	// Moment returns the time for a client's write.
	Moment() partitions.Moment
	// CarryOut carries out the replica's Outbox.
	CarryOut()
	// RebuildAborted restarts the replica if err calls for that, and reports whether it did.
	RebuildAborted(err error) bool
	// ClientReadError handles the error of a read, and returns the one for the client.
	ClientReadError(err error) error
}

// Load returns the index of a log that has just opened with a replica. It does I/O.
func Load(log partitions.Log, r *replica.Replica, replica id.Replica) (keyindex.Index, error) {
	files := log.KeyFiles()
	if files == nil {
		return keyindex.Index{}, nil
	}
	return keyindex.Load(files, replica, r.Reads().Stable().Until, keyindex.CompactedOf(partitions.ManifestOf(log)))
}

// Runner is the feature of one partition.
type Runner struct {
	env.NoFeature
	services  *Services
	host      Host
	partition id.Partition
	replica   id.Replica

	indexer *indexer // nil unless the topic has an index, or had one in this instance
	server  *server  // nil unless the leader has requests, or had some in its term
}

// NewRunner returns the runner of a replica.
func (s *Services) NewRunner(host Host, p id.Partition, r id.Replica) Runner {
	return Runner{services: s, host: host, partition: p, replica: r}
}

// Reset implements env.Feature.
func (r *Runner) Reset() { r.indexer, r.server = nil, nil }

// Start implements env.Feature.
func (r *Runner) Start() {
	index := r.host.TakeKeyIndex()
	if files := r.host.Log().KeyFiles(); files != nil && len(files.List()) > 0 {
		r.indexer = newIndexer(r, index)
	}
}

// Stop implements env.Feature. The partition rejects the requests.
func (r *Runner) Stop() {
	if r.server != nil {
		r.server.dropRecent()
	}
	if r.indexer != nil {
		r.indexer.stop()
	}
	r.Reset()
}

// follow adapts the runner to the topic's setting and to the replica's term.
func (r *Runner) follow() {
	placement := r.host.Settings().Keys
	if r.indexer == nil && placement.Enforced() && r.host.Log().KeyFiles() != nil {
		r.indexer = newIndexer(r, keyindex.Index{})
	}
	if r.indexer == nil {
		return
	}
	r.indexer.follow(placement)
	if s := r.server; s != nil {
		if err := s.outdated(); err != nil {
			r.server = nil
			s.end(err)
		}
	}
}

var errSettingChanged = fmt.Errorf("the topic's key.index has just changed, and not all brokers know that yet: %w", partitions.ErrNotReady)

// Submit starts a request. respond is called in the actor, unless the request is an append and is proposed: the
// replica then responds under the given number.
func (r *Runner) Submit(q *keyindex.Request, number partitions.Request, respond func(keyindex.Response)) {
	r.follow()
	err := r.host.Replica().Reads().Serves()
	switch {
	case err != nil:
	case !q.Placement.Enforced() || q.Placement != r.host.Settings().Keys:
		err = errSettingChanged
	case r.indexer == nil:
		err = fmt.Errorf("this broker's storage cannot hold an index by key: %w", partitions.ErrUnavailable)
	case r.server != nil && r.server.calls >= r.services.Requests:
		err = fmt.Errorf("%d requests by key are in progress: %w", r.server.calls, partitions.ErrThrottled)
	}
	if err != nil {
		respond(keyindex.Response{Err: err})
		return
	}
	if r.server == nil {
		r.server = newServer(r)
	}
	r.server.submit(&call{Request: q, number: number, respond: respond})
}

// Confirmed receives the replica's responses to ListOffsets that no request of the partition waits for.
func (r *Runner) Confirmed(a partitions.OffsetAnswer) {
	if r.server != nil {
		r.server.confirmed(a)
	}
}

// Appended counts the writes of an Outbox.
func (r *Runner) Appended(writes []partitions.Write) {
	if r.indexer != nil {
		r.indexer.count(writes)
	}
}

// Step implements env.Feature.
func (r *Runner) Step() {
	for r.host.Running() {
		if r.follow(); r.server == nil || !r.server.step() {
			return
		}
		r.host.CarryOut()
	}
}

// EndTurn implements env.Feature.
func (r *Runner) EndTurn() (needsTicks bool) {
	if r.indexer != nil {
		r.indexer.advance(r.server.wanted())
	}
	return false
}

// source implements keyindex.Source.
type source struct {
	stable replica.Read
	log    partitions.Log
}

func (s *source) Read(from id.Offset, maxBytes int) ([][]byte, partitions.Lease, error) {
	read := s.stable
	read.From, read.MaxBytes = from, maxBytes
	err := read.Run(s.log)
	return read.Answer.Batches, read.Answer.Lease, err
}

func (s *source) Compacted() keyindex.Compacted {
	return keyindex.CompactedOf(partitions.ManifestOf(s.log))
}
