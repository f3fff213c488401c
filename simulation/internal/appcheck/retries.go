package appcheck

import (
	"fmt"
	"slices"
)

// retriedBy reports whether a later send of an equal record can be a retry of s.
func (s *send) retriedBy(later *send) bool {
	return s != later && s.connection.process == later.connection.process &&
		(!s.confirmed() || s.connection != later.connection)
}

// attempts returns the sends of a record that can have appended it.
func (l *partitionLog) attempts(digest uint64) []*send {
	return slices.DeleteFunc(slices.Clone(l.sends[digest]), (*send).void)
}

// repeaters returns the programs that have sent equal records to a partition on purpose. Their
// retries cannot be told from new records.
func (l *partitionLog) repeaters() map[string]bool {
	names := map[string]bool{}
	for digest, sends := range l.sends { // any order: a union
		if len(sends) < 2 {
			continue
		}
		last := map[*observer]*send{}
		for _, s := range l.attempts(digest) {
			if previous := last[s.connection]; previous != nil && !previous.retriedBy(s) {
				names[s.connection.process.name] = true
			}
			last[s.connection] = s
		}
	}
	return names
}

// checkRetries finds records that are in the log twice because their producer retried a request.
func (l *partitionLog) checkRetries(r *report) {
	repeaters, first := l.repeaters(), map[uint64]*record{}
	for i := range l.records {
		copied := &l.records[i]
		if copied.hidden || len(l.sends[copied.digest]) < 2 {
			continue
		}
		original := first[copied.digest]
		if original == nil {
			first[copied.digest] = copied
			continue
		}
		sends := l.attempts(copied.digest)
		if !allRetries(sends) || repeaters[sends[0].connection.process.name] {
			continue
		}
		retry := sends[len(sends)-1]
		if copied.tombstone && retry.follows(sends[0]) {
			continue // the same key was deleted again
		}
		r.add(anomaly{
			kind: AppendedTwice, severity: duplicates, at: retry.received.at, log: l, offset: copied.offset,
			message: func() string {
				how := "without idempotence"
				if retry.header.Idempotent() {
					how = "with a new producer ID or sequence number"
				}
				return fmt.Sprintf("%s is a copy of offset %d: %s sent the record at %v, and retried at %v %s",
					l.describe(copied.offset), original.offset, retry.connection.process.name,
					sends[0].received, retry.received, how)
			},
		})
	}
}

// allRetries reports whether there are several sends, and each can be a retry of the one before.
func allRetries(sends []*send) bool {
	for i := 1; i < len(sends); i++ {
		if !sends[i-1].retriedBy(sends[i]) {
			return false
		}
	}
	return len(sends) > 1
}
