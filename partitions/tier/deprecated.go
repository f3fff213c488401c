package tier

import "troupe/partitions/id"

// Garbage returns the listed keys that a leader may delete. committed is the manifest that it has
// applied, and it must have no upload in progress. Objects of later terms stay, because a deposed
// leader cannot know whether they are committed, and so do keys of other programs.
//
// Manifests come first, and must be deleted first: a manifest that exists must be complete, because
// a recovered partition may go back to it.
//
// Deprecated: A segment that the manifest lacks may hold the only copy of its records. Use Listing.
func (l Location) Garbage(listed []Object, committed *Manifest, term id.Term) []string {
	live := make(map[Name]bool, len(committed.Segments))
	for i := range committed.Segments {
		live[committed.Segments[i].Upload] = true
	}
	var manifests, segments []string
	for _, o := range listed {
		switch name, manifest, ok := l.ParseKey(o.Key); {
		case !ok || name.Term > term:
		case manifest && name != committed.Name:
			manifests = append(manifests, o.Key)
		case !manifest && !live[name]:
			segments = append(segments, o.Key)
		}
	}
	return append(manifests, segments...)
}

// Successor returns the newest listed manifest that came after a missing one, in a term up to the
// given one. It lists every segment of the missing one that retention has not deleted.
//
// Deprecated: Use Listing.
func (l Location) Successor(listed []Object, missing Name, term id.Term) (o Object, found bool) {
	newest := missing
	for _, candidate := range listed {
		name, manifest, _ := l.ParseKey(candidate.Key)
		if manifest && name.Term <= term && name.Compare(newest) > 0 && candidate.Size <= manifestSize(MaxSegments) {
			o, found, newest = candidate, true, name
		}
	}
	return o, found
}
