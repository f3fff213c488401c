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

// Limits of what the catalog knows of users and rules.
const (
	MaxUsers     = 10_000
	MaxRules     = 10_000
	MaxUserBytes = 249 // of a user's name
	// MaxRulesAtOnce bounds the rules of one command: as many of the longest fit a batch.
	MaxRulesAtOnce = 1_000
)

// Operator is the user that whoever holds the cluster's secret logs in as. It may do everything, and the catalog knows nothing of it: so
// nobody can delete it, or take rights from it.
const Operator = "_operator"

// Security is who may log in, and who may do what. It is immutable. Only a SecurityCommand replaces the State's pointer to it, or a snapshot
// that is restored: where the pointer is the same nothing has changed.
type Security struct {
	Users sorted.Map[string, *User] // by name
	Rules []Rule                    // in the order of Rule.Compare, distinct
	// Revocations are distinct and sorted by Revocation.Compare. There are none below Operations.
	Revocations []Revocation
	// LastUserDeleted is set for good when the last user is deleted, from Operations on.
	LastUserDeleted bool
}

// RequiresLogin reports whether loopback listeners require a login. They do from the first user on.
// Deleting all users does not open them again.
func (s *Security) RequiresLogin() bool { return s.Users.Len() > 0 || s.LastUserDeleted }

// User is somebody who can log in with a password.
type User struct {
	Name string
	// Since is the catalog's offset where the user was made: it tells a user from an earlier one of that name, who was deleted.
	Since id.Offset
	// Credentials are ordered by mechanism, one of each at most, and never none.
	Credentials []Credential
}

// Credential returns the user's credential for a mechanism; false where there is none. It may be asked of nil.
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

// SecurityCommand is a Command that changes State.Security. Its String says what it does, without keys.
type SecurityCommand interface {
	Command
	fmt.Stringer
	// Validate tells whether some state could accept the command: ErrInvalidUser, ErrInvalidCredential or ErrInvalidRule if not.
	Validate() error
	// change returns the security that comes after this one, which stays as it is: the same where nothing changes.
	change(s *Security, at id.Offset) (*Security, error)
}

// PutCredentials is a command: a user can log in with these, beside those that he has for other mechanisms. One that is not there is made.
type PutCredentials struct {
	User        string
	Credentials []Credential
}

// DeleteCredentials is a command: a user cannot log in by these mechanisms any more. Who has none left is no user any more. Rules about the
// name stay.
type DeleteCredentials struct {
	User       string
	Mechanisms []Mechanism // none: the user whole
}

// ValidUser checks the name of a user: ErrInvalidUser.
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

// DeletesLastUser reports whether the command would leave s without users.
func (c DeleteCredentials) DeletesLastUser(s *Security) bool {
	next, err := c.change(s, 0)
	return err == nil && next.Users.Len() == 0
}

// applySecurity applies a command that changes who may do what.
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
	next.Security = changed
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

// encode appends users, names ascending, and rules, as snapshots have them.
func (s *Security) encode(b []byte) []byte {
	b = binary.AppendUvarint(b, uint64(s.Users.Len()))
	for u := range s.Users.Values() {
		b = appendCredentials(binary.AppendVarint(appendString(b, u.Name), int64(u.Since)), u.Credentials)
	}
	return appendRules(b, s.Rules)
}

// decodeSecurity reads what encode wrote. What breaks an invariant fails.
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

// userBytes is the least that a user takes in a snapshot.
const userBytes = 1 + 1 + 1
