package admin

import (
	"fmt"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/tier"
)

// AlterSettings proposes other settings for the cluster, a broker or a group. It completes when this
// broker's Catalog shows them and its partitions have been configured with them. A new bucket
// for tiered storage is tested first: see ChangeBucket.
//
// Errors: catalog.ErrInvalidSetting, catalog.ErrLevel, and those of a produce to the catalog's
// partition.
func (r Requests) AlterSettings(c catalog.AlterSettings, done func(error)) {
	state := r.host.Catalog()
	// A released broker would stop at a command that it cannot decode.
	if state.Level < catalog.KafkaParity {
		done(r.host.PlannerInput(state).Below("cluster, broker and group settings need", catalog.KafkaParity))
		return
	}
	propose := func(err error) {
		if err != nil {
			done(err)
		} else {
			r.propose(c, done, func(catalog.Result) {
				r.host.Logger().Info("settings changed", "of", c.String(), "set", c.Set, "unset", c.Unset)
			})
		}
	}
	switch url, store := c.NewBucket(state), r.host.Store(); {
	case url == "" || store == nil:
		propose(nil)
	case c.Check(state) != nil:
		done(c.Check(state))
	case state.Level >= catalog.Safeguards:
		r.ChangeBucket(partitions.BucketChange{URL: url}, propose)
	default:
		store.List(url, tier.OwnerPrefix(state.Cluster), func(_ []tier.Object, err error) {
			if err != nil {
				err = fmt.Errorf("cannot use %s for tiered storage: %v: %w", url, err, catalog.ErrInvalidSetting)
			}
			propose(err)
		})
	}
}
