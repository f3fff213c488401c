package tiercheck

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"sync"

	"troupe/cmd/troupe/internal/objectstore"
	"troupe/gateway/tools/task"
	"troupe/partitions/compaction"
	"troupe/partitions/id"
	"troupe/partitions/tier"
)

const (
	// parallelSegments is how many segments are downloaded at a time. Each takes one block of memory.
	parallelSegments = 4
	// maxManifestRaces is how often a partition may replace its manifest before it is downloaded.
	maxManifestRaces = 20
	// maxManifestBytes is above the size of the largest manifest.
	maxManifestBytes = tier.MaxSegments * 128
)

// Committed is a leader's state of tiered storage.
type Committed struct {
	Manifest        tier.Name // zero before the first upload
	LogStart, End   id.Offset
	Segments, Bytes int64
}

// Verifier verifies the objects of one partition.
type Verifier struct {
	Store    objectstore.Store
	Location tier.Location
	// Describe returns the current state. It is asked again whenever an object is missing, because the
	// leader may have deleted that object since.
	Describe func(context.Context) (Committed, error)
	// Progress counts what was verified. It is called concurrently.
	Progress func(records, bytes int64)
}

// Result describes a partition's objects.
type Result struct {
	// The records from LogStart to End are in the bucket.
	LogStart id.Offset `json:"log_start"`
	End      id.Offset `json:"tier_end"`
	// Segments, Records and Bytes count the intact segments.
	Segments int64    `json:"segments"`
	Records  int64    `json:"records"`
	Bytes    int64    `json:"bytes"`
	Damaged  []Damage `json:"damaged"`
	// Orphans are the objects that the manifest does not need, and that stayed during the verification.
	// None are reported if the manifest is damaged.
	Orphans []Orphan `json:"orphans"`
}

// Damage is an object that is missing or corrupt, and the offsets that need it.
type Damage struct {
	URL     string    `json:"url"`
	Problem string    `json:"problem"`
	First   id.Offset `json:"first_offset"`
	Next    id.Offset `json:"next_offset"`
}

// Orphan is an object that no committed state needs.
type Orphan struct {
	URL   string `json:"url"`
	Bytes int64  `json:"bytes"`
}

// damage is the error for an object that the store has answered for.
type damage string

func (d damage) Error() string { return string(d) }

const missing damage = "is missing"

func corrupt(err error) error {
	if errors.Is(err, compaction.ErrVersion) {
		return fmt.Errorf("%w; use a newer troupe", err)
	}
	return damage(fmt.Sprintf("is corrupt (%v)", err))
}

// Run verifies every byte of the committed manifest and of its segments above the log start. An error
// means that it could not finish.
func (v *Verifier) Run(ctx context.Context) (*Result, error) {
	listed, err := v.Store.List(ctx, v.Location.Prefix())
	if err != nil {
		return nil, err
	}
	c, m, err := v.manifest(ctx)
	r := &Result{LogStart: c.LogStart, End: c.End, Damaged: []Damage{}, Orphans: []Orphan{}}
	if problem, damaged := errors.AsType[damage](err); damaged {
		url := v.Location.URL(v.Location.ManifestKey(c.Manifest))
		r.Damaged = append(r.Damaged, Damage{url, string(problem), c.LogStart, c.End})
		return r, nil
	}
	if err == nil {
		err = v.segments(ctx, m, r)
	}
	if err == nil {
		err = v.findOrphans(ctx, m, listed, r)
	}
	return r, err
}

// manifest returns a state and its manifest.
func (v *Verifier) manifest(ctx context.Context) (Committed, *tier.Manifest, error) {
	var previous tier.Name
	for range maxManifestRaces {
		c, err := v.Describe(ctx)
		switch {
		case err != nil:
			return c, nil, err
		case c.Segments == 0: // brokers do not read such a manifest
			return c, &tier.Manifest{Name: c.Manifest}, nil
		case c.Manifest == previous:
			return c, nil, missing
		}
		data, err := download(ctx, v.Store, v.Location.ManifestKey(c.Manifest), 0, maxManifestBytes)
		if previous = c.Manifest; errors.Is(err, fs.ErrNotExist) {
			continue
		} else if err != nil {
			return c, nil, err
		}
		m, s, err := tier.ParseManifest(data)
		if err != nil {
			return c, nil, corrupt(err)
		}
		if m.Partition != v.Location.Partition || c != (Committed{s.Name, c.LogStart, s.End, s.Segments, s.Bytes}) {
			return c, nil, damage("is the manifest of another upload")
		}
		return c, m, nil
	}
	return Committed{}, nil, errors.New("the manifest is replaced faster than it can be downloaded; try again later")
}

// segments verifies the segments of a manifest, and adds them to r.
func (v *Verifier) segments(ctx context.Context, m *tier.Manifest, r *Result) error {
	var mu sync.Mutex
	err := task.Range(ctx, len(m.Segments), parallelSegments, func(ctx context.Context, i int) error {
		s := m.Segments[i]
		if s.Next <= r.LogStart {
			return nil
		}
		key := v.Location.SegmentKey(s.Upload)
		err := v.segment(ctx, key, s.Segment)
		if errors.Is(err, fs.ErrNotExist) {
			err = missing
		}
		mu.Lock()
		defer mu.Unlock()
		if problem, damaged := errors.AsType[damage](err); damaged {
			r.Damaged = append(r.Damaged, Damage{v.Location.URL(key), string(problem), s.First, s.Next})
		} else if err != nil {
			return err
		} else {
			r.Segments, r.Records, r.Bytes = r.Segments+1, r.Records+s.Records, r.Bytes+s.Size
		}
		return nil
	})
	if err != nil || len(r.Damaged) == 0 {
		return err
	}
	now, err := v.Describe(ctx)
	r.Damaged = slices.DeleteFunc(r.Damaged, func(d Damage) bool { return d.Next <= now.LogStart })
	slices.SortFunc(r.Damaged, func(a, b Damage) int { return cmp.Compare(a.First, b.First) })
	return err
}

// segment checks a segment's footer against the manifest, and then its blocks against the footer.
func (v *Verifier) segment(ctx context.Context, key string, s compaction.Segment) error {
	const truncated damage = "is truncated"
	footerAt := s.Size - int64(s.FooterSize)
	footer, err := download(ctx, v.Store, key, footerAt, int64(s.FooterSize))
	if err != nil {
		return err
	}
	if len(footer) < int(s.FooterSize) {
		return truncated
	}
	index, err := compaction.ReadIndex(tail{footerAt, bytes.NewReader(footer)}, s)
	if err != nil {
		return corrupt(err)
	}
	body, err := v.Store.ReadRange(ctx, key, 0, footerAt)
	if err != nil {
		return err
	}
	defer body.Close()
	var block []byte
	for n, b := range index.Blocks {
		block = slices.Grow(block[:0], int(b.Size))[:b.Size]
		if _, err := io.ReadFull(body, block); err == io.EOF || err == io.ErrUnexpectedEOF {
			return truncated
		} else if err != nil {
			return err
		}
		if _, err := index.Parse(n, n+1, block); err != nil {
			return corrupt(err)
		}
	}
	v.Progress(s.Records, s.Size)
	return nil
}

// tail is an object of which only the bytes from an offset on were downloaded.
type tail struct {
	offset int64
	bytes  io.ReaderAt
}

func (t tail) ReadAt(b []byte, at int64) (int, error) { return t.bytes.ReadAt(b, at-t.offset) }

// findOrphans adds to r the objects of an earlier listing that m does not need, and that still exist.
func (v *Verifier) findOrphans(ctx context.Context, m *tier.Manifest, listed []objectstore.Object, r *Result) error {
	unneeded := map[string]bool{}
	for _, o := range listed {
		unneeded[o.Key] = true
	}
	delete(unneeded, v.Location.ManifestKey(m.Name))
	for _, s := range m.Segments {
		delete(unneeded, v.Location.SegmentKey(s.Upload))
	}
	if len(unneeded) == 0 {
		return nil
	}
	listed, err := v.Store.List(ctx, v.Location.Prefix())
	if err != nil {
		return err
	}
	now, err := v.Describe(ctx)
	for _, o := range listed {
		name, _, _ := v.Location.ParseKey(o.Key)
		committedSince := name.Compare(m.Name) > 0 && name.Compare(now.Manifest) <= 0
		if unneeded[o.Key] && !committedSince {
			r.Orphans = append(r.Orphans, Orphan{v.Location.URL(o.Key), o.Size})
		}
	}
	return err
}
