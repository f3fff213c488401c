package actors

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"time"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/tier"
)

// tierTask is one change of a partition's manifest, or one listing of its objects (tier_sweep.go).
// Its methods run in the partition's actor. A change goes through these steps, of which those for a
// segment are skipped if it only drops expired ones:
//
//	load manifest ──► wait for slot ──► pack ──► put segment ──► put manifest ──► confirm ──► propose ──► applied
type tierTask struct {
	r      *tierRunner
	term   id.Term
	at     tier.Location
	state  tier.State // the committed one
	upload bool       // a segment is due

	manifest *tier.Manifest // that of state, once it is loaded
	name     tier.Name
	added    *tier.Segment
	next     *tier.Manifest
	// written has the keys that may exist and that no entry names.
	written []string

	putSince   time.Duration // monotonic time at which the running Put began, or 0
	awaitsSlot bool
	proposed   id.Index // the entry that it waits for, or 0
	updated    bool     // it has done what a change is for
}

// then returns a completion that may be called on any goroutine, and passes on to resume.
func (t *tierTask) then(next func()) func(error) {
	resume := t.r.host.resumer()
	return func(err error) { resume(func() { t.resume(err, next) }) }
}

// resume calls next, unless a step has failed or the term has ended.
func (t *tierTask) resume(err error, next func()) {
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

func (t *tierTask) fail(err error) {
	if errors.Is(err, errTaskObsolete) { // otherwise the store is probably down, and a sweep follows
		t.r.deleteLater(t.at, t.written)
	}
	t.r.endTask(err)
}

// poll continues a task that waits for something other than a completion.
func (t *tierTask) poll() {
	r := t.r
	switch {
	case !t.awaitsSlot && t.proposed == 0:
	case !r.leadsIn(t.term):
		t.fail(errTaskObsolete)
	case t.awaitsSlot && r.tiers.uploads.holds(r.replica):
		t.awaitsSlot = false
		t.startPacking()
	case t.proposed != 0 && r.host.active().replica.RaftStatus().Applied >= t.proposed:
		t.applied()
	}
}

// loadManifest gets the committed manifest, and then calls next.
func (t *tierTask) loadManifest(next func()) {
	view := t.r.tiers.cache.View(t.at, t.state)
	manifest, miss := view.Manifest()
	if t.manifest = manifest; miss == nil {
		next()
		return
	}
	loaded, missing := t.then(next), t.then(func() { t.list(t.replaceManifest) })
	t.r.tiers.cache.Wait(miss, func(p *tier.Part, err error) {
		if errors.Is(err, fs.ErrNotExist) {
			missing(nil)
			return
		}
		if err == nil {
			view.Cache = pinnedParts{view.Cache, []*tier.Part{p}}
			t.manifest, _ = view.Manifest()
		}
		loaded(err)
	})
}

// replaceManifest replaces a committed manifest that is not in the bucket. After a lossy recovery, the
// lost replicas may have committed a later one and deleted it. Otherwise a cached copy is uploaded.
func (t *tierTask) replaceManifest(listed []tier.Object) {
	t.upload = false
	switch o, found := t.at.Successor(listed, t.state.Name, t.term); {
	case found:
		t.r.tiers.store.Get(t.at.Bucket, o.Key, 0, o.Size, func(body io.Reader) error {
			data := make([]byte, o.Size)
			if _, err := io.ReadFull(body, data); err != nil {
				return err
			}
			return t.adopt(o.Key, data)
		}, t.then(t.update))
	case t.manifest != nil:
		t.update()
	default:
		t.fail(fmt.Errorf("%s does not exist; check this broker's endpoint, and restore the object if it was "+
			"deleted; to give up the tiered records, delete those below offset %d",
			t.at.URL(t.at.ManifestKey(t.state.Name)), t.state.End))
	}
}

// adopt takes the segments below the tier end from a later manifest.
func (t *tierTask) adopt(key string, data []byte) error {
	m, _, err := tier.ParseManifest(data)
	if err == nil && (m.Partition != t.at.Partition || t.at.ManifestKey(m.Name) != key) {
		err = tier.ErrCorrupt
	}
	if err != nil {
		return fmt.Errorf("the store returned wrong bytes for %s: %w", t.at.URL(key), err)
	}
	t.manifest = m.Through(t.state.End)
	return nil
}

// update starts the change, once the manifest is loaded.
func (t *tierTask) update() {
	r := t.r
	var ok bool
	switch t.name, ok = r.tiering().NextName(); {
	case !ok:
		t.fail(errTaskObsolete)
	case t.upload:
		self, _ := r.host.ref()
		t.awaitsSlot = true
		r.tiers.uploads.request(r.replica, self, urgentNone)
	default:
		t.putManifest()
	}
}

func (t *tierTask) startPacking() {
	if u := t.r.tiering().StartUpload(t.r.seams.Clock.Now()); u != nil {
		t.pack(u)
	} else {
		t.fail(errTaskObsolete)
	}
}

// pack runs the next step of an upload on the pool.
func (t *tierTask) pack(u *partitions.TierUpload) {
	r, done := t.r, false
	r.host.runJob(WorkCompact, "pack segment", func(j job) (err error) {
		done, err = u.Step(j.log)
		return err
	}, func(err error) {
		r.host.noteDamage(err)
		if r.host.rebuildAborted(err) {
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

func (t *tierTask) putSegment(u *partitions.TierUpload) {
	segment, data := u.Result()
	if data == nil {
		t.r.tiering().Skip(u)
		t.r.endTask(nil)
		return
	}
	t.added = &tier.Segment{Upload: t.name, Segment: segment}
	t.put(t.at.SegmentKey(t.name), data, func() {
		t.r.tiers.uploads.release(t.r.replica)
		t.putManifest()
	})
}

func (t *tierTask) put(key string, data []byte, next func()) {
	t.written = append([]string{key}, t.written...) // a manifest is deleted before its segment
	t.putSince = max(1, t.r.seams.Clock.Now().Elapsed)
	t.r.tiers.store.Put(t.at.Bucket, key, data, t.r.tiers.puts.track(t.r.replica, t.then(func() {
		t.putSince = 0
		next()
	})))
}

func (t *tierTask) putManifest() {
	var data []byte
	var state tier.State
	logStart := t.r.host.active().replica.Bounds().LogStart
	t.r.host.runJob(WorkCompact, "encode manifest", func(job) error {
		t.next = t.manifest.Next(t.name, logStart, t.added)
		data, state = t.next.Encode()
		return nil
	}, func(err error) {
		t.resume(err, func() { t.put(t.at.ManifestKey(t.name), data, func() { t.confirm(state) }) })
	})
}

// confirm proposes the state, unless it adds a segment after uploads were turned off. Those records
// would be deleted with the other tiered ones.
func (t *tierTask) confirm(state tier.State) {
	if t.added == nil {
		t.propose(state)
		return
	}
	t.r.confirm(func(settings partitions.TierSettings, err error) {
		if err != nil {
			err = fmt.Errorf("cannot confirm the topic's settings: %w", err)
		} else if !settings.Upload {
			err = errTaskObsolete
		}
		t.resume(err, func() { t.propose(state) })
	})
}

func (t *tierTask) propose(state tier.State) {
	index, err := t.r.tiering().Propose(state, t.r.seams.Clock.Now())
	if err != nil {
		t.fail(errTaskObsolete)
		return
	}
	t.proposed, t.written = index, nil // the next leader may commit the entry
	t.r.host.carryOutReplica()
}

// applied ends a task whose entry is applied, and deletes what the new manifest has replaced.
func (t *tierTask) applied() {
	r := t.r
	if r.tiering().State().Name != t.name {
		r.endTask(errors.New("the upload was not applied, because the partition has compacted records"))
		return
	}
	r.tiers.cache.ReplaceManifest(t.manifest, t.next)
	if t.added != nil {
		r.tiers.uploaded.Add(t.added.Size)
	}
	kept := len(t.next.Segments)
	if t.added != nil {
		kept--
	}
	switch {
	case t.manifest.Name != t.state.Name || int64(kept) != t.state.Segments:
		r.sweeps.soon(r.seams.Clock.Now().Elapsed) // a listing also finds older manifests with those segments
	case !t.state.IsZero():
		r.deleteLater(t.at, []string{t.at.ManifestKey(t.state.Name)})
	}
	t.updated = true
	r.endTask(nil)
}
