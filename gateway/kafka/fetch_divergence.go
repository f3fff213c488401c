package kafka

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/exchange"
	"troupe/partitions"
	"troupe/partitions/id"
)

// divergence says where the log departs from what a client has read: at the end of this epoch. It ends
// a part like an error, but the client gets no error code.
type divergence struct {
	epoch int32
	end   int64
}

func (d divergence) Error() string {
	return fmt.Sprintf("leader epoch %d ends at offset %d", d.epoch, d.end)
}

// epochCheck compares a part's offset with the end of the epoch that the client last read from.
type epochCheck struct {
	part        *exchange.FetchPart
	topic       string
	lastFetched int32
	found       divergence // the newest epoch that is not above lastFetched
}

// mayDiverge reports whether the result of a read leaves open that the client has read another log.
// Most clients name no epoch, and the others usually the leader's.
func mayDiverge(p *exchange.FetchPart, lastFetched int32) bool {
	switch {
	case lastFetched <= 0: // see hasEpoch
		return false
	case p.Err == nil || len(p.Batches) > 0:
		return id.Term(lastFetched) != p.Term
	}
	return errors.Is(p.Err, partitions.ErrOffsetOutOfRange) && p.Offset > p.HighWatermark
}

// epochChecks returns a check for each part that may diverge.
func (a *fetchResponse) epochChecks() (checks []epochCheck) {
	add := func(part int, topic string, lastFetched int32) {
		if p := &a.parts[part]; mayDiverge(p, lastFetched) {
			checks = append(checks, epochCheck{part: p, topic: topic, lastFetched: lastFetched})
		}
	}
	if f := a.session; f != nil {
		f.session.mu.Lock()
		defer f.session.mu.Unlock()
		for i, p := range f.members {
			add(i, p.topic.knownAs, p.lastFetchedEpoch)
		}
		return checks
	}
	part := 0
	for i := range a.request.Topics {
		t := &a.request.Topics[i]
		for j := range t.Partitions {
			add(part, t.Topic, t.Partitions[j].LastFetchedEpoch)
			part++
		}
	}
	return checks
}

// findDivergence replaces the result of each part whose offset does not belong to its LastFetchedEpoch,
// and then calls done. Epochs end where OffsetForLeaderEpoch says.
func (s *Session) findDivergence(seen exchange.CatalogView, checks []epochCheck, done func()) {
	if len(checks) == 0 {
		done()
		return
	}
	extensions := make([]epochExtension, len(checks))
	all := exchange.NewGather(len(checks), func() {
		s.extendEpochs(extensions, func() {
			for _, k := range checks {
				if k.found.epoch >= 0 && (k.found.epoch < k.lastFetched || k.found.end < int64(k.part.Offset)) {
					k.part.Err, k.part.Batches = k.found, nil
				}
			}
			done()
		})
	})
	for i := range checks {
		k, p := &checks[i], checks[i].part
		q := kmsg.OffsetForLeaderEpochRequestTopicPartition{
			Partition: p.Partition.Number, CurrentLeaderEpoch: anyEpoch, LeaderEpoch: k.lastFetched,
		}
		s.epochEnd(seen, k.topic, q, func(epoch int32, end, highWatermark id.Offset, err error) {
			k.found = divergence{epoch, int64(end)}
			switch {
			case err != nil:
				p.Err, p.Batches = err, nil
			case epoch < 0: // a quorum has confirmed that the epoch has not begun
				p.Err, p.Batches = partitions.ErrOffsetOutOfRange, nil
			case end < min(p.Offset, highWatermark):
				extensions[i] = epochExtension{p.Partition, &k.found.end}
			}
			all.Done()
		})
	}
}
