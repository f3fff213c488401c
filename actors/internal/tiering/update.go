package tiering

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"troupe/actors/internal/bucket"
	"troupe/actors/internal/env"
	"troupe/actors/internal/slots"
	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/replica"
	"troupe/partitions/tier"
)

// task is one change of a partition's manifest, or one sweep (sweep.go), which may end with one.
// Its methods run in the partition's actor. A change goes through these steps, of which those for a
// segment are skipped if it only drops expired ones:
//
//	load manifest ──► wait for slot ──► pack ──► put segment ──► put manifest ──► confirm ──► propose ──► applied
type task struct {
	r      *Runner
	term   id.Term
	at     tier.Location
	state  tier.State // the committed one
	upload bool       // a segment is due
	tenure bucket.Tenure
	denied error // from Access.MayChange; if it is not nil, the task only reads
	// deferring is set while no segment may be deleted: see tier.Deferral.
	deferring bool

	sweeping  bool
	repair    *repair // that the sweep carries out, or nil
	listing   tier.Listing
	settings  partitions.TierSettings // as of confirmLeader
	compared  id.Offset               // see Tiering.Adopt
	change    string                  // what the sweep repairs, or empty
	postponed bool                    // it would have changed the manifest, but was denied

	manifest *tier.Manifest // that of state once it is loaded, or the one that replaces it
	name     tier.Name
	added    *tier.Segment
	next     *tier.Manifest
	// written has the keys that may exist and that no entry names.
	written []objectKey

	putSince   time.Duration // monotonic time at which the running Put began, or 0
	awaitsSlot bool
	proposed   id.Index // the entry that it waits for, or 0
	updated    bool     // it has done what a change is for
}

// then returns a completion that may be called on any goroutine, and passes on to resume.
func (t *task) then(next func()) func(error) {
	resume := t.r.host.Resumer()
	return func(err error) { resume(func() { t.resume(err, next) }) }
}

// resume calls next, unless a step has failed or the term has ended.
func (t *task) resume(err error, next func()) {
	switch {
	case t.r.task != t:
	case !t.r.leadsIn(t.term):
		t.fail(errTaskObsolete)
	case err != nil:
		t.fail(err)
	default:
		next()
	}
}

func (t *task) fail(err error) {
	if errors.Is(err, errTaskObsolete) { // otherwise the store is probably down, and a sweep follows
		t.r.deleteLater(t.at.Bucket, t.written...)
	}
	t.r.endTask(err)
}

// poll continues a task that waits for something other than a completion.
func (t *task) poll() {
	r := t.r
	switch {
	case !t.awaitsSlot && t.proposed == 0:
	case !r.leadsIn(t.term):
		t.fail(errTaskObsolete)
	case t.awaitsSlot && r.config.Uploads.Holds(r.replica):
		t.awaitsSlot = false
		t.startPacking()
	case t.proposed != 0 && r.host.Replica().RaftStatus().Applied >= t.proposed:
		t.applied()
	}
}

func (t *task) logStart() id.Offset { return t.r.host.Replica().Reads().Bounds().LogStart }

// expiredBefore returns the offset below which the next manifest omits segments.
func (t *task) expiredBefore() id.Offset {
	if t.deferring && t.state.Segments < tier.MaxDeferredSegments {
		return t.state.Start
	}
	return t.logStart()
}

// loadManifest gets the committed manifest, and then calls next. If that is lost and all its records are
// deleted, an empty one takes its place.
func (t *task) loadManifest(next func()) {
	view := t.r.config.Cache.View(t.at, t.state)
	manifest, miss := view.Manifest()
	if t.manifest = manifest; miss == nil {
		next()
		return
	}
	loaded, needed := t.then(next), t.needsManifest()
	t.r.config.Cache.Wait(miss, func(p *tier.Part, err error) {
		switch s := &t.state; {
		case err == nil:
			view.Cache = pinnedParts{view.Cache, []*tier.Part{p}}
			t.manifest, _ = view.Manifest()
		case !needed && (errors.Is(err, fs.ErrNotExist) || errors.Is(err, tier.ErrCorrupt)):
			t.manifest, err = &tier.Manifest{Partition: t.at.Partition, Name: s.Name, Start: s.End, End: s.End}, nil
		case errors.Is(err, tier.ErrCorrupt):
			err = fmt.Errorf("%w; `troupe tier repair` rebuilds it", err)
		}
		loaded(err)
	})
}

// update starts the change, once the manifest is loaded.
func (t *task) update() {
	r := t.r
	name, ok := r.tiering().NextNameFor(t.tenure.Owner)
	for ok && slices.ContainsFunc(r.sweeps.orphans, func(k objectKey) bool { return k.name == name }) {
		name, ok = r.tiering().NextNameFor(t.tenure.Owner)
	}
	switch t.name = name; {
	case !ok:
		t.fail(errTaskObsolete)
	case t.upload:
		t.awaitsSlot = true
		r.config.Uploads.Request(r.replica, r.host.Self(), slots.UrgentNone)
	default:
		t.putManifest()
	}
}

func (t *task) startPacking() {
	if u := t.r.tiering().StartUpload(t.r.config.Broker.Now()); u != nil {
		t.pack(u)
	} else {
		t.fail(errTaskObsolete)
	}
}

// pack runs the next step of an upload on the pool.
func (t *task) pack(u *replica.TierUpload) {
	r, done := t.r, false
	r.host.RunJob(env.WorkCompact, "pack segment", func(j env.Job) (err error) {
		done, err = u.Step(j.Log)
		return err
	}, func(err error) {
		r.host.NoteDamage(err)
		if r.host.RebuildAborted(err) {
			return
		}
		if errors.Is(err, partitions.ErrOffsetOutOfRange) || errors.Is(err, partitions.ErrNotReady) {
			err = errTaskObsolete // retention has deleted the records meanwhile
		}
		t.resume(err, func() {
			if done {
				t.putSegment(u)
			} else {
				t.pack(u)
			}
		})
	})
}

func (t *task) putSegment(u *replica.TierUpload) {
	segment, data := u.Result()
	if data == nil {
		t.r.tiering().Skip(u)
		t.r.endTask(nil)
		return
	}
	t.added = &tier.Segment{Upload: t.name, Segment: segment}
	t.put(objectKey{name: t.name}, data, func() {
		t.r.config.Uploads.Release(t.r.replica)
		t.putManifest()
	})
}

func (t *task) put(key objectKey, data []byte, next func()) {
	// A task that has started may outlast the grant, because its keys are its own.
	if current, denied := t.r.config.Access.MayChange(); current != t.tenure || errors.Is(denied, bucket.ErrNotOwner) {
		t.fail(errTaskObsolete)
		return
	}
	t.written = append([]objectKey{key}, t.written...) // a manifest is deleted before its segment
	t.putSince = max(1, t.r.config.Broker.Now().Elapsed)
	t.r.config.Store.Put(t.at.Bucket, key.at(t.at), data, t.r.puts.track(t.r.replica, t.then(func() {
		t.putSince = 0
		next()
	})))
}

func (t *task) putManifest() {
	var data []byte
	var state tier.State
	start := t.expiredBefore()
	t.r.host.RunJob(env.WorkCompact, "encode manifest", func(env.Job) error {
		t.next = t.manifest.Next(t.name, start, t.added)
		data, state = t.next.Encode()
		return nil
	}, func(err error) {
		t.resume(err, func() { t.put(objectKey{t.name, true}, data, func() { t.confirm(state) }) })
	})
}

// confirm proposes the state, unless the bucket is changing, or the state adds a segment after uploads were
// turned off. Those records would be deleted with the other tiered ones.
func (t *task) confirm(state tier.State) {
	t.r.confirm(func(settings partitions.TierSettings, err error) {
		switch s := t.r.config.Router.Catalog(); {
		case err != nil:
			err = fmt.Errorf("cannot confirm the topic's settings: %w", err)
		case bucket.TenureOf(s) != t.tenure || s.Ownership.Frozen != 0 || t.added != nil && !settings.Upload:
			err = errTaskObsolete
		}
		t.resume(err, func() { t.propose(state) })
	})
}

func (t *task) propose(state tier.State) {
	var index id.Index
	var err error
	if now := t.r.config.Broker.Now(); t.sweeping {
		index, err = t.r.tiering().Adopt(state, t.compared, now)
	} else {
		index, err = t.r.tiering().Propose(state, now)
	}
	if err != nil {
		if errors.Is(err, partitions.ErrTransactionState) {
			t.repair.finish(errors.New("the bucket's records cannot be adopted during a transaction; repeat the " +
				"command once `troupe transaction list` shows none"))
		}
		t.fail(errTaskObsolete)
		return
	}
	t.proposed, t.written = index, nil // the next leader may commit the entry
	t.r.host.CarryOut()
}

// applied ends a task whose entry is applied, and deletes what the new manifest has replaced.
func (t *task) applied() {
	r := t.r
	if r.tiering().State().Name != t.name {
		r.endTask(errors.New("the upload was not applied, because the partition has compacted records"))
		return
	}
	r.config.Cache.ReplaceManifest(t.manifest, t.next)
	if t.added != nil {
		r.config.Access.NoteUpload(t.added.Size)
	}
	var garbage []objectKey
	if !t.state.IsZero() {
		garbage = append(garbage, objectKey{t.state.Name, true})
	}
	for _, s := range t.manifest.Segments {
		if s.Next > t.next.Start {
			break
		}
		garbage = append(garbage, objectKey{name: s.Upload})
	}
	r.deleteLater(t.at.Bucket, garbage...)
	if t.sweeping || int64(len(t.manifest.Segments)) != t.state.Segments {
		r.sweeps.restart(r.config.Broker.Now().Elapsed)
	}
	if t.change != "" {
		t.report(t.change)
	}
	t.updated = true
	r.endTask(nil)
}
