package replica

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"sort"
	"time"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/partitions/tier"
)

const (
	// maxTierWait is the longest that records wait for a full segment.
	maxTierWait = 24 * time.Hour
	// smallTierSegments is how many segments a partition may have before segment.bytes and segment.ms
	// are ignored. Small segments would make every manifest large, and soon reach tier.MaxSegments.
	smallTierSegments = 4096
	// exactTierBytes is the segment size up to which a plan counts batches. The estimate from the
	// log's segments is too coarse for those.
	exactTierBytes = 8 << 20
	// An early upload needs 1/earlyTierShare of a segment, or 1/lateTierShare from smallTierSegments on.
	earlyTierShare = 64
	lateTierShare  = 4
)

// tierLeader is what a ready leader knows in order to plan uploads.
type tierLeader struct {
	attempts uint64 // names that were used in this term
	planning bool
	last     TierPlan // the last one that ended without an error
	backlog  int64
	// waiting is set while records have left local retention, and since is the monotonic time at
	// which the first of them was noticed.
	waiting bool
	since   time.Duration
	// barren is an offset below which the log has no record to upload.
	barren id.Offset
	// early is set if the next upload does not wait for a full segment, and draining once an upload of
	// all waiting records has started. Both end when the first local offset advances.
	early, draining bool
	// advanced is the monotonic time at which that last happened in this term, or 0.
	advanced time.Duration
}

// TierPlan is a search for the records that have left local retention. The owner calls Run in the
// background, and then Tiering.Planned.
type TierPlan struct {
	tierPlanInput
	now         id.Timestamp
	first, last id.Index // the applied entries, without a withheld election
	redated     redatePoint

	until   id.Offset    // the records from tierPlanInput.from to here may be uploaded
	due     id.Timestamp // when the record at until leaves local retention by age
	bytes   int64        // about how large they are
	counted id.Offset    // exact is the size of the batches below this offset
	exact   int64
}

// tierPlanInput is what the result of a plan depends on, apart from the time.
type tierPlanInput struct {
	settings     partitions.TierSettings
	term         id.Term
	from, stable id.Offset
	segmentBytes int64
}

// Plan returns the next TierPlan, or nil if the last one still holds.
func (t *Tiering) Plan(now partitions.Moment) *TierPlan {
	l, settings := &t.leader, t.options.Settings.Tiering
	if !settings.Upload || l.planning || t.host.serving() != nil {
		return nil
	}
	p := TierPlan{
		tierPlanInput: tierPlanInput{
			settings: settings, term: t.term, from: t.firstLocal(), stable: t.applied.stable(),
			segmentBytes: int64(t.limits.TierSegmentBytes),
		},
		now: t.host.Believe(now).Time, first: t.log.first, last: t.host.appliedInLog(), redated: redatePointOf(&t.applied.redating),
	}
	if t.applied.tier.Segments < smallTierSegments {
		p.segmentBytes = min(p.segmentBytes, settings.SegmentBytes)
	}
	if p.tierPlanInput == l.last.tierPlanInput && l.last.now <= p.now && p.now < l.last.due {
		return nil
	}
	if p.counted = p.from; p.from == l.last.from && l.last.counted > p.from {
		p.counted, p.exact = l.last.counted, l.last.exact
	}
	l.planning = true
	return new(p)
}

// firstLocal returns the first offset that is read from the log.
func (t *Tiering) firstLocal() id.Offset { return max(t.applied.logStart, t.applied.tier.End) }

// Run searches the log. Errors are the log's, or ErrIndexing if another plan must continue the search.
func (p *TierPlan) Run(log partitions.Log) (err error) {
	p.until, p.due = p.from, math.MaxInt64
	if p.from >= p.stable {
		return nil
	}
	if p.settings.Local.ByAge {
		if err := p.searchByAge(log); err != nil {
			return err
		}
	}
	if p.settings.Local.BySize {
		at, err := log.StartKeeping(p.settings.Local.Bytes)
		if err != nil {
			return err
		}
		p.until = max(p.until, min(at, p.stable))
	}
	if p.until == p.from {
		return nil
	}
	all, err := bytesAbove(log, p.from)
	rest, restErr := bytesAbove(log, p.until)
	switch minBytes := p.segmentBytes / earlyTierShare; {
	case err != nil || restErr != nil:
		return cmp.Or(err, restErr)
	case p.segmentBytes <= exactTierBytes:
		err = p.count(log, p.segmentBytes)
	case all-rest < minBytes && log.Size().Bytes >= minBytes: // the estimate may hide enough for an early upload
		err = p.count(log, minBytes)
	}
	p.bytes = max(all-rest, p.exact)
	return err
}

// searchByAge advances until to the first record that is too young.
func (p *TierPlan) searchByAge(log partitions.Log) error {
	age := p.settings.Local.Millis
	cutoff := p.now - id.Timestamp(age)
	at, stamp, found, err := findTimeStep(log, cutoff, p.from, p.stable)
	switch {
	case err != nil:
		return err
	case !found:
		p.until = p.stable
		return nil
	case stamp <= p.now:
		p.until, p.due = at, after(stamp, age)+1
		return nil
	}
	// A timestamp in the future would keep all later records local, so the time of the append decides.
	s := Search{Time: cutoff, From: at, Until: p.stable, appended: appendedSearch{lo: p.first, hi: p.last + 1, stride: 1}}
	s.Answer.Offset, s.appended.redated = p.stable, p.redated
	for err = partitions.ErrIndexing; errors.Is(err, partitions.ErrIndexing); {
		err = s.narrow(log)
	}
	p.until, p.due = s.Answer.Offset, after(p.now, age/16)
	return err
}

// count adds up the batches below until, but stops once they reach limit.
func (p *TierPlan) count(log partitions.Log, limit int64) error {
	for p.counted < p.until && p.exact < limit {
		batches, err := log.ReadBatches(p.counted, p.until, int(min(limit, 256<<10)))
		if err != nil || len(batches) == 0 {
			return err
		}
		for _, b := range batches {
			_, p.counted, _ = batch.Offsets(b)
			p.exact += int64(len(b))
		}
	}
	return nil
}

// bytesAbove estimates from below the size of the log's batches above an offset. It counts whole
// segments, and reads none.
func bytesAbove(log partitions.Log, offset id.Offset) (bytes int64, err error) {
	tooMany := sort.Search(int(log.Size().Bytes)+1, func(bytes int) bool {
		at, failed := log.StartKeeping(int64(bytes))
		err = cmp.Or(err, failed)
		return err != nil || at <= offset
	})
	return int64(max(tooMany-1, 0)), err
}

// Planned takes the result of a plan. err is that of Run.
func (t *Tiering) Planned(p *TierPlan, err error, now partitions.Moment) {
	l := &t.leader
	if p.term != t.term || !t.ready {
		return
	}
	if l.planning = false; err != nil {
		return
	}
	waiting := p.until > max(p.from, l.barren)
	advanced := l.last.term == p.term && p.from != l.last.from
	if !l.waiting || advanced && p.bytes < p.segmentBytes && (l.draining || l.last.until <= p.from) {
		l.since = now.Elapsed
	}
	if advanced {
		l.early, l.draining, l.advanced = false, false, now.Elapsed
	}
	l.last, l.waiting, l.backlog = *p, waiting, p.bytes
}

// UploadEarly makes the next upload due before its segment is full, because a replica's disk is short
// of space. It reports whether that changes anything. It does not if the backlog is tiny, if it has
// shrunk below what the caller has seen, or if the last upload ended less than interval ago.
func (t *Tiering) UploadEarly(backlog int64, interval time.Duration, now partitions.Moment) bool {
	l, share := &t.leader, int64(earlyTierShare)
	if t.applied.tier.Segments >= smallTierSegments {
		share = lateTierShare
	}
	if l.early || !l.waiting || l.backlog < max(backlog, l.last.segmentBytes/share) ||
		l.advanced != 0 && now.Elapsed-l.advanced < interval {
		return false
	}
	l.early = true
	return true
}

// MayHaveBacklog reports whether records wait for their upload, or the leader has yet to find that out.
func (t *Tiering) MayHaveBacklog() bool {
	return t.options.Settings.Tiering.Upload && (t.leader.waiting || t.leader.last.term != t.term)
}

// UploadDue reports whether StartUpload has work to do. The error says why that is not possible.
func (t *Tiering) UploadDue(now partitions.Moment) (bool, error) {
	l, s := &t.leader, &t.applied.tier
	if !l.waiting || l.last.settings != t.options.Settings.Tiering || l.last.from >= l.last.until ||
		l.last.from < s.End || l.last.until <= t.firstLocal() {
		return false, nil
	}
	wait := maxTierWait
	if s.Segments < smallTierSegments && l.last.settings.SegmentMillis < wait.Milliseconds() {
		wait = time.Duration(l.last.settings.SegmentMillis) * time.Millisecond
	}
	switch through := t.applied.compaction.Through; {
	case !l.early && l.last.bytes < l.last.segmentBytes && now.Elapsed-l.since < wait:
		return false, nil
	case through > t.applied.logStart:
		return false, fmt.Errorf("%w; uploads start once the records below offset %d are deleted",
			errCompactedRecords, through)
	case s.Segments >= tier.MaxSegments:
		return false, fmt.Errorf("the partition has reached the limit of %d tiered segments; lower its retention",
			tier.MaxSegments)
	}
	return true, nil
}
