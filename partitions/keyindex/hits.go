package keyindex

import (
	"slices"

	"troupe/partitions"
	"troupe/partitions/id"
)

// within returns the offsets of a part that are in a span.
func (p part) within(s partitions.Span) partitions.Span {
	first := max(p.First, s.First)
	return partitions.Span{First: first, Next: max(first, min(p.Next, s.Next))}
}

// inMemory returns the pairs of a part in memory that are in a span.
func (p part) inMemory(s partitions.Span) []pair {
	s = p.within(s)
	return p.run.memory[search(p.run.memory, s.First):search(p.run.memory, s.Next)]
}

// hits calls visit for the offsets in a span that have a hash, in order, until it returns false or an error.
func (r *Reader) hits(hash uint64, s partitions.Span, newestFirst bool, visit func(id.Offset) (bool, error)) (err error) {
	parts, more := slices.All(r.index.parts), true
	if newestFirst {
		parts = slices.Backward(r.index.parts)
	}
	for _, p := range parts {
		switch s := p.within(s); {
		case s.First == s.Next || p.run.pairs == 0:
		case p.run.Number == 0:
			more, err = memoryHits(p.inMemory(s), hash, newestFirst, visit)
		default:
			more, err = r.fileHits(p.run, hash, s, newestFirst, visit)
		}
		if !more || err != nil {
			break
		}
	}
	return err
}

func memoryHits(pairs []pair, hash uint64, newestFirst bool, visit func(id.Offset) (bool, error)) (more bool, err error) {
	i, step := 0, 1
	if newestFirst {
		i, step = len(pairs)-1, -1
	}
	for ; uint(i) < uint(len(pairs)); i += step {
		if pairs[i].hash != hash {
			continue
		}
		if more, err := visit(pairs[i].offset); !more || err != nil {
			return false, err
		}
	}
	return true, nil
}

func (r *Reader) fileHits(run *Run, hash uint64, s partitions.Span, newestFirst bool, visit func(id.Offset) (bool, error)) (more bool, err error) {
	f, err := r.file(run)
	if err != nil {
		return false, err
	}
	var i, step int64
	if newestFirst {
		i, step = f.rank(pair{hash, s.Next})-1, -1
	} else {
		i, step = f.rank(pair{hash, s.First}), 1
	}
	for ; i >= 0 && i < run.pairs; i += step {
		p := f.at(i)
		if f.err != nil || p.hash != hash || p.offset < s.First || p.offset >= s.Next {
			break
		}
		if more, err := visit(p.offset); !more || err != nil {
			return false, err
		}
	}
	return true, f.err
}

// file returns the open file of a run.
func (r *Reader) file(run *Run) (*runReader, error) {
	if i := slices.IndexFunc(r.open, func(f *runReader) bool { return f.run == run }); i >= 0 {
		return r.open[i], nil
	}
	f, err := openRun(r.config.Files, run, make([]byte, blockBytes))
	if err == nil {
		r.open = append(r.open, f)
	}
	return f, err
}

// countMisplaced counts the records whose key belongs in another partition.
func (r *Reader) countMisplaced() (n int64, err error) {
	for _, p := range r.index.parts {
		switch s := p.within(r.log.Span); {
		case p.run.misplaced == 0 || s == p.run.Span:
			n += p.run.misplaced
		case p.run.Number == 0:
			_, _ = memoryHits(p.inMemory(s), misplacedHash, false, func(id.Offset) (bool, error) { n++; return true, nil })
		default:
			f, err := r.file(p.run)
			if err != nil {
				return 0, err
			}
			if n += f.rank(pair{misplacedHash, s.Next}) - f.rank(pair{misplacedHash, s.First}); f.err != nil {
				return 0, f.err
			}
		}
	}
	return n, nil
}
