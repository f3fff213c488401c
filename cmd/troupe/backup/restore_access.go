package backup

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"troupe/gateway/protocol"
)

// allAccess reports whether all users and ACLs are restored. Restoring single topics into a live
// cluster must not bring back users and permissions that were removed after the backup.
func (r *restoration) allAccess() bool { return len(r.Topics) == 0 || r.AllAccess }

// users returns the users to restore.
func (r *restoration) users() []User {
	if !r.allAccess() {
		return nil
	}
	users := slices.DeleteFunc(slices.Clone(r.manifest.Users), func(u User) bool { return len(u.Credentials) == 0 })
	if n := len(r.manifest.Users) - len(users); n > 0 {
		r.Observer.Warn(fmt.Sprintf("the backup has no credentials for %d of its users; create them with `troupe user create`", n))
	}
	return users
}

// acls returns the ACLs to restore, with those that deny first, so that an interrupted restore never
// allows more than the backup did.
func (r *restoration) acls() []protocol.Rule {
	var deny, allow []protocol.Rule
	for _, acl := range r.manifest.ACLs {
		switch {
		case !r.allAccess() && !slices.ContainsFunc(r.topics, acl.protects):
		case acl.Deny:
			deny = append(deny, protocol.Rule(acl))
		default:
			allow = append(allow, protocol.Rule(acl))
		}
	}
	return append(deny, allow...)
}

// protects reports whether an ACL is restored with a single topic: if it names exactly that topic,
// or denies access to it.
func (a ACL) protects(t Topic) bool {
	switch {
	case a.Resource != "topic":
		return false
	case a.Prefixed:
		return a.Deny && strings.HasPrefix(t.Name, a.Name)
	}
	return a.Name == t.Name || a.Deny && a.Name == "*"
}

// revocations returns the certificate revocations to restore.
func (r *restoration) revocations() []protocol.Revocation {
	var all []protocol.Revocation
	for _, one := range r.manifest.Revocations {
		all = append(all, protocol.Revocation(one))
	}
	if r.allAccess() {
		return all
	}
	present := make(map[protocol.Revocation]bool)
	for _, one := range r.target.Revocations {
		present[one] = true
	}
	if slices.ContainsFunc(all, func(one protocol.Revocation) bool { return !present[one] }) {
		r.Observer.Warn("the backup has certificate revocations that differ from the cluster's; " +
			"with --topic, they are restored only if you add --all-access")
	}
	return nil
}

// restoreAccess applies revocations first, so that a revoked certificate never has a restored ACL.
func (r *restoration) restoreAccess(ctx context.Context, users []User, acls []protocol.Rule) error {
	if _, err := r.client.RevokeCertificates(ctx, r.revocations()); err != nil {
		return err
	}
	if err := r.client.PutRules(ctx, acls); err != nil {
		return err
	}
	return forEach(ctx, users, func(ctx context.Context, u User) error {
		user := protocol.ExportedUser{User: u.Name}
		for _, c := range u.Credentials {
			user.Credentials = append(user.Credentials, protocol.StoredCredential{
				Mechanism: c.Mechanism, Iterations: c.Iterations, Salt: c.Salt, StoredKey: c.StoredKey, ServerKey: c.ServerKey,
			})
		}
		kept, err := r.client.RestoreUser(ctx, user)
		if kept {
			r.Observer.Warn(fmt.Sprintf("user %q exists and keeps its current password", u.Name))
		}
		return err
	})
}
