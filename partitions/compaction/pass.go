package compaction

import (
	"cmp"
	"errors"
	"fmt"

	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// Limits set the sizes of a pass and its output. Zero fields take their defaults.
type Limits struct {
	SegmentBytes int // of a compacted segment, approximately; default 32 MiB
	BlockBytes   int // of a block, and of a batch before compression; default 64 KiB
	TableBytes   int // of the table of keys, at 32 bytes per slot; default 16 MiB
	WindowBits   int // records whose selection is in memory at once, at one bit each; default 2^26
	StepBytes    int // of work in one Step, approximately; default 256 KiB
}

// OrDefaults returns l with the defaults in place of its zero fields.
func (l Limits) OrDefaults() Limits {
	return Limits{
		SegmentBytes: cmp.Or(l.SegmentBytes, 32<<20),
		BlockBytes:   cmp.Or(l.BlockBytes, 64<<10),
		TableBytes:   cmp.Or(l.TableBytes, 16<<20),
		WindowBits:   cmp.Or(l.WindowBits, 1<<26),
		StepBytes:    cmp.Or(l.StepBytes, 256<<10),
	}
}

// Options describe a pass.
type Options struct {
	Partition id.Partition
	// From is the replica's manifest. Its segments must stay in place during the pass.
	From *Manifest
	// Start, Through and Purged are those of the result, unless From has higher ones.
	Start, Through, Purged id.Offset
	Log                    Log
	// LogBytes is about how much of the log will be read. It is used only by Percent.
	LogBytes int64
	Files    Files
	Limits   Limits
}

// Stats count the bytes that a pass has read and written, including temporary files.
type Stats struct {
	Read, Written int64
}

// ErrMismatch means that the output of a pass does not hold the records that it should.
var ErrMismatch = errors.New("compaction: the output does not match the input")

type stage uint8

const (
	scanning  stage = iota // the input, for its keys
	reducing               // the table of keys
	copying                // the input, to the output
	finishing              // the input has ended
	finished
)

// Pass computes the segments for a compaction point. It runs in steps, so that its owner can throttle
// and cancel it. It changes nothing that readers see: that happens when its Result is installed.
type Pass struct {
	options Options
	result  Manifest
	stage   stage
	stats   Stats

	in      input
	scanner batch.Scanner
	ordinal int64 // of the next record of the input
	// position is the offset after the last batch that was copied from.
	position id.Offset
	// scanned and copied count the bytes of input in each stage.
	scanned, copied int64

	scratch   scratch
	keys      keyTable
	last      keyEntry // the last record that was scanned
	survivors selection

	out output
	// audit checks the segment that was written last, whose records must have the sum content. No
	// input is read until it is done. It is nil otherwise.
	audit   *Audit
	content uint64
}

// NewPass prepares a pass. It does no I/O.
func NewPass(o Options) *Pass {
	o.Limits = o.Limits.OrDefaults()
	o.From = o.From.From(o.Start)
	p := &Pass{options: o, result: Manifest{
		Partition: o.Partition, Start: o.From.Start,
		Through: max(o.Through, o.From.Through), Purged: max(o.Purged, o.From.Purged),
	}}
	p.scratch = scratch{files: o.Files, blockBytes: o.Limits.BlockBytes / 2, stats: &p.stats}
	p.keys = keyTable{scratch: &p.scratch, maxSlots: o.Limits.TableBytes / keyEntrySize}
	p.survivors = selection{scratch: &p.scratch, window: int64(o.Limits.WindowBits)}
	p.out = output{files: o.Files, blockBytes: o.Limits.BlockBytes, stats: &p.stats, next: p.result.Start}
	p.rewind()
	return p
}

func (p *Pass) rewind() {
	o := &p.options
	o.Log.Rewind()
	p.in = input{
		files: o.Files, log: o.Log, maxBytes: min(o.Limits.StepBytes, 256<<10), stats: &p.stats,
		segments: o.From.Segments, covered: max(o.From.Through, p.result.Start), through: p.result.Through,
	}
	p.ordinal, p.position = 0, p.result.Start
}

// Step does about Limits.StepBytes of work, and reports whether the pass is complete. After an error
// the pass must be closed. The error unwraps to ErrCorrupt only if an old segment is corrupt.
func (p *Pass) Step() (done bool, err error) {
	for budget := p.options.Limits.StepBytes; budget > 0 && p.stage != finished; {
		var work int
		switch {
		case p.audit != nil:
			work, err = p.checkOutput()
		case p.keys.crowded():
			work, err = p.keys.spillPart()
		case p.stage == scanning:
			work, err = p.scan()
		case p.stage == reducing:
			work, err = p.reduce()
		case p.stage == copying:
			work, err = p.copy()
		default:
			err = p.finish()
		}
		if err != nil {
			return false, err
		}
		budget -= max(work, 1)
	}
	return p.stage == finished, nil
}

// scan enters the records of one batch into the table of keys.
func (p *Pass) scan() (work int, err error) {
	e, ok, err := p.in.next()
	if err != nil {
		return 0, err
	}
	if !ok {
		p.stage = reducing
		if p.last.purged() { // the last record always stays
			err = p.survivors.add(&p.last)
		}
		return 0, err
	}
	p.scanned += int64(len(e.Batch))
	scanErr := p.scanner.Scan(e.Batch, func(r batch.RawRecord) bool {
		ordinal := p.ordinal
		p.ordinal++
		work += keyEntrySize + len(r.Fields)
		if r.Offset < p.result.Start {
			return true
		}
		p.last = newKeyEntry(&r, ordinal, r.Key != nil && r.Tombstone && r.Offset < p.result.Purged)
		if r.Key == nil {
			err = p.survivors.add(&p.last)
		} else {
			err = p.keys.insert(&p.last)
		}
		return err == nil
	})
	return work, cmp.Or(scanErr, err)
}

func (p *Pass) reduce() (work int, err error) {
	work, done, err := p.keys.reduce(&p.survivors)
	if done {
		p.stage = copying
		p.rewind()
	}
	return work, err
}

// copy copies the survivors of one batch, or keeps one old segment.
func (p *Pass) copy() (work int, err error) {
	if p.out.size() >= int64(p.options.Limits.SegmentBytes) {
		return 0, p.endSegment()
	}
	if s := p.in.upcoming(); s != nil {
		if handled, err := p.keep(*s); handled || err != nil {
			return 0, err
		}
	}
	e, ok, err := p.in.next()
	if err != nil {
		return 0, err
	}
	if !ok {
		p.stage = finishing
		if err := p.out.fill(p.position); err != nil {
			return 0, err
		}
		return 0, p.endSegment()
	}
	p.copied += int64(len(e.Batch))
	if err := p.advance(e.First); err != nil {
		return 0, err
	}
	p.position = max(p.position, e.Next)
	return p.copyBatch(&e)
}

// advance moves to the next batch of the input. A jump is a recorded gap, and stays a jump.
func (p *Pass) advance(first id.Offset) error {
	if first <= p.position {
		return nil
	}
	err := p.out.fill(p.position)
	p.position, p.out.next = first, first
	return err
}

// keep lists an old segment in the result if it is large, loses nothing, and begins where the
// output ends. If it does not handle the segment, its survivors must be copied.
func (p *Pass) keep(s Segment) (handled bool, err error) {
	if err := p.advance(s.First); err != nil {
		return false, err
	}
	survivors, err := p.survivors.count(p.ordinal, s.Records)
	if err != nil || survivors != s.Records || s.First != p.out.next || s.Size < int64(p.options.Limits.SegmentBytes/2) {
		return false, err
	}
	if err := p.endSegment(); err != nil || p.audit != nil {
		return true, err // the output before it is committed first
	}
	p.in.skip()
	p.result.Segments = append(p.result.Segments, s)
	p.ordinal, p.copied = p.ordinal+s.Records, p.copied+s.Size
	p.position, p.out.next = s.Next, s.Next
	return true, nil
}

func (p *Pass) copyBatch(e *Entry) (work int, err error) {
	h, err := batch.ParseHeader(e.Batch)
	if err != nil {
		return 0, err
	}
	ordinal, records := p.ordinal, int64(h.Records)
	p.ordinal += records
	work = len(e.Batch)
	switch survivors, err := p.survivors.count(ordinal, records); {
	case err != nil || survivors == 0:
		return work, err
	case survivors == records && e.First == p.out.next && work >= p.options.Limits.BlockBytes/4 &&
		(records == int64(e.Next-e.First) || e.Next <= p.options.From.Through):
		return work, p.out.addBatch(e, &p.scanner)
	}
	scanErr := p.scanner.Scan(e.Batch, func(r batch.RawRecord) bool {
		var survives bool
		survives, err = p.survivors.has(ordinal)
		if survives {
			work += len(r.Fields)
			err = p.out.addRecord(&h, &r, e.Appended)
		}
		ordinal++
		return err == nil
	})
	return work, cmp.Or(scanErr, err)
}

func (p *Pass) endSegment() (err error) {
	p.audit, p.content, err = p.out.finish(p.result.Partition)
	return err
}

// checkOutput reads back one block of the new segment, and commits the segment after the last.
func (p *Pass) checkOutput() (work int, err error) {
	if !p.audit.done() {
		work, err = p.audit.step(&p.scanner)
		p.stats.Read += int64(work)
		return work, err
	}
	if p.audit.content != p.content {
		return 0, fmt.Errorf("the new segment that starts at offset %d failed verification: %w", p.audit.summary.First, ErrMismatch)
	}
	s, err := p.audit.Commit(&p.scanner)
	if err != nil {
		return 0, err
	}
	p.result.Segments, p.audit = append(p.result.Segments, s), nil
	return 0, nil
}

// finish compares the whole result with the records that the scan selected.
func (p *Pass) finish() error {
	var got tally
	for _, s := range p.result.Segments {
		got.records, got.sum = got.records+s.Records, got.sum+s.Sum
	}
	if want := p.survivors.tally; got != want {
		return fmt.Errorf("the compacted segments have %d records with checksum %016x, but should have %d records "+
			"with checksum %016x: %w",
			got.records, got.sum, want.records, want.sum, ErrMismatch)
	}
	if err := p.result.Check(); err != nil {
		return fmt.Errorf("%v: %w", err, ErrMismatch)
	}
	p.stage = finished
	return nil
}

// Result returns the new manifest once Step has reported that the pass is complete. All its segments
// are committed.
func (p *Pass) Result() *Manifest {
	result := p.result // a pointer into the pass would keep its buffers alive
	return &result
}

// Stats returns the I/O so far.
func (p *Pass) Stats() Stats { return p.stats }

// Percent estimates how much of the pass is done, from 0 to 99.
func (p *Pass) Percent() int {
	if p.stage == scanning {
		return int(min(49, 50*p.scanned/max(1, p.options.From.Bytes()+p.options.LogBytes)))
	}
	return 50 + int(min(49, 50*p.copied/max(1, p.scanned)))
}

// Close releases the pass's files. Segments that it committed stay until the store removes the
// files that no manifest lists.
func (p *Pass) Close() {
	p.in.close()
	p.scratch.close()
	p.out.close()
	if p.audit != nil {
		p.audit.file.Discard()
		p.audit = nil
	}
}
