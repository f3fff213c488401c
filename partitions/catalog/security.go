package catalog

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"troupe/partitions/id"
	"troupe/partitions/sorted"
)

// Limits on users and ACLs.
const (
	MaxUsers     = 10_000
	MaxRules     = 10_000
	MaxUserBytes = 249 // of a user's name
	// MaxRulesAtOnce bounds the rules in one command, so that they fit in a batch even at maximum
	// length.
	MaxRulesAtOnce = 1_000
)

// Operator is the user name of clients that log in with the cluster secret. It has all permissions.
// It is not stored in the catalog, so it cannot be deleted or restricted.
const Operator = "_operator"

// Security holds the users, ACLs and quotas. It is immutable. A change replaces the State's pointer
// to it, so an unchanged pointer means unchanged content.
type Security struct {
	Users sorted.Map[string, *User] // by name
	Rules []Rule                    // in the order of Rule.Compare, distinct
	// Revocations are distinct and sorted by Revocation.Compare. There are none below Operations.
	Revocations []Revocation
	// LastUserDeleted is set permanently when the last user is deleted, from Operations on.
	LastUserDeleted bool
	// Quotas has one element for each entity, sorted. There are none below feature level Quotas.
	Quotas []Quota
	// CopiedRules and CopiedUsers mark some of Rules and Users, in the same order. There are none below
	// SafeDefaults.
	CopiedRules []CopiedRule
	CopiedUsers []CopiedUser
	// OIDC is derived from the cluster settings.
	OIDC OIDCSettings
}

// RequiresLogin reports whether loopback listeners require a login. They do from the first user on,
// and while there is an OpenID provider. Deleting all users does not open them again.
func (s *Security) RequiresLogin() bool {
	return s.Users.Len() > 0 || s.LastUserDeleted || s.OIDC.Enabled()
}

// User is an account that can log in with a password.
type User struct {
	Name string
	// Since is the catalog offset at which the user was created. It distinguishes the user from a
	// deleted one with the same name.
	Since id.Offset
	// Credentials are ordered by mechanism, with at most one for each. There is at least one.
	Credentials []Credential
}

// Credential returns the user's credential for a mechanism, and reports whether there is one. u may
// be nil.
func (u *User) Credential(m Mechanism) (Credential, bool) {
	if u != nil {
		for _, c := range u.Credentials {
			if c.Mechanism == m {
				return c, true
			}
		}
	}
	return Credential{}, false
}

// SecurityCommand is a Command that changes State.Security. Its String describes it without
// revealing keys.
type SecurityCommand interface {
	Command
	fmt.Stringer
	// Validate checks the command independently of any state. It returns ErrInvalidUser,
	// ErrInvalidCredential, ErrInvalidRule, ErrInvalidRevocation or ErrInvalidQuota.
	Validate() error
	// change returns the Security that results from the command, and does not modify s. It returns
	// s if nothing changes.
	change(s *Security, at id.Offset) (*Security, error)
}

// PutCredentials is the command that sets a user's credentials, and creates the user if necessary.
// Credentials for other mechanisms are kept.
type PutCredentials struct {
	User        string
	Credentials []Credential
}

// DeleteCredentials is the command that deletes a user's credentials for some mechanisms. A user
// with none left is deleted. ACLs for the name are kept.
type DeleteCredentials struct {
	User       string
	Mechanisms []Mechanism // empty to delete the user
}

// ValidUser returns ErrInvalidUser if a user name is invalid.
func ValidUser(name string) error {
	switch {
	case name == "" || len(name) > MaxUserBytes:
		return fmt.Errorf("the user name has %d bytes: must be 1 to %d: %w", len(name), MaxUserBytes, ErrInvalidUser)
	case !utf8.ValidString(name) || strings.ContainsFunc(name, func(r rune) bool { return r < ' ' || r == 0x7f }):
		return fmt.Errorf("user name %q must be UTF-8 without control characters: %w", name, ErrInvalidUser)
	case strings.Trim(name, " ") != name:
		return fmt.Errorf("user name %q must not start or end with a space: %w", name, ErrInvalidUser)
	case name == "*":
		return fmt.Errorf("user name %q is reserved: in ACLs it matches every user; choose another name: %w",
			name, ErrInvalidUser)
	case name == Operator:
		return fmt.Errorf("user name %q is reserved for clients that have the cluster secret; choose another name: %w",
			name, ErrInvalidUser)
	}
	return nil
}

// Validate implements SecurityCommand.
func (c PutCredentials) Validate() error {
	if err := ValidUser(c.User); err != nil {
		return err
	}
	if len(c.Credentials) == 0 {
		return fmt.Errorf("no credential given for user %q: %w", c.User, ErrInvalidCredential)
	}
	for i, one := range c.Credentials {
		if err := one.validate(); err != nil {
			return fmt.Errorf("user %q: %w", c.User, err)
		}
		if slices.ContainsFunc(c.Credentials[:i], func(other Credential) bool { return other.Mechanism == one.Mechanism }) {
			return fmt.Errorf("user %q: more than one credential given for %v: %w",
				c.User, one.Mechanism, ErrInvalidCredential)
		}
	}
	return nil
}

// String implements SecurityCommand.
func (c PutCredentials) String() string {
	mechanisms := make([]Mechanism, len(c.Credentials))
	for i, one := range c.Credentials {
		mechanisms[i] = one.Mechanism
	}
	return fmt.Sprintf("credentials of user %q set for mechanisms %v", c.User, mechanisms)
}

func (c PutCredentials) change(s *Security, at id.Offset) (*Security, error) {
	next, user := *s, User{Name: c.User, Since: at}
	if known := s.Users.At(c.User); known != nil {
		user = *known
	} else if s.Users.Len() >= MaxUsers {
		return nil, fmt.Errorf("the cluster has reached its limit of %d users; delete some users: %w",
			s.Users.Len(), ErrTooManyUsers)
	}
	user.Credentials = slices.Clone(user.Credentials)
	for _, one := range c.Credentials {
		user.Credentials = slices.DeleteFunc(user.Credentials, func(old Credential) bool { return old.Mechanism == one.Mechanism })
		user.Credentials = append(user.Credentials, one)
	}
	slices.SortFunc(user.Credentials, func(a, b Credential) int { return int(a.Mechanism) - int(b.Mechanism) })
	next.Users = s.Users.With(c.User, &user)
	return &next, nil
}

// Validate implements SecurityCommand.
func (c DeleteCredentials) Validate() error {
	if err := ValidUser(c.User); err != nil {
		return err
	}
	for _, m := range c.Mechanisms {
		if m.KeyBytes() == 0 {
			return fmt.Errorf("user %q: unsupported %v: %w", c.User, m, ErrInvalidCredential)
		}
	}
	return nil
}

// String implements SecurityCommand.
func (c DeleteCredentials) String() string {
	if len(c.Mechanisms) == 0 {
		return fmt.Sprintf("user %q deleted", c.User)
	}
	return fmt.Sprintf("credentials of user %q deleted for mechanisms %v", c.User, c.Mechanisms)
}

func (c DeleteCredentials) change(s *Security, _ id.Offset) (*Security, error) {
	known := s.Users.At(c.User)
	if known == nil {
		return nil, fmt.Errorf("user %q: %w", c.User, ErrUnknownUser)
	}
	user, next := *known, *s
	for _, m := range c.Mechanisms {
		if _, found := known.Credential(m); !found {
			return nil, fmt.Errorf("user %q has no credential for %v: %w", c.User, m, ErrUnknownUser)
		}
	}
	user.Credentials = slices.DeleteFunc(slices.Clone(user.Credentials), func(old Credential) bool { return slices.Contains(c.Mechanisms, old.Mechanism) })
	if len(c.Mechanisms) == 0 || len(user.Credentials) == 0 {
		next.Users = s.Users.Without(c.User)
	} else {
		next.Users = s.Users.With(c.User, &user)
	}
	return &next, nil
}

// applySecurity validates and applies a SecurityCommand.
func applySecurity(c SecurityCommand, next *State) (Result, error) {
	if err := c.Validate(); err != nil {
		return Result{}, err
	}
	changed, err := c.change(next.Security, next.Version)
	if err != nil {
		return Result{}, err
	}
	if next.Level >= Operations && next.Security.Users.Len() > 0 && changed.Users.Len() == 0 {
		changed.LastUserDeleted = true // changed is a copy, because it has other users
	}
	next.Security = changed.unmark(c)
	return Result{}, nil
}

func (c PutCredentials) apply(next *State) (Result, error)    { return applySecurity(c, next) }
func (c DeleteCredentials) apply(next *State) (Result, error) { return applySecurity(c, next) }

func (PutCredentials) kind() commandKind    { return kindPutCredentials }
func (DeleteCredentials) kind() commandKind { return kindDeleteCredentials }

func (c PutCredentials) encode(b []byte) []byte {
	return appendCredentials(appendString(b, c.User), c.Credentials)
}

func (c DeleteCredentials) encode(b []byte) []byte {
	b = binary.AppendUvarint(appendString(b, c.User), uint64(len(c.Mechanisms)))
	for _, m := range c.Mechanisms {
		b = append(b, byte(m))
	}
	return b
}

func decodeDeleteCredentials(r *reader) Command {
	return DeleteCredentials{User: r.string(), Mechanisms: list(r, 1, func() Mechanism { return Mechanism(r.byte()) })}
}

// encode appends the users, ordered by name, and the rules in the snapshot format.
func (s *Security) encode(b []byte) []byte {
	b = binary.AppendUvarint(b, uint64(s.Users.Len()))
	for u := range s.Users.Values() {
		b = appendCredentials(binary.AppendVarint(appendString(b, u.Name), int64(u.Since)), u.Credentials)
	}
	return appendRules(b, s.Rules)
}

// decodeSecurity decodes the output of encode. It fails if an invariant is violated.
func decodeSecurity(r *reader) *Security {
	s := &Security{}
	last := ""
	for range r.count(userBytes) {
		u := &User{Name: r.string(), Since: id.Offset(r.varint()), Credentials: r.credentials()}
		for i, c := range u.Credentials {
			if c.validate() != nil || i > 0 && c.Mechanism <= u.Credentials[i-1].Mechanism {
				r.fail()
			}
		}
		if ValidUser(u.Name) != nil || u.Name <= last || len(u.Credentials) == 0 {
			r.fail()
		}
		last = u.Name
		s.Users = s.Users.With(u.Name, u)
	}
	s.Rules = r.rules()
	for i, one := range s.Rules {
		if one.Validate() != nil || i > 0 && one.Compare(s.Rules[i-1]) <= 0 {
			r.fail()
		}
	}
	return s
}

// userBytes is the minimum size of a user in a snapshot.
const userBytes = 1 + 1 + 1
