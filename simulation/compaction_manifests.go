package simulation

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/compaction"
	"troupe/partitions/id"
	"troupe/simulation/internal/disk"
	"troupe/simulation/oracle"
)

// Compacted returns the store of the underlying log, with checks, or nil if it has none.
func (l *recordedLog) Compacted() partitions.CompactedStore {
	store := l.Log.Compacted()
	if store == nil {
		return nil
	}
	return recordedStore{store, l}
}

// recordedStore is a store whose manifests are checked when they are installed.
type recordedStore struct {
	partitions.CompactedStore
	log *recordedLog
}

// Install implements partitions.CompactedStore.
func (s recordedStore) Install(from, to *compaction.Manifest) error {
	previous := s.Manifest()
	err := s.CompactedStore.Install(from, to)
	if now := s.Manifest(); now != previous {
		s.log.checker.world.compaction.installed(s.log, previous, now, err == nil)
	}
	return err
}

// Create implements compaction.Files.
func (s recordedStore) Create() (compaction.TempFile, error) {
	file, err := s.CompactedStore.Create()
	if err != nil {
		return nil, err
	}
	return &recordedTempFile{TempFile: file, marks: &s.log.checker.world.marks}, nil
}

// recordedTempFile counts spills: the temporary files that do not begin with a record batch.
type recordedTempFile struct {
	compaction.TempFile
	marks   *Marks
	written bool
}

// Append implements compaction.TempFile.
func (f *recordedTempFile) Append(b []byte) error {
	if _, err := batch.ParseHeader(b); err != nil && !f.written {
		f.marks.count(MarkSpilled)
	}
	f.written = true
	return f.TempFile.Append(b)
}

// manifest returns the log's manifest, which is empty for the twin.
func (l *recordedLog) manifest() *compaction.Manifest {
	if store := l.Log.Compacted(); store != nil {
		return store.Manifest()
	}
	return &compaction.Manifest{}
}

// directory returns the path of the log's real files.
func (l *recordedLog) directory() string {
	return filepath.Join(l.drive.Path(), disk.ReplicaDirectory(l.partition, l.replica))
}

// readSegment returns the batches of a compacted segment. It bypasses wal, which may be wrong.
func (l *recordedLog) readSegment(s compaction.Segment) ([]byte, error) {
	b, err := os.ReadFile(filepath.Join(l.directory(), s.Name()))
	if err == nil {
		err = compaction.Verify(bytes.NewReader(b), s)
	}
	if err != nil {
		return nil, err
	}
	return b[:s.Size-int64(s.FooterSize)], nil
}

// compactedIntact reports whether all compacted segments are undamaged. wal does not read them
// when it opens a log.
func (l *recordedLog) compactedIntact() bool {
	return !slices.ContainsFunc(l.manifest().Segments, func(s compaction.Segment) bool {
		_, err := l.readSegment(s)
		return err != nil
	})
}

// firstCompacted returns the newest timestamp in the first compacted batch that ends after start.
func (l *recordedLog) firstCompacted(start id.Offset) (newest id.Timestamp, found bool) {
	if i := slices.IndexFunc(l.compacted, func(h batch.Header) bool { return h.NextOffset() > start }); i >= 0 {
		return l.compacted[i].MaxTimestamp, true
	}
	return 0, false
}

// opened checks that a replica has kept its manifest across a restart.
func (c *compactionChecker) opened(l *recordedLog) {
	h, m := c.histories[l.partition], l.manifest()
	if h == nil {
		return
	}
	if l.Recovered().Damage != nil {
		// It may serve reads by a manifest that was installed at the moment of a crash.
		if !h.Unknown && h.committed(m) {
			c.markRemoved(h, m)
		}
		return
	}
	if end := h.installed[l.replica]; m.Through < end && c.world.damageMap.byReplica[l.replica] == nil {
		c.world.violate(oracle.NewViolation("manifest-forgotten",
			"replica %d of %v had compacted its log up to offset %d, but after reopening only up to offset %d",
			l.replica, l.partition, end, m.Through))
	}
	h.installed[l.replica] = m.Through
	c.checkManifest(h, l, m) // it may have been installed at the moment of a crash
	if base := l.Recovered().Base; base != nil {
		c.checkBase(l, base)
	}
}

// checkBase checks that the records before a log's base were deleted or are in compacted segments.
func (c *compactionChecker) checkBase(l *recordedLog, base *partitions.Checkpoint) {
	h := c.histories[l.partition]
	if h == nil || h.Unknown || base.Index > h.index || c.world.mayBeTiered(h.topic) {
		return
	}
	if end := l.manifest().Through; len(h.Range(max(h.start, end), base.NextOffset)) > 0 {
		c.world.violate(oracle.NewViolation("trimmed-uncompacted",
			"replica %d of %v trimmed records that it had not compacted: its log now starts at offset %d, "+
				"but is compacted only up to offset %d (the partition's log start offset is %d)",
			l.replica, l.partition, base.NextOffset, end, h.start))
	}
}

// installed checks a manifest that has replaced another. durable is set if wal reported the new one
// as durable.
func (c *compactionChecker) installed(l *recordedLog, previous, m *compaction.Manifest, durable bool) {
	w, h := c.world, c.histories[l.partition]
	w.trace.Event("compaction", "installed", "replica %d of %v: offsets %d to %d, purged below %d, %d records in %d segments",
		l.replica, l.partition, m.Start, m.Through, m.Purged, m.Records(), len(m.Segments))
	if w.host != nil {
		return // there is no history of the records of outside clients
	}
	if h == nil {
		w.violate(oracle.NewViolation("compacted-unasked",
			"%v has no records with keys, but a compaction manifest was installed for it", l.partition))
		return
	}
	if m.Through < previous.Through && w.damageMap.byReplica[l.replica] == nil {
		w.violate(oracle.NewViolation("compacted-end-fell",
			"replica %d of %v moved the end of its compacted range back from offset %d to %d",
			l.replica, l.partition, previous.Through, m.Through))
	}
	if durable {
		h.installed[l.replica] = m.Through
		if !bytes.Equal(l.drive.Durable(l.directory(), disk.ManifestFile), m.AppendTo(nil)) {
			w.violate(oracle.NewViolation("manifest-not-durable",
				"replica %d of %v has installed a manifest that a power loss would undo", l.replica, l.partition))
		}
	}
	if m.Through > previous.Through && l.owner != nil && m.Through > l.owner.Status().Compaction.Through {
		w.marks.count(MarkPulled) // no pass goes beyond the point that its replica has applied
	}
	c.countChanges(previous, m)
	c.checkManifest(h, l, m)
}

func (c *compactionChecker) countChanges(previous, m *compaction.Manifest) {
	marks := &c.world.marks
	if m.Through > previous.Through {
		marks.count(MarkCompacted)
	}
	for _, s := range m.Segments {
		switch covered := previous.Find(s.Next-1) - previous.Find(s.First); {
		case previous.Lists(s) && m.Through > previous.Through:
			marks.count(MarkSegmentKept)
		case covered > 1 || covered == 1 && s.Next <= previous.Through:
			marks.count(MarkSegmentsMerged)
		}
	}
}

// checkManifest checks that a replica's segments hold exactly the committed records that survive
// compaction, and records which ones clients may no longer find.
func (c *compactionChecker) checkManifest(h *keyedHistory, l *recordedLog, m *compaction.Manifest) {
	w := c.world
	l.compacted = nil
	if h.Unknown || m.Through == 0 {
		return
	}
	fail := func(invariant string, err error) {
		w.violate(oracle.NewViolation(invariant, "the manifest of replica %d of %v (offsets %d to %d, purged below %d): %v",
			l.replica, l.partition, m.Start, m.Through, m.Purged, err))
	}
	if !h.committed(m) {
		fail("compacted-uncommitted", fmt.Errorf("it does not match the committed state: the log start offset "+
			"is %d, and the newest compaction point is %+v",
			h.start, h.point().CompactionPoint))
		return
	}
	c.markRemoved(h, m)
	key := string(m.AppendTo(nil))
	l.compacted = h.verified[key]
	if l.compacted != nil {
		return
	}
	var batches []byte
	for _, s := range m.Segments {
		b, err := l.readSegment(s)
		if err != nil {
			if w.damageMap.byReplica[l.replica] == nil {
				fail("compacted-corrupt", err)
			}
			return
		}
		batches = append(batches, b...)
	}
	check := contentCheck{checker: c, history: h, manifest: m, index: h.below(m.Start), next: m.Start}
	if err := check.run(batches); err != nil {
		fail("compacted-content", err)
	}
	l.compacted, h.verified[key] = check.headers, check.headers
}

// committed reports whether a manifest is the result of a committed compaction point.
func (h *keyedHistory) committed(m *compaction.Manifest) bool {
	return slices.ContainsFunc(h.points, func(p committedPoint) bool { return p.Through == m.Through }) &&
		m.Purged <= h.point().Purged && m.Start <= h.start
}

func (c *compactionChecker) markRemoved(h *keyedHistory, m *compaction.Manifest) {
	for i := range h.below(m.Through) {
		r := &h.Records[i]
		if r.Keyless && r.Offset >= max(h.compacted, m.Start) {
			c.world.marks.count(MarkKeylessKept)
		}
		if r.Removed != oracle.Never || h.survives(i, m.Through, m.Purged) {
			continue
		}
		r.Removed = c.world.scheduler.Now()
		if h.origins[i].successor >= m.Through && r.Offset >= m.Start {
			c.world.marks.count(MarkPurged)
		}
	}
	h.compacted = max(h.compacted, m.Through)
}

// contentCheck compares the batches of a manifest's segments with the history.
type contentCheck struct {
	checker  *compactionChecker
	history  *keyedHistory
	manifest *compaction.Manifest
	index    int       // in history.Records, of the first record that was not compared yet
	next     id.Offset // where the next batch must begin
	headers  []batch.Header
}

func (k *contentCheck) run(batches []byte) error {
	h := k.history
	for len(batches) > 0 {
		header, err := batch.ParseHeader(batches)
		if err != nil {
			return err
		}
		records, err := k.checker.decompressor.Decode(nil, batches[:header.Size()], 1<<20)
		if err = cmp.Or(err, k.checkShape(&header, records)); err != nil {
			return fmt.Errorf("the batch at offset %d: %w", header.BaseOffset, err)
		}
		for i := range records {
			if err := k.checkRecord(&header, &records[i]); err != nil {
				return err
			}
		}
		k.headers, k.next, batches = append(k.headers, header), header.NextOffset(), batches[header.Size():]
	}
	if through := k.manifest.Through; k.next < through && h.InGaps(k.next, through) != through-k.next {
		return fmt.Errorf("the last batch ends too early, at offset %d", k.next)
	}
	return k.skipTo(k.manifest.Through)
}

func (k *contentCheck) checkShape(header *batch.Header, records []batch.Record) error {
	h, next := k.history, header.NextOffset()
	switch first := header.BaseOffset; {
	case first < k.next && len(k.headers) > 0, first > k.next && h.InGaps(k.next, first) != first-k.next:
		return fmt.Errorf("expected it to begin at offset %d", k.next)
	case (len(records) == 0 || records[len(records)-1].Offset != next-1) && h.InGaps(next, next+1) == 0 && !h.hidden(next-1):
		return fmt.Errorf("it has no record at its last offset %d", next-1)
	case header.Producer != batch.NoProducer:
		return fmt.Errorf("it has producer ID %d", header.Producer)
	}
	return nil
}

// skipTo checks that none of the uncompared records below offset should have survived.
func (k *contentCheck) skipTo(offset id.Offset) error {
	for h := k.history; k.index < len(h.Records) && h.Records[k.index].Offset < offset; k.index++ {
		if h.survives(k.index, k.manifest.Through, k.manifest.Purged) {
			return fmt.Errorf("the record %+v is missing", h.Records[k.index])
		}
	}
	return nil
}

func (k *contentCheck) checkRecord(header *batch.Header, r *batch.Record) error {
	h, m, w := k.history, k.manifest, k.checker.world
	if r.Offset < max(m.Start, h.forgotten) {
		return nil
	}
	if err := k.skipTo(r.Offset); err != nil {
		return err
	}
	i := k.index
	k.index++
	if v, ok := w.identify(r); !ok || i == len(h.Records) || h.Records[i].Offset != r.Offset || h.Records[i].Value != v {
		return fmt.Errorf("the record %+v was not written at that offset", r)
	}
	switch o := &h.origins[i]; {
	case r.Offset >= m.Through || !h.survives(i, m.Through, m.Purged):
		return fmt.Errorf("the record %+v should have been removed", h.Records[i])
	case r.Timestamp != o.timestamp || header.AppendTime() != o.header.AppendTime() || header.Term != o.header.Term ||
		header.Codec() != o.header.Codec():
		return fmt.Errorf("compaction changed the metadata of offset %d: it now has timestamp %d and batch header "+
			"%+v, but was written with timestamp %d and batch header %+v",
			r.Offset, r.Timestamp, *header, o.timestamp, *o.header)
	}
	return nil
}

// checkJump checks that a fetch response jumps from one offset to another only across a gap.
func (c *compactionChecker) checkJump(p id.Partition, from, to id.Offset) *oracle.Violation {
	h := c.histories[p]
	if h == nil || h.Unknown || h.InGaps(from, to) == to-from {
		return nil
	}
	return oracle.NewViolation("batch-jump", "a fetch of %v returned a batch at offset %d, expected %d", p, to, from)
}

// newestRemaining returns the newest timestamp of the records of a committed batch that are below
// an offset and were not compacted away. remains is false if there is none.
func (c *compactionChecker) newestRemaining(p id.Partition, b *batch.Header, below id.Offset) (newest id.Timestamp, remains bool) {
	h := c.histories[p]
	if h == nil || b.BaseOffset >= max(h.point().Through, h.tiered().End) {
		return b.MaxTimestamp, true
	}
	for i, end := h.below(b.BaseOffset), h.below(min(below, b.NextOffset())); i < end; i++ {
		if h.Records[i].Removed == oracle.Never {
			newest, remains = max(newest, h.origins[i].timestamp), true
		}
	}
	return newest, remains && !h.Unknown
}
