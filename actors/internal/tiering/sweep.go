package tiering

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"troupe/actors/internal/bucket"
	"troupe/actors/internal/env"
	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/tier"
)

// rebuild replaces the committed manifest, which has a fault, by the cached copy or from the footers of
// its segments. The sweep has made sure that no newer one exists.
func (t *task) rebuild(fault string) {
	lost := t.at.URL(t.at.ManifestKey(t.state.Name)) + " " + fault
	stop := func(why error, remedy string) {
		t.endSweep(fmt.Errorf("%s, and cannot be rebuilt: %v; %s", lost, why, remedy), t.state.End, true)
	}
	const giveUp = "restore the objects, or give up their records with `troupe tier repair --accept-loss`"
	gaps := t.repair.allows(partitions.TierRecordGaps, partitions.TierKeepLocal)
	view := t.r.config.Cache.View(t.at, t.state)
	switch cached, miss := view.Manifest(); {
	case int64(len(t.listing.Segments)) < t.state.Segments && !gaps:
		stop(tier.ErrIncomplete, giveUp)
		return
	case miss == nil || t.denied != nil:
		t.replace(cached, "uploaded the manifest again")
		return
	}
	t.readFooters(t.listing.Segments, func(footers []tier.Segment, _ []tier.Name) {
		var m *tier.Manifest
		var err error
		t.compute("rebuild manifest", func() { m, err = t.at.Rebuild(t.state, footers) }, func() {
			switch {
			case err == nil:
				t.replace(m, "rebuilt the manifest from its segments")
			case !errors.Is(err, tier.ErrIncomplete):
				stop(err, "restore the manifest, or move the wrong segments away and run `troupe tier repair`")
			case gaps:
				t.replace(m, fmt.Sprintf("rebuilt the manifest from %d of its %d segments, with gaps for the others",
					len(m.Segments), t.state.Segments))
			default:
				stop(err, giveUp)
			}
		})
	})
}

const (
	// maxProblemInterval is that time while the last one has found a problem.
	maxProblemInterval = 15 * time.Minute
	// maxExamined limits the surplus segments whose footers one sweep reads.
	maxExamined = 1024
)

// sweeps has the schedule and the last result of a leader's sweeps. A sweep lists the partition's
// objects, and compares them both ways with the committed state:
//
//	a newer manifest          adopt it, or stop (adopt.go)
//	no committed manifest     rebuild it, or stop (sweep.go)
//	missing segments          report them
//	surplus objects           delete them if they are provably garbage, and otherwise report them
//
// An upload that was abandoned may take effect late. So after a change of the leader or a failure,
// sweeps repeat at growing intervals.
type sweeps struct {
	at    time.Duration // monotonic time of the next one
	since time.Duration // monotonic time of the last restart

	// under is the tenure of the last sweep, or zero if that could not change the bucket. Nothing is
	// uploaded under another one.
	under bucket.Tenure
	// problem concerns the records below the offset until. If stopped is set, the bucket must not change.
	problem error
	until   id.Offset
	stopped bool
	// orphans are the surplus objects that stay.
	orphans []objectKey
}

// restart schedules a sweep now, and starts the intervals again.
func (s *sweeps) restart(now time.Duration) { s.at, s.since = now, now }

// soon schedules a sweep no later than a time.
func (s *sweeps) soon(at time.Duration) { s.at = min(s.at, at) }

// list sets t.listing, without the objects that wait for their deletion, and calls next.
func (t *task) list(next func()) {
	garbage := map[string]bool{}
	for _, key := range t.r.garbage.keys {
		garbage[key.at(t.at)] = true
	}
	var listed []tier.Object
	done := t.then(func() {
		t.compute("sort objects", func() {
			t.listing = t.at.ParseListing(slices.DeleteFunc(listed, func(o tier.Object) bool { return garbage[o.Key] }))
		}, next)
	})
	t.r.config.Store.List(t.at.Bucket, t.at.Prefix(), func(objects []tier.Object, err error) {
		listed = objects
		done(err)
	})
}

// compute runs work on the pool, and then calls next.
func (t *task) compute(name string, work, next func()) {
	t.r.host.RunJob(env.WorkBackground, name, func(env.Job) error {
		work()
		return nil
	}, func(err error) { t.resume(err, next) })
}

// confirmLeader calls next if the replica still leads, and the tenure is still the catalog's.
func (t *task) confirmLeader(next func()) {
	r := t.r
	confirmed := t.then(func() {
		r.confirm(func(settings partitions.TierSettings, err error) {
			if t.settings = settings; err != nil || !settings.Used || bucket.TenureOf(r.config.Router.Catalog()) != t.tenure {
				err = errTaskObsolete
			}
			t.resume(err, next)
		})
	})
	r.config.Router.ListOffsets(r.partition, partitions.ListOffsets{At: partitions.OffsetLatest}, func(a partitions.OffsetAnswer) {
		if a.Err != nil || a.Term != t.term {
			confirmed(errTaskObsolete)
		} else {
			confirmed(nil)
		}
	})
}

func (t *task) sweep() {
	t.sweeping, t.upload = true, false
	t.list(func() {
		l := t.listing
		if t.needsManifest() {
			t.r.config.Access.NoteSegments(len(l.Segments) > 0)
		}
		if _, newer := t.newerManifest(); !newer && len(l.Manifests) <= 1 && l.HasManifest(t.state) &&
			int64(len(l.Segments)) == t.state.Segments {
			t.checkManifest()
			return
		}
		// To a deposed leader, its successor's work looks like that of another cluster.
		t.confirmLeader(t.checkNewer)
	})
}

// needsManifest reports whether any record is read through the committed manifest.
func (t *task) needsManifest() bool { return t.state.Segments > 0 && t.state.End > t.logStart() }

// checkManifest continues a sweep that has found nothing to adopt.
func (t *task) checkManifest() {
	committed := tier.Listed{Name: t.state.Name, Size: int64(t.state.ManifestSize)}
	switch {
	case t.needsManifest() && !t.listing.HasManifest(t.state):
		t.rebuild("is missing")
	case t.needsManifest() && t.repair.pending():
		t.downloadManifest(committed, func(m *tier.Manifest, s tier.State, err error) {
			if t.manifest = m; err != nil || s != t.state {
				t.rebuild("is corrupt")
			} else {
				t.checkSegments()
			}
		})
	default:
		t.loadManifest(t.checkSegments)
	}
}

// checkSegments compares the listed segments with the committed manifest.
func (t *task) checkSegments() {
	if int64(len(t.manifest.Segments)) != t.state.Segments || !t.listing.HasManifest(t.state) { // it has no records
		t.replace(t.manifest, "")
		return
	}
	var missing []tier.Segment
	var surplus []tier.Listed
	logStart := t.logStart()
	t.compute("compare objects", func() {
		missing, surplus = t.listing.Missing(t.manifest, logStart), t.listing.Surplus(t.manifest)
	}, func() {
		switch {
		case len(missing) == 0:
			t.checkSurplus(surplus)
		case t.repair.allows(partitions.TierRecordGaps):
			t.replace(t.listing.WithGaps(t.manifest), fmt.Sprintf("recorded gaps for the missing segments (%d) between "+
				"offsets %d and %d", len(missing), missing[0].First, missing[len(missing)-1].Next-1))
		default: // a surplus segment may have the missing records
			t.endSweep(fmt.Errorf("%w; restore them, or give them up with `troupe tier repair --accept-loss`",
				t.describeMissing(missing)), missing[len(missing)-1].Next, false)
		}
	})
}

func (t *task) describeMissing(missing []tier.Segment) error {
	if len(missing) == 0 {
		return nil
	}
	s := missing[0]
	return fmt.Errorf("segments are missing or truncated (%d), starting with %s for offsets %d to %d",
		len(missing), t.at.URL(t.at.SegmentKey(s.Upload)), s.First, s.Next-1)
}

// wrote reports whether a name is one that this owner's leaders have used so far.
func (t *task) wrote(n tier.Name) bool {
	return n.Owner() == t.tenure.Owner && t.r.tiering().Unused(t.tenure.Owner).After(n)
}

// checkSurplus divides the objects that the manifest does not need into garbage and orphans. A segment is
// garbage only if this owner wrote it, and the partition holds its records or has deleted them.
func (t *task) checkSurplus(segments []tier.Listed) {
	var garbage, orphans []objectKey
	for _, m := range t.listing.Manifests {
		switch key := (objectKey{m.Name, true}); {
		case m.Name == t.state.Name:
		case t.state.Name.After(m.Name) || t.wrote(m.Name):
			garbage = append(garbage, key)
		default:
			orphans = append(orphans, key)
		}
	}
	var own []tier.Listed
	for _, s := range segments {
		if !t.wrote(s.Name) || t.repair.allows(partitions.TierClean) {
			orphans = append(orphans, objectKey{name: s.Name})
		} else if len(own) < maxExamined && t.denied == nil && !t.deferring {
			own = append(own, s)
		}
	}
	t.readFooters(own, func(footers []tier.Segment, unreadable []tier.Name) {
		waits := false
		for _, s := range footers {
			switch {
			case !t.r.tiering().Holds(s.Next):
				orphans = append(orphans, objectKey{name: s.Upload})
			case t.awaitsReplacement(s):
				waits = true
			default:
				garbage = append(garbage, objectKey{name: s.Upload})
			}
		}
		for _, name := range unreadable {
			orphans = append(orphans, objectKey{name: name})
		}
		t.dispose(garbage, orphans)
		t.endSweep(nil, 0, false)
		if waits || len(own) == maxExamined && len(garbage) > 0 {
			t.r.sweeps.soon(t.r.config.Broker.Now().Elapsed + t.r.config.Limits.TierSweepAfter)
		}
	})
}

// awaitsReplacement reports whether a segment that an earlier leader has abandoned must stay until the next
// upload. A disk snapshot may have its uncommitted entry, which a restore would commit. The restored
// partition then needs either this segment or a newer manifest.
func (t *task) awaitsReplacement(s tier.Segment) bool {
	return t.r.tiering().MayHaveBacklog() && s.Upload.Term < t.term && s.Next > max(t.state.End, t.logStart())
}

// dispose deletes the garbage, and reports the orphans unless the operator wants them deleted too.
func (t *task) dispose(garbage, orphans []objectKey) {
	r := t.r
	if t.denied != nil {
		return
	}
	if t.deferring { // a later sweep finds it again
		garbage = nil
	}
	if len(orphans) > 0 && t.repair.allows(partitions.TierClean) {
		t.report(fmt.Sprintf("deleted the orphans (%d)", len(orphans)))
		garbage, orphans = append(garbage, orphans...), nil
	}
	if len(orphans) > len(r.sweeps.orphans) {
		r.config.Broker.Logger().Warn("the bucket has objects that no manifest lists, and that may hold the only copy of records",
			"partition", r.config.Broker.Title(r.partition), "orphans", len(orphans), "first", t.at.URL(orphans[0].at(t.at)),
			"next", "they are kept; `troupe tier verify` lists them, and `troupe tier clean` deletes them")
	}
	r.sweeps.orphans = orphans
	r.deleteLater(t.at.Bucket, garbage...)
}

// replace commits a manifest in place of the committed one, and then sweeps again. change describes that
// for the operator, or is empty.
func (t *task) replace(m *tier.Manifest, change string) {
	if t.denied != nil {
		t.postponed = true
		t.endSweep(nil, 0, false)
		return
	}
	t.manifest, t.change = m, change
	t.update()
}

func (t *task) report(change string) {
	t.r.config.Broker.Logger().Warn("repaired tiered storage", "partition", t.r.config.Broker.Title(t.r.partition), "change", change)
	if t.repair.pending() {
		t.repair.changes = append(t.repair.changes, change)
	}
}

// endSweep stores the result of a sweep (see sweeps), and schedules the next one.
func (t *task) endSweep(problem error, until id.Offset, stopped bool) {
	r, s, now := t.r, &t.r.sweeps, t.r.config.Broker.Now().Elapsed
	s.under, s.problem, s.until, s.stopped = bucket.Tenure{}, problem, until, stopped
	if t.denied == nil {
		s.under = t.tenure
	}
	longest := bucket.MaxSweepInterval
	if problem != nil {
		longest = maxProblemInterval
	}
	s.at = now + min(max(3*(now-s.since), r.config.Limits.TierSweepAfter), longest)
	if !t.postponed {
		r.tiering().Checked()
	}
	t.repair.finish(problem)
	r.endTask(nil)
	r.publishProblem(now)
}
