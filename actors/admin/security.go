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
	case state.Level < catalog.Access:
		err = r.host.PlannerInput(state).Below("users and ACLs need", catalog.Access)
	case state.Level < catalog.CoordinatorSettings && catalog.RulesLevel(c) == catalog.CoordinatorSettings:
		err = r.host.PlannerInput(state).Below("ACLs for subnets need", catalog.CoordinatorSettings)
	case state.Level < catalog.OIDC && catalog.RulesLevel(c) == catalog.OIDC:
		err = r.host.PlannerInput(state).Below("ACLs for Group:NAME need", catalog.OIDC)
	case state.Level < catalog.RulesLevel(c):
		err = r.host.PlannerInput(state).Below("ACLs for subjects need", catalog.Schemas)
	case state.Level < catalog.Operations:
		switch c := c.(type) {
		case catalog.RevokeCertificates, catalog.UnrevokeCertificates:
			err = r.host.PlannerInput(state).Below("certificate revocation needs", catalog.Operations)
		case catalog.DeleteCredentials:
			if c.DeletesLastUser(state.Security) { // at this level, that would turn logins off on loopback
				err = r.host.PlannerInput(state).Below("deleting the last user needs", catalog.Operations)
			}
		}
	}
	if _, quotas := c.(catalog.AlterQuotas); quotas && err == nil && state.Level < catalog.Quotas {
		err = r.host.PlannerInput(state).Below("client quotas need", catalog.Quotas)
	}
	switch c.(type) {
	case catalog.CopyRules, catalog.CopyUser:
		if err == nil && state.Level < catalog.SafeDefaults {
			err = r.host.PlannerInput(state).Below("following the users and ACLs of another cluster needs", catalog.SafeDefaults)
		}
	}
	if _, restores := c.(catalog.RestoreUser); restores && err == nil {
		err = r.host.CheckRestoreLevel()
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
