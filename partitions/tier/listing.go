package tier

import (
	"slices"

	"troupe/partitions/id"
)

// Object is an entry of a bucket's listing.
type Object struct {
	Key  string
	Size int64
}

// Listed is a manifest or a segment in a Listing.
type Listed struct {
	Name Name
	Size int64
}

// Listing has a partition's objects, oldest first: see Name.After. It omits the keys of other programs.
type Listing struct {
	Manifests, Segments []Listed
}

// ParseListing sorts the objects below the partition's prefix.
func (l Location) ParseListing(objects []Object) (all Listing) {
	for _, o := range objects {
		switch name, manifest, ok := l.ParseKey(o.Key); {
		case !ok:
		case !manifest:
			all.Segments = append(all.Segments, Listed{name, o.Size})
		case o.Size <= manifestSize(MaxSegments):
			all.Manifests = append(all.Manifests, Listed{name, o.Size})
		}
	}
	slices.SortFunc(all.Manifests, compareListed)
	slices.SortFunc(all.Segments, compareListed)
	return all
}

func compareListed(a, b Listed) int { return a.Name.order(b.Name) }

func contains(all []Listed, o Listed) bool {
	at, found := slices.BinarySearchFunc(all, o, compareListed)
	return found && all[at] == o
}

// HasManifest reports whether a state's manifest is listed with the right size. A zero state needs none.
func (l Listing) HasManifest(s State) bool {
	return s.IsZero() || contains(l.Manifests, Listed{s.Name, int64(s.ManifestSize)})
}

func (l Listing) lacks(s Segment) bool { return !contains(l.Segments, Listed{s.Upload, s.Size}) }

// Missing returns the segments of a manifest that end after the log start, and that are not listed with
// the right size.
func (l Listing) Missing(m *Manifest, logStart id.Offset) (missing []Segment) {
	for _, s := range m.Segments[m.find(logStart):] {
		if l.lacks(s) {
			missing = append(missing, s)
		}
	}
	return missing
}

// Surplus returns the listed segments that a manifest does not have.
func (l Listing) Surplus(m *Manifest) []Listed {
	live := make(map[Name]bool, len(m.Segments))
	for i := range m.Segments {
		live[m.Segments[i].Upload] = true
	}
	return slices.DeleteFunc(slices.Clone(l.Segments), func(s Listed) bool { return live[s.Name] })
}

// WithGaps returns a manifest in which gaps replace the segments that are not listed.
func (l Listing) WithGaps(m *Manifest) *Manifest {
	kept := *m
	kept.Segments = slices.DeleteFunc(slices.Clone(m.Segments), l.lacks)
	return &kept
}

// Uploaded returns a manifest without the segment of its own upload, if that is not listed. The manifest
// of an abandoned upload may arrive after its segment was deleted.
func (l Listing) Uploaded(m *Manifest) *Manifest {
	n := len(m.Segments)
	switch {
	case n == 0 || m.Segments[n-1].Upload != m.Name || !l.lacks(m.Segments[n-1]):
		return m
	case n == 1:
		return m.Through(m.Start)
	}
	return m.Through(m.Segments[n-2].Next)
}
