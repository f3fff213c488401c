package schemaclient

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

// A Reference makes a version of another subject available to a schema under a name.
type Reference struct {
	Name    string `json:"name"`
	Subject string `json:"subject"`
	Version int    `json:"version"`
}

// Schema is what an ID identifies.
type Schema struct {
	// Type is AVRO, PROTOBUF or JSON. It is never empty in a result.
	Type       string          `json:"schemaType,omitempty"`
	Text       string          `json:"schema"`
	References []Reference     `json:"references,omitempty"`
	Metadata   json.RawMessage `json:"metadata,omitempty"`
	RuleSet    json.RawMessage `json:"ruleSet,omitempty"`
}

func (s *Schema) setDefaults() { s.Type = cmp.Or(s.Type, "AVRO") }

// Version is a schema under a subject.
type Version struct {
	Subject string `json:"subject,omitempty"`
	Version int    `json:"version"`
	ID      int    `json:"id"`
	GUID    string `json:"guid,omitempty"`
	Deleted bool   `json:"deleted,omitempty"` // soft-deleted; other registries may not report it
	Created int64  `json:"ts,omitempty"`      // in milliseconds since 1970; 0 if unknown
	Schema
}

// SubjectVersion names a version.
type SubjectVersion struct {
	Subject string `json:"subject"`
	Version int    `json:"version"`
}

// Latest is the number of a subject's newest version.
const Latest = -1

func subjectPath(subject string) string { return "/subjects/" + url.PathEscape(subject) }

func versionPath(subject string, version int) string {
	if version == Latest {
		return subjectPath(subject) + "/versions/latest"
	}
	return subjectPath(subject) + "/versions/" + strconv.Itoa(version)
}

func withFlag(path, name string, value bool) string {
	return path + "?" + name + "=" + strconv.FormatBool(value)
}

const (
	// subjectsPage and versionsPage are the sizes of the pages of lists.
	subjectsPage, versionsPage = 1000, 200
	// maxSubjects bounds a list of subjects.
	maxSubjects = 1_000_000
)

// Subjects returns the sorted subjects. deleted adds those whose versions are all soft-deleted.
func (c *Client) Subjects(ctx context.Context, deleted bool) ([]string, error) {
	all := map[string]bool{}
	for offset := 0; len(all) <= maxSubjects; {
		path := fmt.Sprintf("/subjects?deleted=%t&offset=%d&limit=%d", deleted, offset, subjectsPage)
		page, err := get[[]string](ctx, c, path)
		if err != nil {
			return nil, err
		}
		before := len(all)
		for _, subject := range page {
			all[subject] = true
		}
		// Other registries may use shorter pages, or ignore offset and limit.
		if offset += len(page); len(all) == before || len(page) > subjectsPage {
			return slices.Sorted(maps.Keys(all)), nil
		}
	}
	return nil, fmt.Errorf("the registry has more than the max of %d subjects", maxSubjects)
}

// Versions returns a subject's version numbers. deleted adds soft-deleted ones.
func (c *Client) Versions(ctx context.Context, subject string, deleted bool) ([]int, error) {
	return get[[]int](ctx, c, withFlag(subjectPath(subject)+"/versions", "deleted", deleted))
}

// Version returns a version of a subject. deleted also finds a soft-deleted one.
func (c *Client) Version(ctx context.Context, subject string, version int, deleted bool) (*Version, error) {
	v, err := get[Version](ctx, c, withFlag(versionPath(subject, version), "deleted", deleted))
	if err != nil {
		return nil, err
	}
	v.setDefaults()
	return &v, nil
}

// LatestVersions returns the newest version of each subject that begins with prefix, sorted by subject.
func (c *Client) LatestVersions(ctx context.Context, prefix string, deleted bool) (all []Version, err error) {
	for limit := versionsPage; ; {
		page, err := get[[]Version](ctx, c, fmt.Sprintf("/schemas?latestOnly=true&deleted=%t&subjectPrefix=%s&offset=%d&limit=%d",
			deleted, url.QueryEscape(prefix), len(all), limit))
		if isTooLarge(err) && limit > 1 {
			limit = max(1, limit/8)
			continue
		} else if err != nil {
			return nil, err
		}
		for _, v := range page {
			v.setDefaults()
			all = append(all, v)
		}
		if len(page) < limit {
			return all, nil
		}
	}
}

func isTooLarge(err error) bool {
	return HasStatus(err, http.StatusRequestEntityTooLarge) || HasStatus(err, http.StatusUnprocessableEntity)
}

func (c *Client) schemaAt(ctx context.Context, path string) (*Schema, error) {
	s, err := get[Schema](ctx, c, path)
	if err != nil {
		return nil, err
	}
	s.setDefaults()
	return &s, nil
}

// SchemaByID returns the schema with an ID.
func (c *Client) SchemaByID(ctx context.Context, id int) (*Schema, error) {
	return c.schemaAt(ctx, "/schemas/ids/"+strconv.Itoa(id))
}

// SchemaByGUID returns the schema with a GUID.
func (c *Client) SchemaByGUID(ctx context.Context, guid string) (*Schema, error) {
	return c.schemaAt(ctx, "/schemas/guids/"+url.PathEscape(guid))
}

// UsesOf returns the versions that have the schema with an ID, except soft-deleted ones.
func (c *Client) UsesOf(ctx context.Context, id int) ([]SubjectVersion, error) {
	return get[[]SubjectVersion](ctx, c, "/schemas/ids/"+strconv.Itoa(id)+"/versions")
}

// Register adds a schema to a subject, unless the subject has it already, and returns its version.
func (c *Client) Register(ctx context.Context, subject string, s Schema, normalize bool) (*Version, error) {
	v := &Version{Subject: subject, Schema: s}
	if err := c.Do(ctx, http.MethodPost, withFlag(subjectPath(subject)+"/versions", "normalize", normalize), s, v); err != nil {
		return nil, err
	}
	v.setDefaults()
	return v, nil
}

// Import adds a version with its number, ID and GUID. The registry must be in IMPORT mode.
func (c *Client) Import(ctx context.Context, v Version) error {
	return c.Persist(ctx, http.MethodPost, subjectPath(v.Subject)+"/versions", v, nil)
}

// Check returns the reasons why the subject's compatibility level would reject a schema, or nil.
func (c *Client) Check(ctx context.Context, subject string, s Schema, normalize bool) (problems []string, err error) {
	var result struct {
		Compatible bool     `json:"is_compatible"`
		Messages   []string `json:"messages"`
	}
	path := withFlag("/compatibility"+subjectPath(subject)+"/versions", "normalize", normalize) + "&verbose=true"
	if err := c.Do(ctx, http.MethodPost, path, s, &result); err != nil || result.Compatible {
		return nil, err
	}
	if len(result.Messages) == 0 {
		return []string{"the registry gave no reason"}, nil
	}
	if reason, invalid := strings.CutPrefix(result.Messages[0], "Invalid schema"); invalid {
		return nil, &Error{Status: http.StatusUnprocessableEntity, Code: 42201, Message: "invalid schema" + reason}
	}
	return result.Messages, nil
}

// DeleteVersion soft-deletes a version. With permanent, it removes a soft-deleted one.
func (c *Client) DeleteVersion(ctx context.Context, subject string, version int, permanent bool) error {
	return c.Do(ctx, http.MethodDelete, withFlag(versionPath(subject, version), "permanent", permanent), nil, nil)
}

// DeleteSubject is DeleteVersion for all versions of a subject. It returns their numbers.
func (c *Client) DeleteSubject(ctx context.Context, subject string, permanent bool) (versions []int, err error) {
	err = c.Do(ctx, http.MethodDelete, withFlag(subjectPath(subject), "permanent", permanent), nil, &versions)
	return versions, err
}
