package offline

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/partitions/queues"
	"troupe/partitions/tier"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
)

// Health classifies the condition of a log. Higher values are worse.
type Health uint8

// The Health values.
const (
	HealthWhole   Health = iota
	HealthTorn           // an unacknowledged operation was interrupted; opening truncates or finishes it
	HealthSpare          // a checkpoint does not verify, but an older one and the entries after it give the same state
	HealthHole           // entries or compacted records are missing: partitions.DamageHole
	HealthAmnesia        // the extent of the loss is unknown: partitions.DamageAmnesia
	HealthWrong          // all checksums verify, but the contents are inconsistent: a bug, not a disk fault
	HealthNewer          // written by a newer Troupe
)

var healthNames = [...]string{"whole", "torn", "spare damaged", "damaged: hole", "damaged: amnesia", "contradicts itself", "newer"}

// String returns the description shown to operators.
func (h Health) String() string { return healthNames[h] }

// Finding is one problem in a log.
type Finding struct {
	Health Health
	File   string   // within the replica's directory
	At     int64    // byte position in File
	Index  id.Index // first entry affected, when known
	Text   string   // a sentence for the operator
}

// SlotFound is one slot of the hard state file. Err is set if it cannot be decoded. A torn slot is
// normal.
type SlotFound struct {
	Slot   format.Slot
	Err    error
	Stands bool // this is the current slot
}

// CheckpointFound is one checkpoint file.
type CheckpointFound struct {
	Name       string
	Bytes      int64
	Checkpoint *partitions.Checkpoint // nil where it does not verify
	Err        error
}

// Inspection is the result of inspecting one replica's log offline.
type Inspection struct {
	Stored      Stored
	Findings    []Finding
	Slots       []SlotFound
	Checkpoints []CheckpointFound
	Segments    int
	Bytes       int64 // of segments
	// First and Last bound the accepted entries, some of which may be missing. First = Last + 1 if
	// there are none.
	First, Last id.Index
	Durable     id.Index
	// Frames, Batches and Records count only what verifies in that range.
	Frames, Batches, Records int64
	// LogStart and Next bound the offsets as far as is known.
	LogStart, Next id.Offset
	Torn           int64 // bytes that the next open truncates
	// Finishable is set if a repair was interrupted just before its final rename.
	Finishable bool
	// Compacted is nil if the replica has no compacted segments and needs none. The counts above do
	// not include them.
	Compacted *CompactedFound
	// Tier is the newest state of tiered storage that is known to be committed. The bucket has the
	// records from LogStart to Tier.End, so the log need not.
	Tier tier.State
	// Journaled counts the commits that the next start replays from the commit journal. Everything
	// above includes them, except Slots.
	Journaled int
	// JournalLost is set if the commit journal was missing or corrupt after a crash.
	JournalLost bool

	logs           Logs
	overlay        journalOverlay
	slot           format.Slot // zero where none verifies
	newest         *partitions.Checkpoint
	segmentFiles   []segmentFile
	accepted       []format.Run
	contents       []runSummary // of all runs
	verdict        format.Verdict
	lastConfChange id.Index               // the last entry that changes the configuration; 0: none
	headless       bool                   // records are missing at the start, and no checkpoint records where they end
	gaps           bool                   // some entry is a non-empty gap
	next           map[id.Index]id.Offset // the next offset after each checkpointed entry, if known
}

// segmentFile describes a segment file as it was found.
type segmentFile struct {
	first id.Index
	size  int64
	// intact is set if all of the file verifies and it holds every entry up to the next segment.
	intact bool
}

// runSummary summarizes the entries of a run.
type runSummary struct {
	frames, batches, records int64
	// hasOffsets is set if some entry has offsets. The first such entry has index at and starts at
	// base. next follows the last one.
	hasOffsets bool
	at         id.Index
	base, next id.Offset
}

// Health returns the worst Health among the findings.
func (i *Inspection) Health() Health {
	worst := HealthWhole
	for _, f := range i.Findings {
		worst = max(worst, f.Health)
	}
	return worst
}

func (i *Inspection) addFinding(f Finding) { i.Findings = append(i.Findings, f) }

// Inspect reads a replica's whole log and verifies every checksum. It applies the same rules as
// Open, but to all segments. Its errors are the operating system's.
func (o *Offline) Inspect(s Stored) (*Inspection, error) {
	i := &Inspection{Stored: s, logs: o.logs, next: map[id.Index]id.Offset{}}
	if s.Missing {
		f := Finding{Health: HealthAmnesia, Text: "the replica is registered, but its directory is missing"}
		i.Finishable = fsys.HasAnyFile(s.Path+repairedSuffix, format.HardStateName)
		if i.Finishable {
			f.Text = "a repair was interrupted before its last step; run the repair again"
		}
		i.addFinding(f)
		return i, nil
	}
	names, err := fsys.NamesIn(s.Path)
	if err != nil {
		return nil, err
	}
	if i.overlay, err = o.overlay(s); err != nil {
		return nil, err
	}
	if err := i.inspectSlots(); err != nil {
		return nil, err
	}
	i.inspectJournal(names)
	if err := i.inspectCheckpoints(names); err != nil {
		return nil, err
	}
	if i.slot.Phase == format.PhaseInstalling {
		i.inspectInstalling()
	}
	i.Tier = i.savedTier()
	if err := i.inspectCompacted(names); err != nil {
		return nil, err
	}
	switch i.slot.Phase {
	case format.PhaseEmpty:
		return i, i.inspectEmpty(names)
	case format.PhaseInstalling:
		return i, nil
	}
	if i.newest == nil {
		i.addFinding(Finding{Health: HealthAmnesia, Text: "no valid checkpoint exists, so the partition's replicas and the " +
			"log start are unknown"})
	}
	if err := i.inspectSegments(names); err != nil {
		return nil, err
	}
	return i, i.inspectAborted()
}

// Inspect is [Offline.Inspect] for a log of a data directory that is open, so its journal is replayed.
func Inspect(logs Logs, s Stored) (*Inspection, error) {
	return (&Offline{logs: logs}).Inspect(s)
}

// HardState returns the hard state that an inspected log will open with.
func HardState(i *Inspection) partitions.HardState { return i.slot.HardState }

// inspectEmpty checks that a replica that is waiting for its first snapshot has no other content.
func (i *Inspection) inspectEmpty(names []string) error {
	firsts := format.SegmentNames(names)
	if len(firsts) == 1 && firsts[0] == 1 && len(i.Checkpoints) == 0 {
		s, err := fsys.ReadSegment(i.Stored.Path, 1)
		if err != nil || len(s.Bytes) == 0 {
			i.First, i.Segments = 1, 1
			return err
		}
	}
	i.addFinding(Finding{Health: HealthAmnesia, File: format.HardStateName,
		Text: fmt.Sprintf("the replica is marked as waiting for its first snapshot, but it already has segments "+
			"%v and %d checkpoints", firsts, len(i.Checkpoints))})
	return nil
}

// inspectInstalling inspects a log that a snapshot was replacing. Only the snapshot matters.
func (i *Inspection) inspectInstalling() {
	name := format.SnapshotName(i.slot.Durable)
	if fsys.HasAnyFile(i.Stored.Path, format.BaseName(i.slot.Durable)) {
		name = format.BaseName(i.slot.Durable)
	}
	b, err := os.ReadFile(filepath.Join(i.Stored.Path, name))
	if err == nil {
		i.newest, err = format.ParseCheckpoint(b, i.Stored.Replica)
	}
	if err != nil {
		i.newest = nil
		i.addFinding(Finding{Health: HealthAmnesia, File: name, Text: fmt.Sprintf("cannot read the snapshot that was "+
			"being installed: %v", err)})
		return
	}
	i.LogStart, i.Next = i.newest.LogStart, i.newest.NextOffset
	i.First, i.Last, i.Durable = i.newest.Index+1, i.newest.Index, i.newest.Index
	i.addFinding(Finding{Health: HealthTorn, File: name, Index: i.newest.Index,
		Text: "a snapshot installation was interrupted; it will finish when the log is next opened"})
}

// inspectSlots reads the hard state.
func (i *Inspection) inspectSlots() error {
	b, err := os.ReadFile(filepath.Join(i.Stored.Path, format.HardStateName))
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	for place := range format.SlotCount {
		found := SlotFound{Err: fmt.Errorf("checksum mismatch: %w", partitions.ErrDamaged)}
		if at := place * format.SlotBlock; at+format.SlotBytes <= len(b) {
			slot, ok, err := format.ParseSlot(b[at : at+format.SlotBytes])
			if ok || err != nil {
				found.Slot, found.Err = slot, err
			}
		}
		i.Slots = append(i.Slots, found)
	}
	current, _, err := format.ReadSlots(b)
	switch {
	case errors.Is(err, partitions.ErrNewer):
		i.addFinding(Finding{Health: HealthNewer, File: format.HardStateName, Text: err.Error()})
		return nil
	case err == nil && current.Replica != i.Stored.Replica:
		err = fmt.Errorf("it belongs to replica %d: %w", current.Replica, partitions.ErrDamaged)
	}
	if err != nil {
		i.addFinding(Finding{Health: HealthAmnesia, File: format.HardStateName,
			Text: fmt.Sprintf("cannot read the hardstate file, so the replica's last vote is unknown: %v", err)})
		return nil
	}
	for place := range i.Slots {
		i.Slots[place].Stands = i.Slots[place].Err == nil && i.Slots[place].Slot == current
	}
	i.slot = current
	return nil
}

// inspectCheckpoints reads all checkpoint files.
func (i *Inspection) inspectCheckpoints(names []string) error {
	for _, name := range names {
		base := format.IndicesOf([]string{name}, format.BasePrefix)
		index := append(base, format.IndicesOf([]string{name}, format.CheckpointPrefix)...)
		if len(index) == 0 {
			continue
		}
		b, err := os.ReadFile(filepath.Join(i.Stored.Path, name))
		if err != nil {
			return err
		}
		c, err := format.ParseCheckpoint(b, i.Stored.Replica)
		if err == nil && c.Index != index[0] {
			c, err = nil, fmt.Errorf("the checkpoint is for entry %d, but its file name gives a different entry: %w",
				c.Index, partitions.ErrDamaged)
		}
		i.Checkpoints = append(i.Checkpoints, CheckpointFound{Name: name, Bytes: int64(len(b)), Checkpoint: c, Err: err})
		switch {
		case errors.Is(err, partitions.ErrNewer):
			i.addFinding(Finding{Health: HealthNewer, File: name, Index: index[0], Text: err.Error()})
		case err != nil:
			i.addFinding(Finding{Health: HealthSpare, File: name, Index: index[0], Text: fmt.Sprintf("cannot read the "+
				"checkpoint: %v", err)})
		case i.newest == nil || c.Index > i.newest.Index:
			i.newest = c
		}
	}
	if i.newest != nil {
		i.LogStart, i.Next = i.newest.LogStart, i.newest.NextOffset
	}
	return nil
}

// dropped returns the index through which the log's prefix was dropped, judging by file names, or 0
// if it never was.
func (i *Inspection) dropped() id.Index {
	names := make([]string, len(i.Checkpoints))
	for n, c := range i.Checkpoints {
		names[n] = c.Name
	}
	bases := format.IndicesOf(names, format.BasePrefix)
	if len(bases) == 0 {
		return 0
	}
	return bases[len(bases)-1]
}

// inspectSegments walks all segments except the leftovers of a DropFront.
func (i *Inspection) inspectSegments(names []string) error {
	firsts := format.SegmentNames(names)
	firsts = firsts[format.FrontSegments(firsts, i.dropped()):]
	var walked format.Surveyor
	for n, first := range firsts {
		s, err := i.overlay.readSegment(i.Stored.Path, first)
		if err != nil {
			return err
		}
		p := segmentFile{first: first, size: int64(len(s.Bytes)), intact: true}
		end := first
		err = walked.Add(i.Stored.Replica, s, func(st format.WalkStep) {
			p.intact = p.intact && !st.Bad
			if !st.Bad {
				end = st.Index + 1
				i.inspectFrame(&walked, st, format.SegmentName(first))
			}
		})
		if errors.Is(err, partitions.ErrNewer) {
			i.addFinding(Finding{Health: HealthNewer, File: format.SegmentName(first), Text: err.Error()})
			return nil
		}
		if err != nil {
			return err
		}
		p.intact = p.intact && (n+1 == len(firsts) || end == firsts[n+1])
		i.segmentFiles = append(i.segmentFiles, p)
		i.Segments, i.Bytes = i.Segments+1, i.Bytes+p.size
	}
	if len(firsts) == 0 {
		i.addFinding(Finding{Health: HealthAmnesia, Text: "all segments are missing"})
		return nil
	}
	if i.newest != nil {
		i.decide(&walked)
	}
	return nil
}

// inspectFrame checks the entry in a valid frame, and adds it to the summary of its run.
func (i *Inspection) inspectFrame(w *format.Surveyor, st format.WalkStep, file string) {
	for len(i.contents) < len(w.Runs) {
		i.contents = append(i.contents, runSummary{})
	}
	c, e := &i.contents[len(w.Runs)-1], &st.Frame.Entry
	c.frames++
	if s, ok := format.SpanOf(e); ok {
		if c.hasOffsets && s.Base != c.next {
			i.addFinding(Finding{Health: HealthWrong, File: file, At: int64(st.At), Index: st.Index,
				Text: fmt.Sprintf("entry %d starts at offset %d, expected %d", st.Index, s.Base, c.next)})
		}
		if !c.hasOffsets {
			c.hasOffsets, c.at, c.base = true, st.Index, s.Base
		}
		c.next = s.Next
		i.gaps = i.gaps || e.Type == partitions.EntryGap
	}
	if e.Type == partitions.EntryConfiguration {
		i.lastConfChange = st.Index
	}
	if e.Type == partitions.EntryLogStart && len(e.Payload) == 8 && e.Index <= i.slot.HardState.Commit {
		i.LogStart = max(i.LogStart, id.Offset(binary.LittleEndian.Uint64(e.Payload))) // it may be in no checkpoint
	}
	if e.Type == partitions.EntryTier {
		i.inspectTierEntry(e)
	}
	if err := checkPayload(e); err != nil {
		i.addFinding(Finding{Health: HealthWrong, File: file, At: int64(st.At), Index: st.Index,
			Text: fmt.Sprintf("entry %d: %v", st.Index, err)})
	}
	if e.Type == partitions.EntryBatch {
		h, err := batch.Verify(e.Payload)
		if err != nil {
			i.addFinding(Finding{Health: HealthWrong, File: file, At: int64(st.At), Index: st.Index,
				Text: fmt.Sprintf("entry %d is not a valid record batch: %v", st.Index, err)})
		}
		c.batches, c.records = c.batches+1, c.records+int64(h.Records)
	}
	if c.hasOffsets && slices.ContainsFunc(i.Checkpoints, func(f CheckpointFound) bool {
		return f.Checkpoint != nil && f.Checkpoint.Index == st.Index
	}) {
		i.next[st.Index] = c.next
	}
}

// checkPayload decodes the payload of an entry that changes replicated state, as a replica would.
func checkPayload(e *partitions.Entry) (err error) {
	switch e.Type {
	case partitions.EntryCompaction:
		_, err = partitions.ParseCompactionPoint(e.Payload)
	case partitions.EntryBegin:
		_, err = partitions.ParseBegin(e.Payload)
	case partitions.EntryExpiry:
		_, err = partitions.ParseProducerExpiry(e.Payload)
	case partitions.EntryTier:
		_, err = tier.ParseState(e.Payload)
	case partitions.EntryQueue:
		_, err = queues.ParseUpdate(e.Payload)
	case partitions.EntryBatch:
		if h, _ := batch.ParseHeader(e.Payload); h.Control() {
			_, err = batch.ParseMarker(e.Payload)
		}
	}
	return err
}

// inspectAborted is checkAborted for an offline log.
func (i *Inspection) inspectAborted() error {
	name, err := i.logs.VerifyAborted(i.Stored.Path, i.newest, i.dropped())
	if !errors.Is(err, partitions.ErrAbortedFile) {
		return err
	}
	f := Finding{Health: HealthAmnesia, File: name, Text: fmt.Sprintf("%v; there is no base checkpoint to rebuild it from", err)}
	if slices.ContainsFunc(i.Checkpoints, func(c CheckpointFound) bool {
		return c.Checkpoint != nil && c.Checkpoint.Index+1 == i.First
	}) {
		f.Health, f.Text = HealthSpare, fmt.Sprintf("%v; it will be rebuilt when the log is next opened", err)
	}
	i.addFinding(f)
	return nil
}
