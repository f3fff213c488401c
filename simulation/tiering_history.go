package simulation

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/compaction"
	"troupe/partitions/id"
	"troupe/partitions/tier"
	"troupe/simulation/internal/engine"
	"troupe/simulation/oracle"
)

// tieringChecker checks uploads, trims, deletes and reads of tiered partitions against their
// committed history (keyedHistory), and runs the clients of tiered storage.
//
// A record is acknowledged only once a quorum has it (durable.go). Three checks keep it safe from then
// on: a committed manifest lists objects that exist and hold exactly the committed records, a log drops
// only records that such a manifest covers, and no object is deleted while it is listed.
type tieringChecker struct {
	world  *World
	random *rand.Rand
	admin  *Admin // nil before its first request
	// scripted says which topics are tiered in a scenario. It is nil in a random run.
	scripted map[string]bool
	// catalog is the newest one that any broker has had. It is never nil.
	catalog *catalog.State
	// discarded is the last time at which each topic's settings asked to delete its tiered records.
	discarded map[id.TopicID]time.Duration
	// listed has every key that a committed state has needed.
	listed map[string]*keyedHistory
	// unfinished is why tiered storage is not at rest, in the last phase of a run.
	unfinished string
	// rejected has the fetches of tiered records that were out of range in the current step.
	rejected []rejectedFetch
}

type rejectedFetch struct {
	partition id.Partition
	from      id.Offset
	err       error
}

func newTieringChecker(w *World) *tieringChecker {
	return &tieringChecker{
		world: w, random: w.streams.Named("tiering clients"), catalog: &catalog.State{},
		discarded: map[id.TopicID]time.Duration{}, listed: map[string]*keyedHistory{},
	}
}

// tierHistory is the committed history of a partition's manifests.
type tierHistory struct {
	commits []tierCommit
	// extended is when the entry of the last new segment was proposed.
	extended time.Duration
	// rescued is the tier end before a lossy recovery. The gap of that recovery must start no earlier.
	rescued id.Offset
}

// tierCommit is a committed state and its manifest.
type tierCommit struct {
	tier.State
	segments []tier.Segment
}

// tiered returns the newest committed state, which is zero if there is none.
func (h *keyedHistory) tiered() tierCommit {
	if h == nil || len(h.tier.commits) == 0 {
		return tierCommit{}
	}
	return h.tier.commits[len(h.tier.commits)-1]
}

func tierLocation(p id.Partition) tier.Location {
	return tier.Location{Bucket: simulatedBucket, Cluster: simulatedCluster, Partition: p}
}

// keys returns the keys of the objects that a state needs.
func (c tierCommit) keys(p id.Partition) (keys []string) {
	at := tierLocation(p)
	if !c.IsZero() {
		keys = append(keys, at.ManifestKey(c.Name))
	}
	for _, s := range c.segments {
		keys = append(keys, at.SegmentKey(s.Upload))
	}
	return keys
}

// history returns the history of a partition in a run with tiering, or nil if it is not known.
func (c *tieringChecker) history(p id.Partition) *keyedHistory {
	if h := c.world.compaction.histories[p]; h != nil && !h.Unknown && c.world.options.Tiering.enabled() {
		return h
	}
	return nil
}

// afterStep checks the rejected fetches, and follows the catalog.
func (c *tieringChecker) afterStep() {
	w := c.world
	if !w.options.Tiering.enabled() || w.rollback != nil {
		return
	}
	c.checkRejected()
	s := w.operator.newestCatalog(func(b *Broker) bool { return b.node != nil })
	if s == nil || s.Version <= c.catalog.Version {
		return
	}
	for t := range c.catalog.StoredTopics() {
		if discards(t) {
			c.discarded[t.ID] = w.scheduler.Now()
		}
	}
	c.catalog = s
}

// recordSum is a checksum of all that a record consists of, except its offset.
func recordSum(r *batch.Record) uint32 {
	shape := fmt.Appendf(nil, "%d %d %t %t %v", r.Timestamp, len(r.Key), r.Key == nil, r.Value == nil, r.Headers)
	return crc32.Update(crc32.Update(crc32.Checksum(shape, engine.Castagnoli), engine.Castagnoli, r.Key), engine.Castagnoli, r.Value)
}

// apply checks a committed EntryTier, and adds it to the history.
func (c *tieringChecker) apply(h *keyedHistory, e *proposal) {
	w, previous := c.world, h.tiered()
	state, err := tier.ParseState(e.Payload)
	panicOnError(err)
	w.trace.Event("tiering", "committed", "entry %d of %v: %+v", e.Index, h.partition, state)
	fail := func(invariant string, err error) {
		w.violate(oracle.NewViolation(invariant, "entry %d of %v commits the manifest %+v: %v", e.Index, h.partition, state, err))
	}
	m, described, err := tier.ParseManifest(w.store.written[tierLocation(h.partition).ManifestKey(state.Name)])
	if err != nil || described != state {
		fail("tiered-missing", fmt.Errorf("the uploaded manifest is %+v (error: %v)", described, err))
		return
	}
	commit := tierCommit{state, m.Segments}
	h.tier.commits = append(h.tier.commits, commit)
	if state.End > previous.End {
		h.tier.extended = e.at
		w.marks.count(MarkTierUploaded)
	}
	for _, key := range commit.keys(h.partition) {
		if c.listed[key] = h; w.store.objects[key] == nil && c.catalog.StoredTopic(h.partition.Topic) != nil {
			fail("tiered-missing", fmt.Errorf("%s is not in the bucket", key))
		}
	}
	if err := c.checkManifest(h, previous, commit); err != nil {
		fail("tiered-content", err)
	}
}

// checkManifest checks that the segments of a manifest hold exactly the committed records from the log
// start to the tier end.
func (c *tieringChecker) checkManifest(h *keyedHistory, previous, next tierCommit) error {
	switch {
	case next.Name.Compare(previous.Name) <= 0 || next.End < previous.End:
		return fmt.Errorf("it does not follow %+v", previous.State)
	case next.Start > h.start || next.End > h.next:
		return fmt.Errorf("the stable records are at offsets %d to %d", h.start, h.next)
	}
	covered := h.start
	for _, s := range append(slices.Clip(next.segments), tier.Segment{Segment: segmentAt(next.End)}) {
		if missing := h.Range(covered, s.First); len(missing) > 0 {
			return fmt.Errorf("no segment has the record at offset %d", missing[0].Offset)
		}
		covered = max(covered, s.Next)
	}
	for _, s := range next.segments {
		if slices.Contains(previous.segments, s) {
			continue
		}
		if err := c.checkSegment(h, s); err != nil {
			return fmt.Errorf("the segment of offsets %d to %d: %w", s.First, s.Next, err)
		}
	}
	return nil
}

// segmentAt returns an empty segment at an offset.
func segmentAt(offset id.Offset) compaction.Segment {
	return compaction.Segment{Summary: compaction.Summary{First: offset, Next: offset}}
}

// checkSegment compares the records of an uploaded segment with the committed ones.
func (c *tieringChecker) checkSegment(h *keyedHistory, s tier.Segment) error {
	data := c.world.store.written[tierLocation(h.partition).SegmentKey(s.Upload)]
	if err := compaction.Verify(bytes.NewReader(data), s.Segment); err != nil {
		return err
	}
	i := h.below(s.First)
	for data = data[:s.Size-int64(s.FooterSize)]; len(data) > 0; {
		header, err := batch.ParseHeader(data)
		if err != nil {
			return err
		}
		records, err := c.world.compaction.decompressor.Decode(nil, data[:header.Size()], 1<<20)
		if err != nil {
			return err
		}
		for _, r := range records {
			if r.Offset < h.forgotten {
				continue
			}
			if i == len(h.Records) || h.Records[i].Offset != r.Offset || h.origins[i].sum != recordSum(&r) {
				return fmt.Errorf("its record at offset %d is not the next committed one", r.Offset)
			}
			i++
		}
		data = data[header.Size():]
	}
	if i < h.below(s.Next) {
		return fmt.Errorf("it lacks the record at offset %d", h.Records[i].Offset)
	}
	return nil
}

// checkBase checks the base of a log that a trim or a snapshot shortens. It must say where the dropped
// records are, because it is all that a new replica gets. reached is the mark for such a base.
func (c *tieringChecker) checkBase(l *recordedLog, base *partitions.Checkpoint, reached Mark) {
	w, h := c.world, c.history(l.partition)
	if h == nil || base.Index > h.index || h.requested.policy != "" {
		return
	}
	switch dropped := h.Range(h.start, base.NextOffset); {
	case len(dropped) == 0:
	case dropped[len(dropped)-1].Offset >= h.tiered().End:
		w.violate(oracle.NewViolation("trimmed-untiered",
			"replica %d of %v dropped the records below offset %d, but the committed tier end is %d and the log start is %d",
			l.replica, l.partition, base.NextOffset, h.tiered().End, h.start))
	case dropped[len(dropped)-1].Offset >= base.Tier.End:
		w.violate(oracle.NewViolation("tier-forgotten",
			"replica %d of %v dropped the records below offset %d, but its base checkpoint has the tier end %d",
			l.replica, l.partition, base.NextOffset, base.Tier.End))
	default:
		w.marks.count(reached)
	}
}

// deleted checks that no committed state needs an object that a broker has deleted.
func (c *tieringChecker) deleted(broker, key string) {
	w, h := c.world, c.listed[key]
	switch {
	case w.rollback != nil: // the histories have ended, and that phase reads its records back
	case key == c.catalog.Ownership.Last().Key(simulatedCluster):
		w.violate(oracle.NewViolation("tiered-deleted", "%s deleted %s, the cluster's current claim", broker, key))
	case tier.IsOwnerKey(key):
	case !c.ownerExists(key):
		w.marks.count(MarkTierPurged)
	case h == nil:
		w.marks.count(MarkTierSwept)
	case !h.Unknown && slices.Contains(h.tiered().keys(h.partition), key):
		w.violate(oracle.NewViolation("tiered-deleted", "%s deleted %s, which the committed manifest of %v needs: %+v",
			broker, key, h.partition, h.tiered().State))
	case strings.HasSuffix(key, ".segment"):
		w.marks.count(MarkTierExpired)
	}
}

// ownerExists reports whether the topic of an object is in the catalog.
func (c *tieringChecker) ownerExists(key string) bool {
	for t := range c.catalog.StoredTopics() {
		if strings.HasPrefix(key, tier.TopicPrefix(simulatedCluster, t.ID)) {
			return true
		}
	}
	return false
}

// checkFetch checks the response to a fetch of tiered records, as the router returns it. Whatever the
// store does, the records must not seem deleted or damaged.
func (c *tieringChecker) checkFetch(p id.Partition, from id.Offset, a *partitions.FetchAnswer) {
	w, h := c.world, c.history(p)
	if from >= h.tiered().End {
		return
	}
	switch {
	case errors.Is(a.Err, partitions.ErrObjectStore):
		w.marks.count(MarkTierUnavailable)
	case errors.Is(a.Err, partitions.ErrOffsetOutOfRange) && from >= h.start && from < a.HighWatermark:
		c.rejected = append(c.rejected, rejectedFetch{p, from, a.Err})
	case errors.Is(a.Err, partitions.ErrDamaged):
		if !w.damageMap.any(p) {
			w.violate(oracle.NewViolation("false-damage", "%v was not damaged, but a fetch of tiered records failed: %v", p, a.Err))
		}
	case len(a.Batches) > 0:
		w.marks.count(MarkTierRead)
	}
}

// checkRejected checks that the offsets of the step's rejected fetches are below the committed log
// start. That is known only after the step: a new leader applies its log and serves the fetches that
// it has held in one turn, and the history advances at the end of a turn.
func (c *tieringChecker) checkRejected() {
	for _, f := range c.rejected {
		if h := c.history(f.partition); h != nil && f.from >= h.start {
			c.world.violate(oracle.NewViolation("tiered-out-of-range",
				"%v has tiered records from offset %d to %d, but a fetch of offset %d failed: %v",
				f.partition, h.start, h.tiered().End, f.from, f.err))
		}
	}
	c.rejected = nil
}

// searched counts a lookup by time that has found a tiered record.
func (c *tieringChecker) searched(p id.Partition, a *partitions.OffsetAnswer) {
	if a.Err == nil && a.Found() && a.Offset < c.history(p).tiered().End {
		c.world.marks.count(MarkTierSearched)
	}
}

// mayDiscard reports whether the records below an offset may be deleted because tiering was turned off.
// That must have been after their upload.
func (c *tieringChecker) mayDiscard(p id.Partition, before id.Offset) bool {
	h, t := c.world.compaction.histories[p], c.catalog.StoredTopic(p.Topic)
	last, was := c.discarded[p.Topic]
	if t != nil && discards(t) {
		last, was = c.world.scheduler.Now(), true
	}
	return was && h != nil && (h.Unknown || before <= h.tiered().End && last >= h.tier.extended)
}

// bytesFrom is like group.bytesFrom, but counts tiered records by the size of their segments, which
// have footers. It returns the largest size under the states that a leader may have just used.
func (c *tieringChecker) bytesFrom(g *group, start id.Offset, e *partitions.Entry) int64 {
	largest, h := g.bytesFrom(start, e), c.world.compaction.histories[g.partition]
	if h == nil || largest == math.MaxInt64 {
		return largest
	}
	if h.Unknown && c.world.mayBeTiered(h.topic) {
		return math.MaxInt64
	}
	for _, commit := range h.tier.commits[max(0, len(h.tier.commits)-2):] {
		size := g.bytesFrom(max(start, commit.End), e)
		for _, s := range commit.segments {
			if s.Next > start {
				size += s.Size
			}
		}
		largest = max(largest, size)
	}
	return largest
}
