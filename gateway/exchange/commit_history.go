package exchange

import (
	"slices"
	"time"

	"troupe/partitions/groups"
	"troupe/partitions/id"
)

const (
	// commitSeriesGap is how long after its last commit a client is assumed to be the only one that
	// commits to a partition. Until then, its next commit needs no read.
	commitSeriesGap = time.Minute
	// loggedCommits is how many commits of a series count as resets, because a tool may send several.
	loggedCommits = 10
	// maxCommitHistory is the number of offsets above which a commitHistory starts over.
	maxCommitHistory = 10_000
)

// commitHistory holds the last offsets that a connection has committed without being a member.
//
// A consumer that assigns its own partitions sends the same request as a tool that resets a group.
// What tells them apart is that the consumer keeps advancing its own commits.
type commitHistory struct {
	groups map[string]map[id.Partition]ownCommit
	size   int // offsets in groups
}

type ownCommit struct {
	offset id.Offset
	at     time.Duration // as Moment.Elapsed
	series int           // the commits in a row that have not lowered the offset, up to loggedCommits
}

// advance reports whether a request only advances a consumer's recent commits, and records it if so.
func (h *commitHistory) advance(q *groups.CommitOffsets, now time.Duration) bool {
	own := h.groups[q.Group]
	for _, o := range q.Offsets {
		last := own[o.Partition]
		if last.series < loggedCommits || o.Offset < last.offset || now-last.at > commitSeriesGap {
			return false
		}
	}
	for _, o := range q.Offsets {
		own[o.Partition] = ownCommit{o.Offset, now, loggedCommits}
	}
	return true
}

// continues reports whether each move either changes nothing or advances a consumer's own commit.
func (h *commitHistory) continues(group string, moves []offsetMove) bool {
	return !slices.ContainsFunc(moves, func(m offsetMove) bool {
		last := h.groups[group][m.partition]
		return m.implied || m.to < m.from || m.to > m.from && (last.series < loggedCommits || last.offset != m.from)
	})
}

func (h *commitHistory) add(group string, moves []offsetMove, now time.Duration) {
	if len(moves) == 0 {
		return
	}
	if h.groups == nil || h.size > maxCommitHistory {
		h.groups, h.size = map[string]map[id.Partition]ownCommit{}, 0
	}
	if h.groups[group] == nil {
		h.groups[group] = map[id.Partition]ownCommit{}
	}
	own := h.groups[group]
	h.size -= len(own)
	for _, m := range moves {
		last := own[m.partition]
		if m.to < last.offset || m.from != last.offset && now-last.at > commitSeriesGap {
			last.series = 0
		}
		own[m.partition] = ownCommit{m.to, now, min(last.series+1, loggedCommits)}
	}
	h.size += len(own)
}

func (h *commitHistory) forget(group string) {
	h.size -= len(h.groups[group])
	delete(h.groups, group)
}
