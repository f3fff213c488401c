package catalog

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"troupe/partitions/id"
	"troupe/partitions/queues"
)

// Dead letters copy a queue's records to another topic, and brokers write them without an ACL
// check. So the catalog stores the user that chose each dead-letter topic, and a topic joins the
// queue only if that user may read it. The rule is checked when a command is applied, so that no
// race between the choice and the join can bypass it.

// Principal is a client as ACLs see it.
type Principal struct {
	User string // empty for a client without a login
	Host string
	// Certified is set if the client logged in with a certificate, which needs no User in the catalog.
	Certified bool
	// Token is set if the client logged in with a token, which needs an OpenID provider instead.
	Token bool
	// Groups are the token's groups, separated by line feeds. They are not updated later.
	Groups string
	// Copied is set if the client belongs to the cluster that a backup or a standby was taken from. It needs
	// feature level SafeDefaults. Without a User, it says that the client is unknown.
	Copied bool
}

// String describes the principal for messages.
func (p Principal) String() string {
	if p.User == "" {
		return "an unauthenticated client"
	}
	return fmt.Sprintf("user %q", p.User)
}

// DeadLetterAccessError means that a queue cannot read a topic, because the user that chose its
// dead-letter topic may not. It unwraps to queues.ErrInvalid.
type DeadLetterAccessError struct {
	Queue    string
	Topic    id.Topic
	ChosenBy Principal
	Unknown  bool // the queue has no such user
}

// Error names the missing permission and the remedies.
func (e *DeadLetterAccessError) Error() string {
	if e.Unknown {
		return fmt.Sprintf("queue %q cannot read topic %q, because the cluster does not know who chose its dead-letter "+
			"topic; check who may read that topic, and choose it again with `troupe queue alter --dead-letters`, "+
			"or with `troupe queue create --dead-letters` if the queue has no topic yet",
			e.Queue, e.Topic)
	}
	return fmt.Sprintf("queue %q cannot read topic %q, because its dead-letter topic was chosen by %v, which has no "+
		"read permission on %[2]q; grant that permission, or run `troupe queue alter` or `troupe queue create` "+
		"with --dead-letters as a user that has it", e.Queue, e.Topic, e.ChosenBy)
}

// Unwrap returns queues.ErrInvalid.
func (*DeadLetterAccessError) Unwrap() error { return queues.ErrInvalid }

// checkJoiningTopics returns a *DeadLetterAccessError if a queue may not get further topics.
func (s *State) checkJoiningTopics(queue string, topics []id.TopicID) error {
	p := s.DeadLetterUsers.At(queue)
	if s.Level >= SafeDefaults && s.GroupSettings.At(queue)[QueueDeadLetterTopic] != "" && (p == nil || p.Copied) {
		// Only a restore or a standby adds a topic that is loading, and it has joined in the original cluster.
		topics = slices.DeleteFunc(slices.Clone(topics), func(t id.TopicID) bool {
			return s.Topics.At(t).Restore.Phase == RestoreLoading
		})
		if p == nil && len(topics) > 0 && (s.Security.RequiresLogin() || len(s.Security.Rules) > 0) {
			return &DeadLetterAccessError{Queue: queue, Topic: s.Topics.At(topics[0]).Name, Unknown: true}
		}
	}
	if p == nil {
		return nil
	}
	return s.checkDeadLetterAccess(queue, *p, topics)
}

// checkDeadLetterAccess returns a *DeadLetterAccessError unless a principal may read all of the topics.
func (s *State) checkDeadLetterAccess(queue string, p Principal, topics []id.TopicID) error {
	if len(topics) == 0 {
		return nil
	}
	mayRead := s.Security.topicReader(p)
	for _, topic := range topics {
		if name := s.Topics.At(topic).Name; !mayRead(string(name)) {
			return &DeadLetterAccessError{Queue: queue, Topic: name, ChosenBy: p}
		}
	}
	return nil
}

// topicReader returns a function that reports whether a principal may read a topic that is not
// internal. It must agree with package gateway/access, whose tests compare the two. It decides how
// commands are applied, so it can change only with a feature level.
func (s *Security) topicReader(p Principal) func(topic string) bool {
	anonymous, user := p.User == "", UserPrincipal+p.User
	switch {
	case anonymous:
		user = UserPrincipal + Anonymous
	case p.User == Operator:
		return func(string) bool { return true }
	case p.Token && !s.OIDC.Enabled(), !p.Token && !p.Certified && s.Users.At(p.User) == nil:
		return func(string) bool { return false }
	}
	principals := map[string]bool{user: true, UserPrincipal + "*": true}
	for group := range strings.SplitSeq(p.Groups, "\n") {
		principals[GroupPrincipal+group] = true // no rule has an empty group
	}
	var rules []*Rule
	for i := range s.Rules {
		r := &s.Rules[i]
		if r.governsReads() && principals[r.Principal] && HostCovers(r.Host, p.Host) {
			rules = append(rules, r)
		}
	}
	return func(topic string) bool {
		allowed := anonymous
		for _, r := range rules {
			matches := r.matches(topic)
			if matches && r.Permission == PermissionDeny {
				return false
			}
			allowed = allowed || matches
		}
		return allowed
	}
}

// checkChosenBy checks that AlterSettings.ChosenBy may read the topics that the queue has already.
func (c AlterSettings) checkChosenBy(s *State, settings groupValues) error {
	q := s.Queue(c.Name)
	if c.ChosenBy == nil || c.ChosenBy.Copied || q == nil || settings[QueueDeadLetterTopic] == "" {
		return nil
	}
	var topics []id.TopicID
	for topic := range q.Topics.Keys() {
		topics = append(topics, topic)
	}
	return s.checkDeadLetterAccess(c.Name, *c.ChosenBy, topics)
}

// recordChosenBy updates State.DeadLetterUsers for a group's new settings, before they are stored.
func (c AlterSettings) recordChosenBy(next *State, settings groupValues) {
	switch topic := settings[QueueDeadLetterTopic]; {
	case c.ChosenBy != nil && c.ChosenBy.Copied && c.ChosenBy.User == "":
		next.DeadLetterUsers = next.DeadLetterUsers.Without(c.Name)
	case topic != "" && c.ChosenBy != nil:
		next.DeadLetterUsers = next.DeadLetterUsers.With(c.Name, c.ChosenBy)
	case topic != next.GroupSettings.At(c.Name)[QueueDeadLetterTopic]:
		next.DeadLetterUsers = next.DeadLetterUsers.Without(c.Name)
	}
}

// The encodings of how a principal has logged in. Anything else is 0.
const (
	loginCertificate = 1
	loginToken       = 2
	loginCopied      = 0x80 // a flag
)

func (p *Principal) encode(b []byte) []byte {
	b = appendString(appendString(b, p.User), p.Host)
	var flags byte
	if p.Copied {
		flags = loginCopied
	}
	switch {
	case p.Token:
		return appendString(append(b, flags|loginToken), p.Groups)
	case p.Certified:
		return append(b, flags|loginCertificate)
	}
	return append(b, flags)
}

func (r *reader) principal() *Principal {
	p := &Principal{User: r.string(), Host: r.string()}
	login := r.byte()
	p.Copied = login&loginCopied != 0
	switch r.within(int64(login&^loginCopied), loginToken) {
	case loginCertificate:
		p.Certified = true
	case loginToken:
		p.Token, p.Groups = true, r.string()
	}
	return p
}

// encodeDeadLetterUsers appends State.DeadLetterUsers to a snapshot.
func (s *State) encodeDeadLetterUsers(b []byte) []byte {
	b = binary.AppendUvarint(b, uint64(s.DeadLetterUsers.Len()))
	for name, p := range s.DeadLetterUsers.All() {
		b = p.encode(appendString(b, name))
	}
	return b
}

// decodeDeadLetterUsers reads what encodeDeadLetterUsers wrote. The state must have its settings already.
func (s *State) decodeDeadLetterUsers(r *reader) {
	last := ""
	for range r.count(5) {
		name, p := r.string(), r.principal()
		if name <= last || s.GroupSettings.At(name)[QueueDeadLetterTopic] == "" {
			r.fail()
			return
		}
		s.DeadLetterUsers, last = s.DeadLetterUsers.With(name, p), name
	}
}
