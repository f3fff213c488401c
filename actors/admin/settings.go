package admin

import (
	"troupe/partitions"
	"troupe/partitions/catalog"
)

// AlterSettings proposes other settings for the cluster, a broker or a group. It completes when this
// broker's Catalog shows them and its partitions have been configured with them. A new bucket
// for tiered storage is tested first: see ChangeBucket.
//
// Errors: catalog.ErrInvalidSetting, and those of a produce to the catalog's partition.
func (r Requests) AlterSettings(c catalog.AlterSettings, done func(error)) {
	state := r.host.Catalog()
	propose := func(err error) {
		if err != nil {
			done(err)
		} else {
			r.propose(c, done, func(catalog.Result) {
				r.host.Logger().Info("settings changed", "of", c.String(), "set", c.Set, "unset", c.Unset)
			})
		}
	}
	switch url := c.NewBucket(state); {
	case url == "" || r.host.Store() == nil:
		propose(nil)
	case c.Check(state) != nil:
		done(c.Check(state))
	default:
		r.ChangeBucket(partitions.BucketChange{URL: url}, propose)
	}
}
