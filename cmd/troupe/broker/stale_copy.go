package broker

import (
	"fmt"
	"slices"

	"troupe/membership"
	"troupe/partitions/catalog"
	"troupe/wal/directory"
)

// staleCopyError stops a broker whose data directory is not the one that the cluster knows.
type staleCopyError struct {
	directory string
	reason    string
}

// Error gives the reason and the remedy. No broker can be certain which of two directories the
// operator regards as the original, so the remedy never discards one.
func (e *staleCopyError) Error() string {
	return fmt.Sprintf("this data directory is a copy or is out of date: %s. No records were changed. To continue, run the "+
		"broker on its most recent directory only. If %s is the most recent one, keep it and see `troupe "+
		"cluster readmit --help`", e.reason, e.directory)
}

// Unwrap returns membership.ErrTwin.
func (e *staleCopyError) Unwrap() error { return membership.ErrTwin }

// stopAsCopy stops the broker. If it is certain that the directory is a copy, close marks it.
func (b *service) stopAsCopy(reason error, certain bool) {
	stale := &staleCopyError{directory: b.config.Data.Directory, reason: reason.Error()}
	if certain {
		b.stale.CompareAndSwap(nil, stale)
	}
	b.stop(stale)
}

// markIfCopy marks the directory if the broker stopped as a copy. Every start raises the incarnation,
// so a copy in a restart loop would otherwise be accepted in the end.
func (b *service) markIfCopy() {
	stale := b.stale.Load()
	if stale == nil || b.cluster == nil {
		return
	}
	// Markers require the feature level catalog.Operations. A copy's catalog is outdated, so the
	// level comes from gossip.
	if slices.ContainsFunc(b.cluster.View().Members(), func(m membership.Member) bool {
		return m.Level < catalog.Operations || m.HoldsLevel
	}) {
		return
	}
	if err := b.directory.SetMarker(directory.Refused, stale.reason); err != nil {
		b.log.Error("cannot mark the data directory as a copy; do not start a broker on this directory again", "reason",
			err)
	}
}

// checkNotRefused returns an error if an earlier start marked the directory as a copy.
func (b *service) checkNotRefused() error {
	reason, refused, err := b.directory.Marker(directory.Refused)
	switch {
	case err != nil:
		return CannotOpen(b.config.Data.Directory, err)
	case refused:
		return &staleCopyError{directory: b.config.Data.Directory, reason: "at an earlier start, " + reason}
	}
	return nil
}
