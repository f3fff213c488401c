package keyindex

import (
	"math"

	"troupe/partitions"
)

const (
	// A merge takes minMergeRuns to maxMergeRuns neighbors, none of which has more than a third of their pairs. So a
	// pair is rewritten only when its run triples, and 100 million pairs are in about 20 runs.
	minMergeRuns = 4
	maxMergeRuns = 32
	// stepBlocks is how much a merge writes in one step, and readBlocks how much it reads from a file at once.
	stepBlocks = 512
	readBlocks = 16
	// A run in memory of at most tinyPairs and tinyBytes of the log is cheaper to scan again than to store.
	tinyPairs = 256
	tinyBytes = 1 << 20
)

// Merge is the job of writing neighboring parts of an index to one file. It takes either one run in memory, or files.
// It holds no memory between its steps, and only the new file stays open.
type Merge struct {
	partitions.Span
	config *Config
	parts  []part
	taken  []int64 // the number of each part's pairs that were read
	out    runWriter
}

// NextSave returns the job that saves a run in memory, or nil if none needs that. The last run stays in memory while
// it can grow, if it is tiny or growing is set.
func (c *Config) NextSave(x Index, busy []partitions.Span, growing bool) *Merge {
	for i, p := range x.parts {
		r := p.run
		tiny := cap(r.memory) <= tinyPairs && r.scanned <= tinyBytes
		stays := i == len(x.parts)-1 && !c.full(r) && (growing || tiny)
		if r.Number == 0 && !stays && !overlaps(busy, p.Span) {
			return c.newMerge(x.parts[i : i+1])
		}
	}
	return nil
}

// NextMerge returns the smallest merge of files that is due outside the busy spans, or nil. That may also be the
// rewrite of one file that answers for less than three quarters of its span.
func (c *Config) NextMerge(x Index, now Compacted, busy []partitions.Span) *Merge {
	// The newest file stays apart. After a power loss it may lie beyond the log's end, and is then built again.
	newest := len(x.parts) - 1
	for newest > 0 && x.parts[newest].run.Number == 0 {
		newest--
	}
	var best []part
	lowest := int64(math.MaxInt64)
	for i, first := range x.parts {
		total, largest, outdated := int64(0), int64(0), first.run.outdated(now)
		for j := i; j < min(len(x.parts), i+maxMergeRuns); j++ {
			p := x.parts[j]
			// Outdated pairs are about to be replaced, and would make the others outdated too.
			if p.run.Number == 0 || overlaps(busy, p.Span) || j > i && (j >= newest || p.First != x.parts[j-1].Next || p.run.outdated(now) != outdated) {
				break
			}
			weight := p.run.pairs + blockPairs
			total, largest = total+weight, max(largest, weight)
			clipped := j == i && !outdated && float64(p.Next-p.First) < 0.75*float64(p.run.Next-p.run.First)
			if total < lowest && (clipped || j-i+1 >= minMergeRuns && 3*largest <= total) {
				best, lowest = x.parts[i:j+1], total
			}
		}
	}
	if best == nil {
		return nil
	}
	return c.newMerge(best)
}

func (c *Config) newMerge(parts []part) *Merge {
	m := &Merge{config: c, parts: parts, taken: make([]int64, len(parts))}
	m.First, m.Next = parts[0].First, parts[len(parts)-1].Next
	m.out.run = Run{Span: m.Span, placement: c.Placement}
	for _, p := range parts {
		to, from := &m.out.run.compacted, p.run.compacted
		to.Through, to.Purged = max(to.Through, from.Through), max(to.Purged, from.Purged)
		m.out.run.sparseEnd = max(m.out.run.sparseEnd, p.run.sparseEnd)
	}
	return m
}

// Saves reports whether the job takes a run in memory. It then has one step.
func (m *Merge) Saves() bool { return m.parts[0].run.Number == 0 }

// Bytes returns about how large the new file can be.
func (m *Merge) Bytes() (n int64) {
	for _, p := range m.parts {
		n += pairsBytes(p.run.pairs)
	}
	return n
}

// Step writes a part of the file with the given number, and returns how many bytes. It returns the new run after the
// last step. After an error, or if the job is given up, call Abort.
func (m *Merge) Step(number uint64) (done *Run, written int64, err error) {
	w := &m.out
	if w.file == nil {
		if w.file, err = m.config.Files.Create(number); err != nil {
			return nil, 0, err
		}
		w.run.Number = number
	}
	before, ended := w.run.pairs, true
	defer func() { w.out, written = nil, pairsBytes(w.run.pairs-before) }()
	if m.Saves() {
		m.addMemory()
	} else if ended, err = m.addFiles(); err != nil {
		return nil, 0, err
	}
	if !ended {
		return nil, 0, w.flush()
	}
	if done, err = w.commit(m.config.Replica); err != nil {
		return nil, 0, err
	}
	return done, 0, nil
}

// Abort removes the unfinished file.
func (m *Merge) Abort() {
	if m.out.file != nil {
		m.out.file.Discard()
	}
}

func (m *Merge) addMemory() {
	pairs := m.parts[0].inMemory(m.Span)
	m.out.out = make([]byte, 0, pairsBytes(int64(len(pairs)))+int64(trailerBytes))
	for _, p := range sortPairs(pairs) {
		m.out.add(p)
	}
}

// mergeInput is a part that has pairs left.
type mergeInput struct {
	head pair // the pair at taken
	*runReader
	span  partitions.Span
	taken *int64
}

// addFiles adds the next pairs of the files, up to the end of a block, and reports whether there are no more.
func (m *Merge) addFiles() (ended bool, err error) {
	inputs, left := make([]mergeInput, 0, len(m.parts)), int64(0)
	for i, p := range m.parts {
		if m.taken[i] == p.run.pairs {
			continue
		}
		r, err := openRun(m.config.Files, p.run, make([]byte, readBlocks*blockBytes))
		if err != nil {
			return false, err
		}
		defer r.file.Close()
		inputs, left = append(inputs, mergeInput{r.at(m.taken[i]), r, p.Span, &m.taken[i]}), left+p.run.pairs-m.taken[i]
	}
	m.out.out = make([]byte, 0, min(pairsBytes(left), stepBlocks*blockBytes)+int64(trailerBytes))
	for len(inputs) > 0 && len(m.out.out) < stepBlocks*blockBytes {
		lowest := 0
		for i := 1; i < len(inputs); i++ {
			if inputs[i].head.hash < inputs[lowest].head.hash { // with equal hashes, the earlier part has the lower offsets
				lowest = i
			}
		}
		in := &inputs[lowest]
		if in.err != nil {
			return false, in.err
		}
		if in.head.offset >= in.span.First && in.head.offset < in.span.Next {
			m.out.add(in.head)
		}
		if *in.taken++; *in.taken < in.run.pairs {
			in.head = in.at(*in.taken)
		} else {
			inputs = append(inputs[:lowest], inputs[lowest+1:]...)
		}
	}
	return len(inputs) == 0, nil
}
