package admin

import (
	"fmt"

	"troupe/partitions"
	"troupe/partitions/catalog"
)

// ChangeSecurity proposes a change of users or ACLs. It completes when this broker's Catalog
// reflects it.
//
// Errors: those of the command's Validate, catalog.ErrUnknownUser, ErrTooManyUsers,
// ErrTooManyRules, those of a produce to the catalog's partition, and catalog.ErrLevel, with the
// brokers to upgrade, if some do not support the command yet.
func (r Requests) ChangeSecurity(c catalog.SecurityCommand, done func(error)) {
	state, err := r.host.Catalog(), c.Validate()
	switch {
	case err != nil:
	case state.Cluster == 0:
		err = fmt.Errorf("the catalog is not loaded yet: %w", partitions.ErrNotReady)
	}
	switch c.(type) {
	case catalog.CopyRules, catalog.CopyUser:
		if err == nil && state.Level < catalog.SafeDefaults {
			err = r.host.PlannerInput(state).Below("following the users and ACLs of another cluster needs", catalog.SafeDefaults)
		}
	}
	if err != nil {
		done(err)
		return
	}
	what := "users or ACLs changed"
	if _, quotas := c.(catalog.AlterQuotas); quotas {
		what = "client quotas changed"
	}
	r.propose(c, done, func(catalog.Result) { r.host.Logger().Info(what, "change", c.String()) })
}
