package registry

import (
	"net/http"
	"slices"

	"troupe/partitions/catalog"
	"troupe/partitions/schemas"
)

// subjectState is a subject as read from the coordinator.
type subjectState struct {
	name     string
	revision schemas.Revision
	versions []schemas.Version // ascending, including soft-deleted ones
	config   config            // in effect: the subject's own, completed by the global one
	mode     schemas.Mode      // in effect
}

// readSubject reads a subject. An unknown one has no versions.
func (c *call) readSubject(name string) (*subjectState, error) {
	resp, err := c.store(&schemas.GetSubject{Subject: name})
	if err != nil {
		return nil, err
	}
	return &subjectState{
		name: name, revision: resp.Revision, versions: resp.Versions,
		config: effectiveConfig(resp), mode: schemas.EffectiveMode(resp.Settings, resp.Global),
	}, nil
}

// pathSubject reads the path's subject or, if it is an alias, the subject that it stands for.
// authorize must accept both.
func (c *call) pathSubject(authorize func(subject string) error) (*subjectState, error) {
	if err := authorize(c.subject); err != nil {
		return nil, err
	}
	s, err := c.readSubject(c.subject)
	if err != nil || s.config.Alias == nil || *s.config.Alias == "" {
		return s, err
	}
	if err := authorize(*s.config.Alias); err != nil {
		return nil, err
	}
	return c.readSubject(*s.config.Alias)
}

func (c *call) requireRead(subject string) error { return c.require(catalog.OperationRead, subject) }

// live returns the versions that are not deleted, and also the soft-deleted ones if deleted is set.
func (s *subjectState) live(deleted bool) []schemas.Version {
	return slices.DeleteFunc(slices.Clone(s.versions), func(v schemas.Version) bool { return v.Deleted && !deleted })
}

// find returns a version by its number, which may be schemas.LatestVersion. That is a soft-deleted
// one only if there is no other.
func (s *subjectState) find(number int32, deleted bool) (schemas.Version, error) {
	versions := s.live(deleted)
	if len(versions) == 0 {
		return schemas.Version{}, errSubjectNotFound(s.name)
	}
	for _, v := range slices.Backward(versions) {
		if v.Number == number || number == schemas.LatestVersion && !v.Deleted {
			return v, nil
		}
	}
	if number == schemas.LatestVersion {
		return versions[len(versions)-1], nil
	}
	return schemas.Version{}, errVersionNotFound(s.name, number)
}

func (c *call) listSubjects() (any, error) {
	var names []string
	err := c.eachSubject(c.subjectPrefix(), func(s schemas.Subject) {
		if s.Live+s.Deleted > 0 && c.selects(s.Live == 0) && c.mayRead(s.Name) {
			names = append(names, s.Name)
		}
	})
	if err != nil {
		return nil, err
	}
	return paginate(c, names)
}

// aliasesOf returns the readable aliases with a prefix, by the subject that they stand for.
func (c *call) aliasesOf(prefix string) (map[string][]string, error) {
	aliases := map[string][]string{}
	return aliases, c.eachSubject(prefix, func(s schemas.Subject) {
		if target := decodeStored[config](s.Config).Alias; target != nil && c.mayRead(s.Name) {
			aliases[*target] = append(aliases[*target], s.Name)
		}
	})
}

func (c *call) listVersions() (any, error) {
	s, err := c.pathSubject(c.requireRead)
	if err != nil {
		return nil, err
	}
	if len(s.live(c.selects(true))) == 0 {
		return nil, errSubjectNotFound(s.name)
	}
	var numbers []int32
	for _, v := range s.versions {
		if c.selects(v.Deleted) {
			numbers = append(numbers, v.Number)
		}
	}
	return paginate(c, numbers)
}

// pathVersion describes the version in the path.
func (c *call) pathVersion() (*schemaResponse, error) {
	number, err := c.versionNumber()
	if err != nil {
		return nil, err
	}
	s, err := c.pathSubject(func(subject string) error { return c.requireVersion(subject, number) })
	if err != nil {
		return nil, err
	}
	v, err := s.find(number, c.flag("deleted"))
	if err != nil {
		return nil, err
	}
	return c.describeVersion(v)
}

func (c *call) getVersion() (any, error) { return c.pathVersion() }

func (c *call) getVersionText() (any, error) {
	resp, err := c.pathVersion()
	if err != nil {
		return nil, err
	}
	return rawText(resp.Schema), nil
}

// getLatestWithMetadata returns the latest version that has all the given metadata properties.
func (c *call) getLatestWithMetadata() (any, error) {
	keys, values := c.query["key"], c.query["value"]
	if len(keys) != len(values) {
		return nil, errorf(http.StatusBadRequest, "each key parameter needs a value parameter")
	}
	s, err := c.pathSubject(c.requireRead)
	if err != nil {
		return nil, err
	}
	for _, v := range slices.Backward(s.live(c.flag("deleted"))) {
		e, err := c.load(v.ID)
		if err != nil {
			return nil, err
		}
		matches, m := true, decodeStored[metadata](e.schema.Metadata)
		for i, key := range keys {
			value, ok := m.Properties[key]
			matches = matches && ok && value == values[i]
		}
		if matches {
			return c.describe(e.schema, v)
		}
	}
	return nil, errorf(codeSchemaNotFound, "Schema not found: no version of subject '%s' has this metadata", s.name)
}

// listReferrers lists the IDs of the schemas that refer to a version.
func (c *call) listReferrers() (any, error) {
	number, err := c.versionNumber()
	if err != nil {
		return nil, err
	}
	s, err := c.pathSubject(c.requireRead)
	if err != nil {
		return nil, err
	}
	v, err := s.find(number, true)
	if err != nil {
		return nil, err
	}
	resp, err := c.store(&schemas.ListReferrers{Subject: s.name, Version: v.Number, Deleted: c.flag("deleted")})
	if err != nil {
		return nil, err
	}
	return paginate(c, resp.IDs)
}
