package schemas

import (
	"fmt"

	"troupe/partitions/id"
)

func (c *Delete) validate() error {
	if c.Version < LatestVersion {
		return fmt.Errorf("version %d is negative: %w", c.Version, ErrInvalid)
	}
	return requireSubject(c.Subject)
}

func (c *Delete) apply(m *StateMachine, _ id.Timestamp) Response {
	s := m.subject(c.Subject)
	doomed, err := c.targets(s)
	if err != nil {
		return Response{Err: err}
	}
	if m.readOnly(s) {
		return m.modeError(s, "delete a version")
	}
	for _, v := range doomed {
		if err := c.checkReferrers(m, v); err != nil {
			return Response{Err: err}
		}
	}
	var last bool
	if c.Permanent {
		m.removeVersions(s, doomed)
		last = len(s.versions) == 0
	} else {
		for _, v := range doomed {
			v.deleted = true
		}
		last = s.latest() == nil
	}
	if last && s.settings.Mode != ModeImport {
		m.setSettings(s, Settings{})
	}
	m.update(s)
	return Response{Versions: describeAll(doomed)}
}

// targets returns a new slice with the versions to delete. There is at least one.
func (c *Delete) targets(s *subject) ([]*version, error) {
	if len(s.versions) == 0 {
		return nil, fmt.Errorf("subject %q: %w", s.name, ErrSubjectNotFound)
	}
	if c.Version == AllVersions {
		switch live := s.latest() != nil; {
		case c.Permanent && live:
			return nil, fmt.Errorf("subject %q: %w", s.name, ErrNotSoftDeleted)
		case !c.Permanent && !live:
			return nil, fmt.Errorf("subject %q: %w", s.name, ErrSoftDeleted)
		}
		return s.filter(func(v *version) bool { return v.deleted == c.Permanent }), nil
	}
	v := s.version(c.Version)
	if c.Version == LatestVersion {
		if v = s.latest(); v == nil || c.Permanent {
			v = s.versions[len(s.versions)-1]
		}
	}
	switch {
	case v == nil:
		return nil, fmt.Errorf("version %d of subject %q: %w", c.Version, s.name, ErrVersionNotFound)
	case c.Permanent && !v.deleted:
		return nil, fmt.Errorf("version %d of subject %q: %w", v.number, s.name, ErrNotSoftDeleted)
	case !c.Permanent && v.deleted:
		return nil, fmt.Errorf("version %d of subject %q: %w", v.number, s.name, ErrSoftDeleted)
	}
	return []*version{v}, nil
}

// checkReferrers returns ErrReferenced if a version that survives the delete refers to v. A
// soft-deleted one prevents only a permanent delete: its ID must stay readable.
func (c *Delete) checkReferrers(m *StateMachine, v *version) error {
	for _, referrer := range v.referrers {
		for _, user := range m.schemas[referrer].versions {
			deletedToo := c.Version == AllVersions && user.subject == v.subject
			if !deletedToo && (c.Permanent || !user.deleted) {
				return fmt.Errorf("schema ID %d refers to version %d of subject %q: %w",
					referrer, v.number, v.subject.name, ErrReferenced)
			}
		}
	}
	return nil
}

func (c *Undelete) validate() error { return requireSubject(c.Subject) }

func (c *Undelete) apply(m *StateMachine, _ id.Timestamp) Response {
	s := m.subject(c.Subject)
	v := s.version(c.Version)
	switch {
	case m.mode(s) != ModeImport:
		return m.modeError(s, "import a deleted version again, which needs mode IMPORT")
	case v == nil || v.schema.ID != c.ID:
		return failure("version %d of subject %q: %w", c.Version, s.name, ErrStale)
	case v.deleted:
		v.deleted = false
		m.update(s)
	}
	return registered(v)
}
