package access

import (
	"errors"
	"fmt"
	"regexp"
	"strings"

	"troupe/partitions/catalog"
)

// Needs lists the permissions that a type of request requires. If it is empty, the request is
// denied to every logged-in user except the operator.
type Needs struct {
	Anyone  bool              // every admitted client may send it
	Cluster catalog.Operation // on the cluster
	Topic   catalog.Operation // on each topic that the request names; listings omit other topics
	Group   catalog.Operation // likewise on groups
	// Transaction is the permission on the transactional id that the request names.
	Transaction catalog.Operation
	// OrCluster accepts the same permission on the cluster instead of on the topic or group.
	OrCluster bool
	// OrSomeTopic is a permission that is accepted instead of Cluster if the client has it on any
	// topic.
	OrSomeTopic catalog.Operation
}

// ErrNotAuthorized means that no rule allows the request, or that one denies it.
var ErrNotAuthorized = errors.New("access: not authorized")

// Denied is the error for a missing permission. It does not reveal whether the resource exists.
type Denied struct {
	User      string // empty if the client has not logged in
	Operation catalog.Operation
	Resource  catalog.ResourceType
	Name      string
	Gone      bool              // the user was deleted after its login
	Forbidden bool              // a rule denies it, so no further permission helps
	SomeTopic catalog.Operation // a permission on any topic that would also suffice, or 0
	Revoked   *Revoked          // set if the client's certificate is revoked
	unnamed   bool              // the message must not name the topic; see RequireOnQueueTopic
	setting   string            // a setting that only the operator may change, or empty
}

// Error names the missing permission and the command that grants it.
func (d *Denied) Error() string {
	of, typed := fmt.Sprintf("%v %q", d.Resource, truncate(d.Name)), fmt.Sprintf("%v:%s", d.Resource, truncate(d.Name))
	if d.Resource == catalog.ResourceCluster {
		of, typed = "the cluster", "cluster"
	}
	user := ShellWord(catalog.ShortUser(d.User))
	switch {
	case d.Revoked != nil:
		return d.Revoked.Error()
	case d.setting != "":
		return reservedSettingMessage(d.setting)
	case operatorOnly(d.Operation, d.Resource, d.Name) && d.Name != string(catalog.Name):
		return fmt.Sprintf("%s stores the schemas of all subjects, so no ACL allows reading it; use `troupe schema`", of)
	case operatorOnly(d.Operation, d.Resource, d.Name):
		return fmt.Sprintf("%s stores the users' credentials, so no ACL allows reading it; log in with the cluster "+
			"secret (--secret-file)", of)
	case d.Gone:
		return fmt.Sprintf("user %q was deleted after this client logged in; recreate the user with "+
			"`troupe user create`", d.User)
	case d.unnamed:
		return fmt.Sprintf("this needs the %v permission on a topic of the queue that you may not describe; an "+
			"administrator can see it in the queue's description, and grant that or remove the topic from the queue", d.Operation)
	case d.User == "" && d.Forbidden:
		return fmt.Sprintf("an ACL denies unauthenticated clients %v permission on %s; find the ACL with "+
			"`troupe acl list` and remove it with `troupe --secret-file FILE acl remove` (if the broker generated "+
			"its own secret, FILE is DATA_DIR/secret)", d.Operation, of)
	case d.User == "":
		return fmt.Sprintf("this client has not logged in, and has no %v permission on %s; log in as a user who has it",
			d.Operation, of)
	case d.SomeTopic != 0: // the narrower permission, which is nearly always what the client needs
		return fmt.Sprintf("user %q has no %v permission on any topic; check `troupe acl list %s`, or ask an "+
			"administrator to run `troupe acl allow %s %v topic:NAME`",
			d.User, d.SomeTopic, user, user, d.SomeTopic)
	case d.Forbidden:
		return fmt.Sprintf("an ACL denies user %q %v permission on %s; find it with `troupe acl list %s` and remove "+
			"it with `troupe acl remove`", d.User, d.Operation, of, user)
	case d.Resource == catalog.ResourceCluster && d.Operation == catalog.OperationAlter:
		return fmt.Sprintf("user %q has no %v permission on %s; ask an administrator to do this for you, because "+
			"that permission also lets a user grant itself any other", d.User, d.Operation, of)
	}
	msg := fmt.Sprintf("user %q has no %v permission on %s; ask an administrator to run `troupe acl allow %s %v %s`",
		d.User, d.Operation, of, user, d.Operation, ShellWord(typed))
	if d.Operation == catalog.OperationDescribe && d.Resource == catalog.ResourceTopic {
		msg += " (the read and write permissions each include describe)" // a client that writes to a topic looks it up first
	}
	return msg
}

// plainWord matches words that a shell does not change.
var plainWord = regexp.MustCompile(`^[\w@%+=:,./-]*$`)

// ShellWord quotes a word for a command line if necessary: the subjects of certificates contain spaces.
func ShellWord(word string) string {
	if plainWord.MatchString(word) {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}

// Unwrap returns ErrNotAuthorized.
func (*Denied) Unwrap() error { return ErrNotAuthorized }

// Check returns *Denied if the client may not send a type of request at all. It does not check the
// resources that the request names.
func (i *Identity) Check(s *catalog.Security, n Needs) error {
	switch {
	case i.permissions(s).all, n.Anyone, n.Cluster == 0 && (n.Topic|n.Group|n.Transaction != 0 || i.permissions(s).anonymous):
		return nil
	case n.Cluster != 0 && i.MayCluster(s, n.Cluster), n.OrSomeTopic != 0 && i.MaySome(s, n.OrSomeTopic, catalog.ResourceTopic):
		return nil
	}
	denied := i.denied(s, n.Cluster, catalog.ResourceCluster, catalog.ClusterName)
	denied.SomeTopic = n.OrSomeTopic
	return denied
}

// CheckTopic returns *Denied if the client may not send a request about a topic.
func (i *Identity) CheckTopic(s *catalog.Security, n Needs, name string) error {
	return i.check(s, n.Topic, n.Cluster, catalog.ResourceTopic, name, n.OrCluster)
}

// CheckGroup is CheckTopic for a group.
func (i *Identity) CheckGroup(s *catalog.Security, n Needs, name string) error {
	return i.check(s, n.Group, n.Cluster, catalog.ResourceGroup, name, n.OrCluster)
}

// CheckTransaction returns *Denied if the client may not send a request about a transactional id.
func (i *Identity) CheckTransaction(s *catalog.Security, n Needs, transactionalID string) error {
	return i.check(s, n.Transaction, n.Cluster, catalog.ResourceTransactionalID, transactionalID, n.OrCluster)
}

// Require returns *Denied if the client may not perform an operation on a resource.
func (i *Identity) Require(s *catalog.Security, op catalog.Operation, of catalog.ResourceType, name string) error {
	return i.check(s, op, 0, of, name, false)
}

// RequireOnQueueTopic is Require for a topic that the client has not named, but that a queue reads or writes. The
// error's message names it only if the client may describe it.
func (i *Identity) RequireOnQueueTopic(s *catalog.Security, op catalog.Operation, topic string) error {
	if i.May(s, op, catalog.ResourceTopic, topic) {
		return nil
	}
	denied := i.denied(s, op, catalog.ResourceTopic, topic)
	denied.unnamed = !i.May(s, catalog.OperationDescribe, catalog.ResourceTopic, topic)
	return denied
}

func (i *Identity) check(s *catalog.Security, op, cluster catalog.Operation, of catalog.ResourceType, name string, orCluster bool) error {
	if op == 0 && cluster != 0 {
		return nil // a permission on the cluster covers everything in it
	}
	if i.May(s, op, of, name) || orCluster && i.MayOrCluster(s, op, of, name) {
		return nil
	}
	return i.denied(s, op, of, name)
}

func (i *Identity) denied(s *catalog.Security, op catalog.Operation, of catalog.ResourceType, name string) *Denied {
	perms := i.permissions(s)
	return &Denied{
		User: i.User(), Operation: op, Resource: of, Name: name, Gone: !perms.admitted && i.User() != "", Forbidden: perms.grants(of, name).deny.has(op),
		Revoked: perms.revoked,
	}
}
