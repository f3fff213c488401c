package keys

import (
	"slices"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/partitions/keyindex"
)

// recentBytesATurn is about how many bytes of records one turn adds to keyindex.Recent, so that heartbeats stay timely.
const recentBytesATurn = 4 << 20

// appendState is the part of a server that orders appends with the other writes.
type appendState struct {
	appends int              // calls of OpAppend
	recent  *keyindex.Recent // nil unless there are any
	memory  int64            // of recent, as counted in Services.memory
	lookups []id.Offset      // the positions of the jobs in progress
	resumed bool             // another turn is on its way, to continue recent
}

// beginAppend counts a call that arrives at a high watermark. No lookup has a lower position than that, and all later
// batches are still in the replica's memory.
func (s *server) beginAppend(highWatermark id.Offset) {
	if s.appends++; s.recent == nil {
		s.recent = s.config.NewRecent(highWatermark)
	}
}

func (s *server) endAppend() {
	if s.appends--; s.appends == 0 {
		s.dropRecent()
	}
}

func (s *server) dropRecent() {
	s.runner.services.memory.Add(-s.memory)
	s.recent, s.memory = nil, 0
}

// stepAppends proposes the appends that nothing has overtaken. It reports whether it has given the replica work.
func (s *server) stepAppends() (worked bool) {
	if s.recent == nil {
		return false
	}
	worked, reads := s.extendRecent(), s.runner.host.Replica().Reads()
	for len(s.passed) > 0 && s.recent.Next() == reads.ProposedEnd() {
		c := s.passed[0]
		s.passed[0], s.passed = nil, s.passed[1:]
		if retryAt, unchanged := s.recent.Unchanged(c.Request, c.position); !unchanged {
			s.retry(c, retryAt)
			continue
		}
		s.propose(c)
		s.release(c)
		worked = true
	}
	if s.recent == nil {
		return worked
	}
	if len(s.passed) == 0 {
		s.recent.Forget(min(s.indexer.position(), slices.Min(append(s.lookups, s.recent.Next()))))
	}
	s.runner.services.memory.Add(s.recent.MemoryBytes() - s.memory)
	s.memory = s.recent.MemoryBytes()
	return worked
}

// extendRecent adds what the leader has proposed since the last call. It reports whether there was anything.
func (s *server) extendRecent() (worked bool) {
	reads := s.runner.host.Replica().Reads()
	for left := recentBytesATurn; s.recent.Next() < reads.ProposedEnd() && !s.resumed; worked = true {
		if left <= 0 {
			s.resumed = true
			s.runner.host.Resumer()(func() { s.resumed = false })
			break
		}
		batches, ok := reads.Proposed(s.recent.Next(), left)
		switch committed := reads.Bounds().HighWatermark; {
		case !ok && s.recent.Next() < committed:
			s.recent.Forget(committed)
		case len(batches) == 0:
			s.recent.Forget(reads.ProposedEnd())
		}
		for i := 0; i < len(batches) && left > 0; i++ {
			base, _, _ := batch.Offsets(batches[i])
			left -= s.recent.Add(batches[i], base)
		}
	}
	return worked
}

// propose passes an append to the replica, which responds.
func (s *server) propose(c *call) {
	replica := s.runner.host.Replica()
	base := replica.Reads().ProposedEnd()
	replica.Produce(partitions.Produce{
		Request: c.number, Batch: c.Batch, Acks: partitions.AcksQuorum, ExpectEnd: base, Renamed: c.Renamed,
		Placement: c.Placement,
	}, s.runner.host.Moment())
	if s.recent != nil && s.recent.Next() == base && replica.Reads().ProposedEnd() > base {
		s.recent.Add(c.Batch, base)
	}
}
