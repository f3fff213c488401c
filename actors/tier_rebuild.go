package actors

import (
	"errors"
	"fmt"

	"troupe/partitions"
	"troupe/partitions/tier"
)

// rebuild replaces the committed manifest, which has a fault, by the cached copy or from the footers of
// its segments. The sweep has made sure that no newer one exists.
func (t *tierTask) rebuild(fault string) {
	lost := t.at.URL(t.at.ManifestKey(t.state.Name)) + " " + fault
	stop := func(why error, remedy string) {
		t.endSweep(fmt.Errorf("%s, and cannot be rebuilt: %v; %s", lost, why, remedy), t.state.End, true)
	}
	const giveUp = "restore the objects, or give up their records with `troupe tier repair --accept-loss`"
	gaps := t.repair.allows(partitions.TierRecordGaps, partitions.TierKeepLocal)
	view := t.r.tiers.cache.View(t.at, t.state)
	switch cached, miss := view.Manifest(); {
	case int64(len(t.listing.Segments)) < t.state.Segments && !gaps:
		stop(tier.ErrIncomplete, giveUp)
		return
	case miss == nil || t.denied != nil:
		t.replace(cached, "uploaded the manifest again")
		return
	}
	t.readFooters(t.listing.Segments, func(footers []tier.Segment, _ []tier.Name) {
		var m *tier.Manifest
		var err error
		t.compute("rebuild manifest", func() { m, err = t.at.Rebuild(t.state, footers) }, func() {
			switch {
			case err == nil:
				t.replace(m, "rebuilt the manifest from its segments")
			case !errors.Is(err, tier.ErrIncomplete):
				stop(err, "restore the manifest, or move the wrong segments away and run `troupe tier repair`")
			case gaps:
				t.replace(m, fmt.Sprintf("rebuilt the manifest from %d of its %d segments, with gaps for the others",
					len(m.Segments), t.state.Segments))
			default:
				stop(err, giveUp)
			}
		})
	})
}
