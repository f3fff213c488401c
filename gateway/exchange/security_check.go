package exchange

import (
	"fmt"

	"troupe/gateway/access"
	"troupe/partitions/catalog"
)

// CheckSecurityChange returns an error if a client's commands, applied in order, would create a user with
// a misleading name, or would lock that client out. It leaves all other errors to the catalog.
//
// A client may not give up its own administration, even if there seem to be other administrators: only its
// own login is known to work. So every accepted change leaves a login that can undo it.
func CheckSecurityChange(by *access.Identity, state *catalog.State, commands ...catalog.SecurityCommand) error {
	next, invalid := state, error(nil)
	for _, c := range commands {
		switch c := c.(type) {
		case catalog.PutCredentials:
			if state.Security.Users.At(c.User) == nil {
				if err := catalog.CheckNewUser(c.User); err != nil {
					return err
				}
			}
			continue
		case catalog.PutRules, catalog.CopyRules, catalog.DeleteRules:
			invalid = catalog.ErrInvalidRule
		case catalog.DeleteCredentials:
			invalid = catalog.ErrInvalidUser
		case catalog.RevokeCertificates:
			invalid = catalog.ErrInvalidRevocation
		default:
			continue
		}
		next, _ = next.Try(c) // a rejected command changes nothing
	}
	if by == nil || next.Security == state.Security {
		return nil
	}
	// Commands and the console list the ACLs before they remove one, so they need describe too.
	for _, op := range []catalog.Operation{catalog.OperationAlter, catalog.OperationDescribe} {
		if by.MayCluster(state.Security, op) && !by.MayCluster(next.Security, op) {
			return fmt.Errorf("the change would lock you out: %v would lose the %v permission on the cluster, and "+
				"could not undo it; make the change as another administrator, or with the cluster secret "+
				"(--secret-file): %w", by.Principal(), op, invalid)
		}
	}
	return nil
}
