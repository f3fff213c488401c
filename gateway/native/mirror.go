package native

import (
	"errors"
	"slices"

	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// mirrorPhase returns the value of MetadataTopic.Mirror.
func mirrorPhase(t *catalog.Topic) string {
	if !t.Restore.Mirror || t.Restore.Phase == catalog.RestoreConfirmed {
		return ""
	}
	return restorePhases[t.Restore.Phase]
}

// mirrorNotices reports mirrors that were cut over but not confirmed. A mirror before its cut-over
// needs no advice: in a standby cluster it is the normal state.
func mirrorNotices(state *catalog.State) []string {
	var names []string
	for t := range state.Topics.Values() {
		if mirrorPhase(t) == protocol.RestoreLoaded {
			names = append(names, string(t.Name))
		}
	}
	if len(names) == 0 {
		return nil
	}
	return []string{"retention is suspended for migrated topics (" + someNames(names) +
		"): once their clients work, run `troupe restore confirm`"}
}

// errNotLoading returns the error for a RestoreRecords request to a topic that is not loading.
func errNotLoading(about string, t *catalog.Topic) *protocol.Error {
	if t.Restore.Mirror {
		return protocol.NewError(protocol.CodeInvalidRequest, "%s: the mirror has been cut over", about)
	}
	return protocol.NewError(protocol.CodeInvalidRequest, "%s: the topic is not being restored", about)
}

// mayFollowCutover reports whether the results of a range that ends at next could be due to a
// cut-over. If each part was appended and the log ends with the last, they are not.
func mayFollowCutover(results []partitions.ProduceAnswer, next id.Offset) bool {
	return slices.ContainsFunc(results, func(a partitions.ProduceAnswer) bool {
		return a.Duplicate || errors.Is(a.Err, partitions.ErrInvalidBatch) || a.HighWatermark > next
	})
}

// unlessCutOver calls respond if a mirror is still loading in the newest catalog, and otherwise
// rejects the call. It protects against a stale catalog on both this broker and the leader: clients
// write only after the cut-over is committed, so all that the log held before this check was copied.
func (s *Session) unlessCutOver(c call, about string, topic id.TopicID, respond func()) {
	s.broker.Refresh(func(err error) {
		switch t := s.broker.Catalog().Topics.At(topic); {
		case err != nil:
			c.reject(s.clientError(about, err))
		case t == nil:
			c.reject(s.clientError(about, partitions.ErrUnknownTopic))
		case !t.Restore.Mirroring():
			c.reject(errNotLoading(about, t))
		default:
			respond()
		}
	})
}
