package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"troupe/gateway/aclrule"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/task"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// allAccess reports whether all users and ACLs are restored. A restore into a cluster that is in use
// must not bring back users and permissions that were removed after the backup.
func (r *restoration) allAccess() bool {
	inUse := r.sameCluster() || r.hasOtherTopics() && len(r.target.Users) > 0
	return r.AllAccess || len(r.Topics) == 0 && !inUse
}

func (r *restoration) sameCluster() bool { return r.target.Cluster.String() == r.manifest.Cluster }

// hasOtherTopics reports whether the cluster has topics that are not from this backup.
func (r *restoration) hasOtherTopics() bool {
	return slices.ContainsFunc(r.target.Topics, func(t protocol.ExportedTopic) bool { return t.Backup != r.manifest.ID })
}

// missingUsers returns the names of the backup's users that the cluster does not have.
func (r *restoration) missingUsers() map[string]bool {
	missing := map[string]bool{}
	for _, u := range r.manifest.Users {
		missing[u.Name] = true
	}
	for _, u := range r.target.Users {
		delete(missing, u.User)
	}
	return missing
}

// users returns the users to restore.
func (r *restoration) users() []User {
	if !r.allAccess() {
		if n := len(r.missingUsers()); n > 0 {
			r.Observer.Warn(fmt.Sprintf("users in the backup that are missing from the cluster: %d; add --all-access "+
				"to restore them",
				n))
		}
		return nil
	}
	users := slices.DeleteFunc(slices.Clone(r.manifest.Users), func(u User) bool { return len(u.Credentials) == 0 })
	if n := len(r.manifest.Users) - len(users); n > 0 {
		r.Observer.Warn(fmt.Sprintf("the backup has no credentials for %d of its users, so these users are not "+
			"restored; create them with `troupe user create`", n))
	}
	return users
}

// acls returns the ACLs to restore, with those that deny first, so that an interrupted restore never
// allows more than the backup did.
func (r *restoration) acls() []protocol.Rule {
	acls := r.manifest.ACLs
	if !r.allAccess() {
		acls = r.topicACLs()
	}
	if r.originalName != "" {
		acls = slices.Concat(acls, r.renamedACLs())
	}
	acls = slices.Concat(acls, r.subjectACLs())
	var deny, allow []protocol.Rule
	for _, acl := range acls {
		if acl.Deny {
			deny = append(deny, protocol.Rule(acl))
		} else {
			allow = append(allow, protocol.Rule(acl))
		}
	}
	return append(deny, allow...)
}

// topicACLs returns ACLs that concern only the restored topics: denials, narrowed to those topics,
// and permissions that name one of them, except for users that are not restored. The original cluster
// needs none, because deleting a topic leaves its ACLs in place.
func (r *restoration) topicACLs() (acls []ACL) {
	if r.sameCluster() || r.originalName != "" {
		return nil
	}
	missing := r.missingUsers()
	for _, t := range r.topics {
		acls = append(acls, aclsOf(r.manifest.ACLs, "topic", t.Name, t.Name, missing)...)
	}
	return acls
}

// aclsOf returns the deny ACLs that cover a resource and the allow ACLs that name it, each with the
// literal name newName. It leaves out the allow ACLs of missing users.
func aclsOf(all []ACL, resource, name, newName string, missing map[string]bool) (acls []ACL) {
	for _, a := range all {
		named := !a.Prefixed && a.Name == name
		covers := named || a.Prefixed && strings.HasPrefix(name, a.Name) || !a.Prefixed && a.Name == "*"
		if a.Resource == resource && (a.Deny && covers || named && !missing[a.User]) {
			a.Name, a.Prefixed = newName, false
			acls = append(acls, a)
		}
	}
	return acls
}

// checkNewReaders returns an error if a topic would gain readers, once the cluster has the users and ACLs to restore. A
// topic that an earlier run has created has passed this check.
func (r *restoration) checkNewReaders(users []User, restored []protocol.Rule) error {
	if r.AcceptNewReaders || len(r.manifest.ACLs)+len(r.manifest.Users) == 0 { // then anyone could read the original
		return nil
	}
	isNew := func(t Topic) bool { return r.ids[t.Name] == 0 }
	staysOpen := r.target.OpenUntilFirstUser && len(users) == 0 && r.settings[catalog.OIDCIssuer] == ""
	if staysOpen && !r.sameCluster() && slices.ContainsFunc(r.topics, isNew) {
		return errors.New("the backup's cluster had users or ACLs, but in this one any local client could read the topics " +
			"without a login; first create a user with `troupe user create NAME --admin`, or pass --accept-new-readers")
	}
	before, after := r.savedRules(), aclrule.ToCatalog(slices.Concat(r.target.Rules, restored))
	for _, t := range r.topics {
		from := cmp.Or(r.originalName, t.Name)
		if gained := catalog.GainedReaders(before, id.Topic(from), after, id.Topic(t.Name)); len(gained) > 0 && isNew(t) {
			return fmt.Errorf("the cluster's ACLs may let %s read topic %q, who could not read %q when it was backed up; "+
				"change the ACLs, choose another name with --topic and --as, or pass --accept-new-readers",
				strings.Join(gained[:min(len(gained), 5)], ", "), t.Name, from)
		}
	}
	return nil
}

// savedRules returns the backup's ACLs.
func (r *restoration) savedRules() []catalog.Rule {
	var all []protocol.Rule
	for _, acl := range r.manifest.ACLs {
		all = append(all, protocol.Rule(acl))
	}
	return aclrule.ToCatalog(all)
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
		r.Observer.Warn("the backup has certificate revocations that differ from the cluster's; add --all-access to " +
			"restore them")
	}
	return nil
}

// restoreAccess applies revocations first, so that a revoked certificate never has a restored ACL.
func (r *restoration) restoreAccess(ctx context.Context, users []User, acls []protocol.Rule) error {
	if _, err := r.client.RevokeCertificates(ctx, r.revoked); err != nil {
		return err
	}
	if err := r.client.RestoreRules(ctx, acls); err != nil {
		return err
	}
	return task.Each(ctx, users, workers, func(ctx context.Context, u User) error {
		kept, err := r.client.RestoreUser(ctx, u.exported())
		if kept {
			r.Observer.Warn(fmt.Sprintf("user %q exists and keeps its current password", u.Name))
		}
		return err
	})
}

func (u User) exported() protocol.ExportedUser {
	user := protocol.ExportedUser{User: u.Name}
	for _, c := range u.Credentials {
		user.Credentials = append(user.Credentials, protocol.StoredCredential{
			Mechanism: c.Mechanism, Iterations: c.Iterations, Salt: c.Salt, StoredKey: c.StoredKey, ServerKey: c.ServerKey,
		})
	}
	return user
}
