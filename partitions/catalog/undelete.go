package catalog

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"troupe/partitions/id"
)

// UndeleteTopic is the command that makes a deleted topic live again. It keeps its ID, and with it the
// offsets that groups have committed. A setting whose cluster-wide default has changed since the
// deletion is set on the topic.
type UndeleteTopic struct {
	Topic id.TopicID
	Name  id.Topic // empty for the name that it had
	// AllowNewReaders skips the checks that return ErrNewReaders.
	AllowNewReaders bool
	At              id.Timestamp
}

// Check returns the error with which a state would reject the command, or nil. It is ErrLevel,
// partitions.ErrUnknownTopic, ErrInvalidName, ErrTopicExists, ErrNewReaders, ErrTooMany or ErrInvalidSetting.
func (c UndeleteTopic) Check(s *State) error {
	_, err := s.Try(c)
	if d := s.Deleted.At(c.Topic); err == nil && c.Name != "" && c.Name != d.Topic.Name {
		err = s.requireLevel(Renames, "undeleting a topic under another name")
	}
	return cmp.Or(s.requireLevel(Undo, "undeleting a topic"), err)
}

func (c UndeleteTopic) apply(next *State) (Result, error) {
	d := next.Deleted.At(c.Topic)
	if d == nil {
		return Result{}, errNotDeleted(c.Topic)
	}
	t := *d.Topic
	t.Name, t.Inherited = cmp.Or(c.Name, t.Name), inheritedFrom(next.ClusterSettings).of(&t)
	if err := cmp.Or(validName(t.Name, next.Level), t.keepInherited(d.Topic.Inherited, next.Level)); err != nil {
		return Result{}, err
	}
	if other := next.Topic(t.Name); other != nil {
		return Result{Topic: other}, fmt.Errorf("topic %q already exists (id %v): %w", t.Name, other.ID, ErrTopicExists)
	}
	if readers := next.Security.newReaders(d.Topic.Name, t.Name); len(readers) > 0 && !c.AllowNewReaders {
		return Result{}, fmt.Errorf("the ACLs may let %s read topic %q, but not topic %q: %w",
			sample(readers), t.Name, d.Topic.Name, ErrNewReaders)
	}
	if t.Name != d.Topic.Name {
		t.Renamed = max(c.At, d.At)
		if next.Level >= Renames {
			t.Renamed = max(t.Renamed, d.Topic.Renamed+1)
		}
	}
	next.Deleted = next.Deleted.Without(t.ID)
	next.Undeletions++
	next.add(&t) // boundDeleted has left room for it
	if err := next.resumeQueues(&t, c.AllowNewReaders); err != nil {
		return Result{}, err
	}
	return Result{Topic: &t}, nil
}

// Renamed returns the partitions.Produce.Renamed for a batch that a client has sent to one of the state's topics.
func (s *State) Renamed(t *Topic) id.Timestamp {
	if s.Level < Renames {
		return 0
	}
	return t.Renamed
}

// ruleSubject is the clients that an ACL applies to.
type ruleSubject struct{ principal, host string }

type ruleSubjects map[ruleSubject]bool

const allUsers = UserPrincipal + "*"

// cover reports whether one of the subjects certainly includes all clients of s.
func (all ruleSubjects) cover(s ruleSubject) bool {
	return all[s] || all[ruleSubject{s.principal, "*"}] || all[ruleSubject{allUsers, s.host}] ||
		all[ruleSubject{allUsers, "*"}]
}

// isBroad reports whether the subject may include any user. The catalog does not know a group's members.
func (s ruleSubject) isBroad() bool {
	return s.principal == allUsers || strings.HasPrefix(s.principal, GroupPrincipal)
}

// readRules returns the subjects that the ACLs allow and deny to read a topic.
func (s *Security) readRules(topic id.Topic) (allowed, denied ruleSubjects) {
	allowed, denied = ruleSubjects{{UserPrincipal + Anonymous, "*"}: true}, ruleSubjects{}
	for i := range s.Rules {
		switch r := &s.Rules[i]; {
		case !r.governsReads() || !r.matches(string(topic)):
		case r.Permission == PermissionAllow:
			allowed[ruleSubject{r.Principal, r.Host}] = true
		default:
			denied[ruleSubject{r.Principal, r.Host}] = true
		}
	}
	return allowed, denied
}

// newReaders lists the principals that would gain access to a topic's records if it were renamed, through a
// further permission or a lost denial. In doubt about groups and subnets, it lists them.
func (s *Security) newReaders(from, to id.Topic) []string {
	wasAllowed, wasDenied := s.readRules(from)
	allowed, denied := s.readRules(to)
	gains, readers, anyone := map[string]bool{}, map[string]bool{}, false
	for a := range allowed { // any order: into maps
		if denied.cover(a) {
			continue
		}
		readers[a.principal], anyone = true, anyone || a.isBroad()
		if !wasAllowed.cover(a) {
			gains[a.principal] = true
		}
	}
	for d := range wasDenied { // any order: into a map
		if !denied.cover(d) && (anyone || readers[d.principal] || d.isBroad() && len(readers) > 0) {
			gains[d.principal] = true
		}
	}
	return slices.Sorted(maps.Keys(gains))
}
