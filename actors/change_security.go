package actors

import (
	"fmt"

	"troupe/partitions"
	"troupe/partitions/catalog"
)

// ChangeSecurity proposes other users or rules. It completes when this broker's Catalog shows them. Errors: those of the command's Validate,
// catalog.ErrUnknownUser, ErrTooManyUsers, ErrTooManyRules, and those of a produce to the catalog's partition; catalog.ErrLevel, with the
// brokers to upgrade, where some do not know users yet.
func (r *Router) ChangeSecurity(c catalog.SecurityCommand, done func(error)) {
	state, err := r.Catalog(), c.Validate()
	switch {
	case err != nil:
	case state.Cluster == 0:
		err = fmt.Errorf("the catalog is not loaded yet: %w", partitions.ErrNotReady)
	case state.Level < catalog.Access:
		err = r.plannerInput(state).Below("users and ACLs need", catalog.Access)
	case state.Level < catalog.Operations:
		switch c := c.(type) {
		case catalog.RevokeCertificates, catalog.UnrevokeCertificates:
			err = r.plannerInput(state).Below("certificate revocation needs", catalog.Operations)
		case catalog.DeleteCredentials:
			if c.DeletesLastUser(state.Security) { // at this level, that would turn logins off on loopback
				err = r.plannerInput(state).Below("deleting the last user needs", catalog.Operations)
			}
		}
	}
	if _, restores := c.(catalog.RestoreUser); restores && err == nil {
		err = r.canRestore()
	}
	if err != nil {
		done(err)
		return
	}
	r.askCatalog(&securityOrder{command: c, done: done})
}

// securityOrder is a command about users or rules.
type securityOrder struct {
	command catalog.SecurityCommand
	done    completion[error]
}

func (o *securityOrder) begin(c *catalogActor) { c.propose(o.command, o) }

func (o *securityOrder) conclude(c *catalogActor, _ catalog.Result, err error) {
	if err == nil {
		c.log.Info("users or ACLs changed", "change", o.command.String())
	}
	c.reconcile() // publishes the change, which callers read from Router.Catalog on completion
	o.refuse(err)
}

func (o *securityOrder) refuse(err error) {
	o.done.call(err)
}
