package accounts

import (
	"context"
	"fmt"
	"slices"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/catalog"
)

// undoTimeout bounds the removal of a failed administrator's ACLs.
const undoTimeout = 10 * time.Second

// Cluster is the part of client.Client that manages users and ACLs.
type Cluster interface {
	ListUsers(ctx context.Context) ([]client.ListedUser, error)
	PutUser(ctx context.Context, user string, credentials []client.Credential) error
	DeleteUser(ctx context.Context, user string, mechanisms ...string) error
	ListRules(ctx context.Context) ([]client.Rule, error)
	PutRules(ctx context.Context, rules []client.Rule) error
	DeleteRules(ctx context.Context, rules []client.Rule) error
}

// Account is what a cluster has for one user name.
type Account struct {
	Name   string
	Exists bool          // the user has a password
	Rules  []client.Rule // those that name the user
	Users  int           // in the cluster

	cluster Cluster
}

// Find looks up a user name, which is never read as a principal.
func Find(ctx context.Context, c Cluster, name string) (*Account, error) {
	users, err := c.ListUsers(ctx)
	if err != nil {
		return nil, err
	}
	rules, err := c.ListRules(ctx)
	if err != nil {
		return nil, err
	}
	principal := catalog.ShortUser(name)
	return &Account{
		Name: name, Users: len(users), cluster: c,
		Exists: slices.ContainsFunc(users, func(u client.ListedUser) bool { return u.User == name }),
		Rules:  slices.DeleteFunc(rules, func(r client.Rule) bool { return r.User != principal }),
	}, nil
}

// CheckCreate returns a *protocol.Error if the user cannot be created.
func (a *Account) CheckCreate() error {
	switch err := catalog.CheckNewUser(a.Name); {
	case a.Exists:
		return protocol.NewError(protocol.CodeInvalidUser,
			"user %s already exists; change its password with `troupe user password`", a.Name)
	case err != nil:
		return protocol.NewError(protocol.CodeInvalidUser, "%s", partitions.Reason(err, catalog.ErrInvalidUser))
	case a.Users >= catalog.MaxUsers:
		return protocol.NewError(protocol.CodeTooManyUsers,
			"the cluster has reached its limit of %d users; delete some users", catalog.MaxUsers)
	}
	return nil
}

// Create creates the user, with all permissions if admin is set.
func (a *Account) Create(ctx context.Context, credentials []client.Credential, admin bool) error {
	if err := a.CheckCreate(); err != nil {
		return err
	}
	if !admin {
		return a.cluster.PutUser(ctx, a.Name, credentials)
	}
	// The ACLs come first, because once a user exists this client may need a login.
	added := a.missingAdminRules()
	if err := a.cluster.PutRules(ctx, added); err != nil {
		return err
	}
	err := a.cluster.PutUser(ctx, a.Name, credentials)
	if err == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), undoTimeout)
	defer cancel()
	if left := a.cluster.DeleteRules(ctx, added); left != nil {
		return amend(err, "; the ACLs of user %s may remain (%v), so check `troupe acl list`", a.Name, left)
	}
	return err
}

// missingAdminRules returns the ACLs that the user lacks to have all permissions.
func (a *Account) missingAdminRules() (missing []client.Rule) {
	for _, resource := range []catalog.ResourceType{
		catalog.ResourceTopic, catalog.ResourceGroup, catalog.ResourceCluster, catalog.ResourceTransactionalID,
	} {
		r := client.Rule{User: catalog.ShortUser(a.Name), Host: "*", Operation: "all", Resource: resource.String(), Name: "*"}
		if resource == catalog.ResourceCluster {
			r.Name = catalog.ClusterName
		}
		if !slices.Contains(a.Rules, r) {
			missing = append(missing, r)
		}
	}
	return missing
}

// Delete deletes the user and, unless keepRules is set, its allow ACLs, which it returns. Deny ACLs stay,
// because a client certificate with the same name is still valid. self is the user that has logged in.
func (a *Account) Delete(ctx context.Context, self string, keepRules bool) (deleted []client.Rule, err error) {
	switch {
	case !a.Exists: // its ACLs stay, and the broker has the reason, which may be a missing permission
		return nil, a.cluster.DeleteUser(ctx, a.Name)
	case a.Name == self:
		return nil, protocol.NewError(protocol.CodeInvalidUser, "cannot delete your own user %s while logged in as "+
			"that user; log in as another administrator, or with the cluster secret (--secret-file)", a.Name)
	case !keepRules:
		deleted = slices.DeleteFunc(slices.Clone(a.Rules), func(r client.Rule) bool { return r.Deny })
	}
	// The ACLs come first: the broker refuses to delete those that this client's certificate or token needs.
	if err := a.cluster.DeleteRules(ctx, deleted); err != nil {
		return nil, err
	}
	if err = a.cluster.DeleteUser(ctx, a.Name); err != nil && len(deleted) > 0 {
		err = amend(err, "; the allow ACLs of user %s are deleted already", a.Name)
	}
	return deleted, err
}

// amend appends to an error's message. A broker's error stays one, because the console shows only its message.
func amend(err error, format string, values ...any) error {
	more := fmt.Sprintf(format, values...)
	if e, ok := err.(*protocol.Error); ok {
		amended := *e
		amended.Message += more
		return &amended
	}
	return fmt.Errorf("%w%s", err, more)
}
