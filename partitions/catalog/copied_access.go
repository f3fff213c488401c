package catalog

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"troupe/partitions/id"
)

// A standby or a migration copies users and ACLs from a source cluster. From SafeDefaults on, the catalog
// marks the copies, so that a later pass can change or delete them and spare the cluster's own. Any other
// command that puts or deletes an entry removes its mark.

// UnknownSource marks the entries that a cluster with mirrors had before SafeDefaults. Each may be a copy.
const UnknownSource uint64 = 0

// CopiedRule marks an ACL as a copy. Its Spelling is empty.
type CopiedRule struct {
	Rule
	Source uint64
}

// CopiedUser marks a user as a copy.
type CopiedUser struct {
	Name   string
	Source uint64
}

func (c CopiedRule) compare(r Rule) int      { return c.Compare(r) }
func (c CopiedUser) compare(name string) int { return strings.Compare(c.Name, name) }

// CopyRules is the command that adds ACLs as copies. Of those that exist, it takes over only the ones from
// UnknownSource.
type CopyRules struct {
	Source uint64
	Rules  []Rule
}

// CopyUser is the command that creates a user as a copy, or replaces all credentials of this source's copy.
// It takes over another user only if that is no other source's, and has the same salts.
type CopyUser struct {
	Source      uint64
	User        string
	Credentials []Credential
}

// Validate implements SecurityCommand.
func (c CopyRules) Validate() error {
	if c.Source == UnknownSource {
		return fmt.Errorf("copied ACLs need a source: %w", ErrInvalidRule)
	}
	return validRules(c.Rules)
}

// Validate implements SecurityCommand.
func (c CopyUser) Validate() error {
	if c.Source == UnknownSource {
		return fmt.Errorf("a copied user needs a source: %w", ErrInvalidUser)
	}
	return PutCredentials{c.User, c.Credentials}.Validate()
}

// String implements SecurityCommand.
func (c CopyRules) String() string { return "ACLs copied: " + sampleRules(c.Rules) }

// String implements SecurityCommand.
func (c CopyUser) String() string {
	return fmt.Sprintf("user %q copied, unless it is the cluster's own", c.User)
}

func (c CopyRules) change(s *Security, at id.Offset) (*Security, error) {
	var missing []Rule
	marks := slices.Clone(s.CopiedRules)
	for _, r := range c.Rules {
		r.Spelling = ""
		if _, exists := slices.BinarySearchFunc(s.Rules, r, Rule.Compare); !exists {
			missing, marks = append(missing, r), append(marks, CopiedRule{r, c.Source})
		} else if i, marked := slices.BinarySearchFunc(s.CopiedRules, r, CopiedRule.compare); marked && marks[i].Source == UnknownSource {
			marks[i].Source = c.Source
		}
	}
	added, err := PutRules{missing}.change(s, at)
	if err != nil {
		return nil, err
	}
	slices.SortFunc(marks, func(a, b CopiedRule) int { return a.compare(b.Rule) })
	return added.withMarks(slices.Compact(marks), s.CopiedUsers), nil
}

func (c CopyUser) change(s *Security, at id.Offset) (*Security, error) {
	i, marked := slices.BinarySearchFunc(s.CopiedUsers, c.User, CopiedUser.compare)
	source, known, emptied := UnknownSource, s.Users.At(c.User), *s
	if marked {
		source = s.CopiedUsers[i].Source
	}
	if known != nil {
		sameSalts := slices.EqualFunc(known.Credentials, c.Credentials, func(a, b Credential) bool { return bytes.Equal(a.Salt, b.Salt) })
		if source != c.Source && (source != UnknownSource || !sameSalts) {
			return s, nil
		}
		user := *known
		user.Credentials = nil // so that a mechanism that the source has deleted goes too
		emptied.Users = s.Users.With(c.User, &user)
	}
	next, err := PutCredentials{c.User, c.Credentials}.change(&emptied, at)
	if err != nil {
		return nil, err
	}
	marks := slices.Clone(s.CopiedUsers)
	if !marked {
		marks = slices.Insert(marks, i, CopiedUser{Name: c.User})
	}
	marks[i].Source = c.Source
	return next.withMarks(s.CopiedRules, marks), nil
}

// withMarks returns s itself if nothing changes.
func (s *Security) withMarks(rules []CopiedRule, users []CopiedUser) *Security {
	if slices.Equal(rules, s.CopiedRules) && slices.Equal(users, s.CopiedUsers) {
		return s
	}
	next := *s
	next.CopiedRules, next.CopiedUsers = append([]CopiedRule(nil), rules...), append([]CopiedUser(nil), users...)
	return &next
}

// unmark removes the marks of the entries that a command has put or deleted.
func (s *Security) unmark(c SecurityCommand) *Security {
	var rules []Rule
	var user string
	switch c := c.(type) {
	case PutRules:
		rules = c.Rules
	case DeleteRules:
		rules = c.Rules
	case PutCredentials:
		user = c.User
	case DeleteCredentials:
		user = c.User
	}
	rules = slices.SortedFunc(slices.Values(rules), Rule.Compare)
	return s.withMarks(
		slices.DeleteFunc(slices.Clone(s.CopiedRules), func(m CopiedRule) bool {
			_, found := slices.BinarySearchFunc(rules, m.Rule, Rule.Compare)
			return found
		}),
		slices.DeleteFunc(slices.Clone(s.CopiedUsers), func(m CopiedUser) bool { return m.Name == user }))
}

// markUnknownSources runs when the cluster reaches SafeDefaults.
func (s *State) markUnknownSources() {
	if !slices.ContainsFunc(slices.Collect(s.Topics.Values()), func(t *Topic) bool { return t.Restore.Mirroring() }) {
		return
	}
	var rules []CopiedRule
	for _, r := range s.Security.Rules {
		r.Spelling = ""
		rules = append(rules, CopiedRule{r, UnknownSource})
	}
	var users []CopiedUser
	for name := range s.Security.Users.Keys() {
		users = append(users, CopiedUser{name, UnknownSource})
	}
	s.Security = s.Security.withMarks(rules, users)
}

func (c CopyRules) apply(next *State) (Result, error) { return applySecurity(c, next) }
func (c CopyUser) apply(next *State) (Result, error)  { return applySecurity(c, next) }

func (CopyRules) kind() commandKind { return kindCopyRules }
func (CopyUser) kind() commandKind  { return kindCopyUser }

func (c CopyRules) encode(b []byte) []byte {
	return appendRules(binary.LittleEndian.AppendUint64(b, c.Source), c.Rules)
}

func (c CopyUser) encode(b []byte) []byte {
	return PutCredentials{c.User, c.Credentials}.encode(binary.LittleEndian.AppendUint64(b, c.Source))
}

func (s *Security) hasCopies() bool { return len(s.CopiedRules)+len(s.CopiedUsers) > 0 }

// encodeCopies appends the part of s that snapshots hold from format 20 on.
func (s *Security) encodeCopies(b []byte) []byte {
	b = binary.AppendUvarint(b, uint64(len(s.CopiedRules)))
	for _, m := range s.CopiedRules {
		i, _ := slices.BinarySearchFunc(s.Rules, m.Rule, Rule.Compare)
		b = binary.LittleEndian.AppendUint64(binary.AppendUvarint(b, uint64(i)), m.Source)
	}
	b = binary.AppendUvarint(b, uint64(len(s.CopiedUsers)))
	for _, m := range s.CopiedUsers {
		b = binary.LittleEndian.AppendUint64(appendString(b, m.Name), m.Source)
	}
	return b
}

// decodeCopies reads what encodeCopies wrote. s must have its users and rules already.
func (s *Security) decodeCopies(r *reader) {
	var lowest uint64
	for range r.count(9) {
		i := r.uvarint()
		if i < lowest || i >= uint64(len(s.Rules)) {
			r.fail()
			return
		}
		m := CopiedRule{s.Rules[i], r.fixed()}
		m.Spelling = ""
		s.CopiedRules, lowest = append(s.CopiedRules, m), i+1
	}
	s.CopiedUsers = list(r, 10, func() CopiedUser { return CopiedUser{r.string(), r.fixed()} })
	for i, m := range s.CopiedUsers {
		if s.Users.At(m.Name) == nil || i > 0 && m.Name <= s.CopiedUsers[i-1].Name {
			r.fail()
		}
	}
}
