package tiering

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"troupe/actors/internal/bucket"
	"troupe/actors/internal/env"
	"troupe/partitions"
	"troupe/partitions/replica"
	"troupe/partitions/tier"
)

// newerManifest returns the newest listed manifest after the committed one, except for this leader's own.
func (t *task) newerManifest() (m tier.Listed, found bool) {
	for _, m := range slices.Backward(t.listing.Manifests) {
		if m.Name.Term != t.term || !t.wrote(m.Name) {
			return m, m.Name.After(t.state.Name)
		}
	}
	return m, false
}

// checkNewer finds out whether the partition is behind its objects.
func (t *task) checkNewer() {
	listed, found := t.newerManifest()
	if !found {
		t.checkManifest()
		return
	}
	t.downloadManifest(listed, func(m *tier.Manifest, state tier.State, err error) {
		if err != nil {
			t.fail(fmt.Errorf("%w; it is newer than the committed manifest, so restore or delete it", err))
			return
		}
		a := &adoption{task: t, newer: t.listing.Uploaded(m), view: state}
		a.judge()
	})
}

// adoption is the part of a sweep that deals with a newer manifest. That is usually an upload that an
// earlier leader has abandoned. Otherwise it was committed by replicas that are lost, or by the cluster
// that this one is a copy of.
type adoption struct {
	*task
	newer *tier.Manifest
	view  tier.State // for reads of newer
	// extends is set if newer can have followed the committed manifest, and abandoned if nothing shows that
	// it was committed.
	extends, abandoned bool
}

func (a *adoption) judge() {
	m, tiering, end := a.newer, a.r.tiering(), a.r.host.Replica().Reads().Bounds().HighWatermark
	var added int
	added, a.extends = m.Extends(a.state)
	// A commit deletes the previous manifest, and from level 16 on the first is empty: see startTask.
	replaced := !a.listing.HasManifest(a.state) || a.state.IsZero() && added > 0 && m.Name.Owner() > 0
	a.abandoned = !replaced && added <= 1 && tiering.Holds(m.End) && m.Start <= a.logStart()
	earlier := m.Name.Term < a.term && m.Name.Owner() <= a.tenure.Owner
	// The operator has accepted a loss in a recovery or a repair, and the bucket reduces it.
	lost := m.End <= end && (tiering.RecoveredSince(m.Name) || !tiering.Holds(m.End))
	switch {
	case a.abandoned && a.wrote(m.Name) && !tiering.RecoveredSince(m.Name):
		a.checkManifest()
	case a.extends && earlier && lost && tiering.Covers(a.listing.WithGaps(m), m.Start):
		a.compared = math.MaxInt64 // local records that differ were never committed
		a.adopt()
	case a.extends && a.wrote(m.Name) && m.End == a.state.End && m.Start <= a.logStart() && a.denied == nil:
		a.adopt() // an earlier leader has rebuilt it
	case a.abandoned && m.Name.Owner() < a.tenure.Owner || a.repair.adopts():
		a.compareRecords()
	default:
		a.behind()
	}
}

// compareRecords finds out whether the log has the same records as the newer manifest.
func (a *adoption) compareRecords() {
	sample, same := a.r.tiering().Sample(a.newer.End), false
	read := func(state *tier.State, work func(partitions.Log) error, next func()) {
		a.r.Read(&Read{
			Kind: env.WorkBackground, Name: "compare records", Wait: slowTaskTime, state: state, Work: work,
			Done: func(err error) {
				if a.r.host.NoteDamage(err); errors.Is(err, partitions.ErrOffsetOutOfRange) {
					err = errTaskObsolete // retention has deleted the records meanwhile
				}
				a.resume(err, next)
			},
		})
	}
	read(nil, sample.Take, func() {
		read(&a.view, func(log partitions.Log) (err error) {
			same, err = sample.Matches(log)
			return err
		}, func() { a.resolve(sample, same) })
	})
}

// resolve decides once the records are compared.
func (a *adoption) resolve(sample *replica.TierSample, same bool) {
	a.compared = sample.Until
	switch {
	case same && a.abandoned: // the log has its records, and its leader may still delete it
		a.checkManifest()
	case !a.repair.adopts():
		a.behind()
	case !a.r.tiering().Unused(a.tenure.Owner).After(a.newer.Name):
		a.endSweep(errors.New("the bucket has lost the claims of earlier takeovers; repeat `troupe tier takeover`"),
			math.MaxInt64, true)
	case same && a.extends && a.r.tiering().Covers(a.listing.WithGaps(a.newer), 0):
		a.adopt()
	case a.repair.allows(partitions.TierKeepBucket):
		a.compared = math.MaxInt64
		a.adopt()
	case a.repair.allows(partitions.TierKeepLocal):
		a.keepLocal()
	default:
		a.endSweep(fmt.Errorf("this cluster has records below offset %d that the bucket, which ends at offset %d, does "+
			"not have; choose with `troupe tier takeover --keep bucket` or `--keep local`",
			max(sample.From, sample.Until), a.newer.End), math.MaxInt64, true)
	}
}

func (a *adoption) adopt() {
	if a.settings.Discard { // the local records would be deleted with the tiered ones
		a.keepLocal()
		return
	}
	m := a.newer.Through(max(a.newer.End, a.state.End))
	a.replace(m, fmt.Sprintf("adopted a newer manifest, which moves the tier end from offset %d to %d", a.state.End, m.End))
}

// keepLocal commits the partition's own segments again, so that no manifest is newer.
func (a *adoption) keepLocal() {
	change := fmt.Sprintf("left the segments after offset %d as orphans", a.state.End)
	switch {
	case a.extends:
		a.replace(a.newer.Through(a.state.End), change)
	case a.listing.HasManifest(a.state) || !a.needsManifest():
		a.loadManifest(func() { a.replace(a.manifest, change) })
	default:
		a.rebuild("is missing")
	}
}

// behind stops the partition's uploads and deletes.
func (a *adoption) behind() {
	a.r.config.Access.NoteBehind()
	a.endSweep(fmt.Errorf("%w: the bucket has a newer manifest than this partition (%s, up to offset %d), so its data "+
		"directories are an old copy; if they replace the original, run `troupe tier takeover`",
		bucket.ErrNotOwner, a.at.URL(a.at.ManifestKey(a.newer.Name)), a.newer.End), math.MaxInt64, true)
}
