package schemaclient

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"time"

	"troupe/gateway/tools/task"
)

// A Snapshot is the stored state of Troupe's registry, or a part of it. Backups hold its JSON, so
// the encoding of this file's types must not change.
type Snapshot struct {
	// NextID is above every ID that was ever used.
	NextID   int              `json:"next_id"`
	Settings []StoredSettings `json:"settings,omitempty"`
	// Versions are ordered so that each follows those that it refers to.
	Versions []StoredVersion `json:"versions,omitempty"`
	// Schemas has the schema of each version, by ID.
	Schemas map[int]*StoredSchema `json:"schemas,omitempty"`
}

// StoredSettings are those of a subject, or the global ones if Subject is "".
type StoredSettings struct {
	Subject string `json:"subject"`
	Config  string `json:"config,omitempty"` // JSON, without inherited values
	Mode    string `json:"mode,omitempty"`
}

// StoredVersion is a version of a subject.
type StoredVersion struct {
	SubjectVersion
	ID      int   `json:"id"`
	Deleted bool  `json:"deleted,omitempty"`
	Created int64 `json:"created"`
}

// StoredSchema is what an ID stands for.
type StoredSchema struct {
	ID         int               `json:"id"`
	GUID       string            `json:"guid"`
	Hash       string            `json:"hash"`
	Type       string            `json:"type"`
	Text       string            `json:"text"`
	References []StoredReference `json:"references,omitempty"`
	Metadata   string            `json:"metadata,omitempty"` // JSON
	RuleSet    string            `json:"rule_set,omitempty"` // JSON
}

// StoredReference is a reference with the ID of its target.
type StoredReference struct {
	Name string `json:"name"`
	SubjectVersion
	ID int `json:"id"`
}

// snapshotPage is a response of the export endpoints, and the body of a restore.
type snapshotPage struct {
	NextID   int              `json:"next_id,omitempty"`
	Settings []StoredSettings `json:"settings,omitempty"`
	Versions []pageVersion    `json:"versions,omitempty"`
	Withheld []string         `json:"withheld,omitempty"`
	Next     string           `json:"next,omitempty"`
}

type pageVersion struct {
	StoredVersion
	Schema *StoredSchema `json:"schema"`
}

// Export reads all of Troupe's registry, which needs alter on the cluster. withheld lists the subjects
// that it lacks, because ACLs deny reading them or a subject that they refer to.
//
// The snapshot has every version that existed throughout the call.
func (c *Client) Export(ctx context.Context) (s *Snapshot, withheld []string, err error) {
	s = &Snapshot{Schemas: map[int]*StoredSchema{}}
	for _, path := range []string{"/troupe/export/versions", "/troupe/export/settings"} {
		for after, more := "", true; more; more = after != "" {
			var page snapshotPage
			if err := c.Persist(ctx, http.MethodGet, path+"?after="+url.QueryEscape(after), nil, &page); err != nil {
				return nil, nil, err
			}
			for _, v := range page.Versions {
				if v.Schema == nil {
					return nil, nil, fmt.Errorf("the registry sent version %d of subject %q without a schema",
						v.Version, v.Subject)
				}
				v.ID, s.Schemas[v.Schema.ID] = v.Schema.ID, v.Schema
				s.Versions = append(s.Versions, v.StoredVersion)
			}
			s.NextID, s.Settings = max(s.NextID, page.NextID), append(s.Settings, page.Settings...)
			withheld, after = append(withheld, page.Withheld...), page.Next
		}
	}
	withheld = s.dropUnresolved(withheld)
	slices.Sort(withheld)
	return s, slices.Compact(withheld), nil
}

// dropUnresolved removes the versions that were deleted permanently and replaced between two pages,
// and those whose references are missing. It adds a subject to withheld if that is the cause.
func (s *Snapshot) dropUnresolved(withheld []string) []string {
	last, hidden := map[SubjectVersion]int{}, map[string]bool{}
	for i, v := range s.Versions {
		last[v.SubjectVersion] = i
	}
	for _, subject := range withheld {
		hidden[subject] = true
	}
	all, schemas, ids := s.Versions, s.Schemas, map[SubjectVersion]int{}
	s.Versions, s.Schemas = nil, map[int]*StoredSchema{}
	for i, v := range all {
		keep := last[v.SubjectVersion] == i
		for _, r := range schemas[v.ID].References {
			if ids[r.SubjectVersion] == r.ID {
				continue
			}
			if keep = false; hidden[r.Subject] {
				hidden[v.Subject], withheld = true, append(withheld, v.Subject)
			}
		}
		if keep {
			s.Versions, s.Schemas[v.ID], ids[v.SubjectVersion] = append(s.Versions, v), schemas[v.ID], v.ID
		}
	}
	return withheld
}

// Validate checks that each version is listed once, has a schema, and follows its references.
func (s *Snapshot) Validate() error {
	ids := map[SubjectVersion]int{}
	for _, v := range s.Versions {
		schema := s.Schemas[v.ID]
		if schema == nil || schema.ID != v.ID || v.ID < 1 || v.Version < 1 || ids[v.SubjectVersion] != 0 {
			return fmt.Errorf("version %d of subject %q is listed twice or has no schema", v.Version, v.Subject)
		}
		for _, r := range schema.References {
			if r.ID < 1 || ids[r.SubjectVersion] != r.ID {
				return fmt.Errorf("schema %d refers to version %d of subject %q, which is missing",
					v.ID, r.Version, r.Subject)
			}
		}
		ids[v.SubjectVersion] = v.ID
	}
	return nil
}

// The size of a restore request. A single larger item is sent alone.
const restoreItems, restoreBytes = 500, 1 << 20

// Restore writes a snapshot to Troupe's registry, whatever its mode: first the next ID, then the
// settings, then the versions. It overwrites nothing, and fails if an ID, GUID or version has another
// schema. A dry run only checks for that, and for permissions.
func (c *Client) Restore(ctx context.Context, s *Snapshot, dryRun bool) error {
	page, size := snapshotPage{NextID: s.NextID}, 0
	flush := func() error {
		err := c.Persist(ctx, http.MethodPost, withFlag("/troupe/restore", "dryRun", dryRun), page, nil)
		page, size = snapshotPage{}, 0
		return err
	}
	makeRoom := func(item any) error {
		encoded, err := marshal(item)
		if n := len(page.Settings) + len(page.Versions); n == restoreItems || n > 0 && size+len(encoded) > restoreBytes {
			err = flush()
		}
		size += len(encoded)
		return err
	}
	for _, settings := range s.Settings {
		if err := makeRoom(settings); err != nil {
			return err
		}
		page.Settings = append(page.Settings, settings)
	}
	for _, v := range s.Versions {
		item := pageVersion{v, s.Schemas[v.ID]}
		if err := makeRoom(item); err != nil {
			return err
		}
		page.Versions = append(page.Versions, item)
	}
	return flush()
}

// Persist is Do for a request that can be repeated. It makes a few attempts while Troupe's registry is
// overloaded or its coordinator fails over.
func (c *Client) Persist(ctx context.Context, method, path string, request, response any) error {
	const attempts, codeOverloaded, codeTimeout = 7, 42901, 50002
	for attempt := 1; ; attempt++ {
		err := c.Do(ctx, method, path, request, response)
		if attempt == attempts || !HasCode(err, codeOverloaded) && !HasCode(err, codeTimeout) {
			return err
		}
		if task.Sleep(ctx, 50*time.Millisecond<<attempt) != nil {
			return ctx.Err()
		}
	}
}
