package disk

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"sort"

	"troupe/simulation/internal/engine"
	"troupe/simulation/internal/fault"
)

// PowerLoss draws which unsynced data and directory entries survive. A prefix of the directory
// changes survives, as in a journaling file system. Pages survive in any order.
func (v *Volume) PowerLoss(random *rand.Rand, plan *fault.Plan, broker string) {
	keep := random.IntN(len(v.pending) + 1)
	for i, r := range slices.Backward(v.pending) {
		if i < keep || !plan.Strike(r.loss(), broker+", "+max(r.from, r.to)) {
			keep = i + 1 // the earlier changes survive too
			break
		}
	}
	for _, r := range v.pending[:keep] {
		r.apply(v.durable)
	}
	v.pending = nil
	clear(v.files)
	for _, name := range sortedKeys(v.durable) {
		f := v.durable[name]
		f.powerLoss(random, plan, broker+", "+name)
		v.files[name] = f
	}
}

// loss returns the kind of fault for losing the change.
func (r rename) loss() fault.Kind {
	if r.from == "" {
		return fault.LostCreate
	}
	return fault.LostRename
}

// powerLoss draws which unsynced pages survive.
func (f *file) powerLoss(random *rand.Rand, plan *fault.Plan, where string) {
	if len(f.dirty) > 0 {
		fate, image := f.fate(random)
		if !plan.Strike(fate, where) {
			image = slices.Clone(f.data) // the data reached the disk in time
		}
		f.synced = image
	}
	if !bytes.Equal(f.data, f.synced) {
		f.data = slices.Clone(f.synced)
	}
	clear(f.dirty)
}

// fate draws which pages survive.
func (f *file) fate(random *rand.Rand) (fault.Kind, []byte) {
	pages := make([]int, 0, len(f.dirty))
	for page := range f.dirty {
		pages = append(pages, page)
	}
	sort.Ints(pages)
	switch random.IntN(6) {
	case 0:
		return fault.LostAll, f.synced
	case 1:
		return fault.KeptAll, slices.Clone(f.data)
	case 2:
		return fault.LostSuffix, f.mix(pages[:random.IntN(len(pages))], -1, 0)
	case 3:
		i := random.IntN(len(pages))
		return fault.TornPage, f.mix(pages[:i+1], pages[i], random.IntN(PageSize))
	case 4:
		return fault.ZeroTail, f.zeroTail(random)
	default:
		kept := slices.DeleteFunc(pages, func(int) bool { return engine.Chance(random, 50) })
		return fault.LostPages, f.mix(kept, -1, 0)
	}
}

// mix returns the synced bytes overwritten with the given dirty pages. Of page torn, only the first
// bytes are written.
func (f *file) mix(pages []int, torn, bytes int) []byte {
	image := slices.Clone(f.synced)
	if len(f.data) < len(image) && len(pages) > 0 {
		image = image[:len(f.data)]
	}
	for _, page := range pages {
		low := min(page*PageSize, len(f.data))
		high := min(low+PageSize, len(f.data))
		if page == torn {
			high = min(low+bytes, high)
		}
		if high > len(image) {
			image = append(image, make([]byte, high-len(image))...)
		}
		copy(image[low:high], f.data[low:high])
	}
	return image
}

// zeroTail returns the contents of a file whose new size reached the disk, but whose new bytes are
// zeros from a random position on.
func (f *file) zeroTail(random *rand.Rand) []byte {
	image := slices.Clone(f.synced)
	grown := len(f.data) - len(f.synced)
	if grown <= 0 {
		return image
	}
	arrived := len(f.synced) + random.IntN(grown)
	image = append(image, f.data[len(f.synced):arrived]...)
	return append(image, make([]byte, len(f.data)-arrived)...)
}
