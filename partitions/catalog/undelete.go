package catalog

import (
	"cmp"
	"fmt"

	"troupe/partitions"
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
	// Replace is the live topic that has the name, or 0. The same command renames it to KeepAs. It needs
	// SafeDeletion.
	Replace id.TopicID
	KeepAs  id.Topic
}

// Check returns the error with which a state would reject the command, or nil. It is ErrLevel,
// partitions.ErrUnknownTopic, ErrInvalidName, ErrTopicExists, ErrNewReaders, ErrTooMany or ErrInvalidSetting.
// With Replace it can also be ErrProtected, or partitions.ErrNotReady if that topic does not have the name.
func (c UndeleteTopic) Check(s *State) error {
	if err := s.requireLevel(SafeDeletion, "replacing a topic"); c.Replace != 0 && err != nil {
		return err
	}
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
	if c.Replace != 0 {
		if err := c.moveAside(next, t.Name); err != nil {
			return Result{}, err
		}
	}
	if other := next.Topic(t.Name); other != nil {
		return Result{Topic: other}, errNameTaken(other)
	}
	if err := next.Security.checkUndeletion(d, t.Name); err != nil && !c.AllowNewReaders {
		return Result{}, err
	}
	switch at := max(c.At, d.At); {
	case t.Name != d.Topic.Name:
		t.noteRename(d.Topic.Name, at, next.Level)
	case next.Level >= SafeDeletion && next.NameReused(d, t.Name):
		t.Reused = max(at, t.Reused+1)
	}
	next.unlistDeleted(d)
	next.Undeletions++
	next.add(&t) // boundDeleted has left room for it
	if c.Replace != 0 {
		next.redirectDeadLetters(t.Name, next.Topics.At(c.Replace))
	}
	if err := next.resumeQueues(&t, c.AllowNewReaders); err != nil {
		return Result{}, err
	}
	next.redirectDeadLetters(d.Topic.Name, &t)
	return Result{Topic: &t}, nil
}

// moveAside renames the topic c.Replace, which must have the given name. It keeps its queues and offsets.
func (c UndeleteTopic) moveAside(next *State, name id.Topic) error {
	was := next.Topic(name)
	switch {
	case was == nil || was.ID != c.Replace:
		return fmt.Errorf("topic %v no longer has the name %q: %w", c.Replace, name, partitions.ErrNotReady)
	case was.Restore.Phase == RestoreLoading:
		return fmt.Errorf("topic %q cannot be renamed while it is being restored or mirrored: %w", name, ErrInvalidName)
	case next.Topic(c.KeepAs) != nil:
		return errNameTaken(next.Topic(c.KeepAs))
	}
	if err := cmp.Or(validName(c.KeepAs, next.Level), was.CheckUnprotected()); err != nil {
		return err
	}
	if err := next.Security.checkRename(name, c.KeepAs); err != nil && !c.AllowNewReaders {
		return err
	}
	for _, queue := range next.QueuesOf(was.ID) {
		if next.QueueSettings(queue).DeadLetterTopic == c.KeepAs {
			return errReadsDeadLetters(queue, c.KeepAs)
		}
	}
	t := *was
	t.Name = c.KeepAs
	t.noteRename(name, c.At, next.Level)
	next.retire(was)
	next.unretire(&t)
	next.ByName, next.vacated = next.ByName.Without(name), next.vacated.Without(t.Name)
	next.add(&t)
	return nil
}

func errNameTaken(by *Topic) error {
	return fmt.Errorf("topic %q already exists (id %v): %w", by.Name, by.ID, ErrTopicExists)
}
