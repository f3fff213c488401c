package schemacopy

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"math"
	"net/http"
	"slices"
	"strings"
	"sync"

	"troupe/gateway/tools/schemaclient"
	"troupe/gateway/tools/task"
)

// workers is the number of concurrent requests to either registry.
const workers = 8

// subject is a subject of the source. The one named "" has the global config.
type subject struct {
	name     string
	versions []schemaclient.Version // ascending, including soft-deleted ones
	config   map[string]any         // without empty fields
	skipped  string                 // why it cannot be copied, or ""
}

// listing is the content of the source.
type listing struct {
	subjects []*subject // sorted, so the global one is first
	maxID    int
	unused   bool // it is a Troupe cluster that has never had a schema or a setting
}

// readSource lists the source. It reuses versions of the previous listing, unless full is set.
func (c *Copier) readSource(ctx context.Context, full bool) (*listing, error) {
	if c.transport == nil {
		return c.exportSource(ctx)
	}
	names, err := c.source.Subjects(ctx, true)
	if err != nil {
		return nil, c.sourceError(err)
	}
	l := &listing{subjects: []*subject{{}}}
	for _, name := range names {
		if name != "" {
			l.subjects = append(l.subjects, &subject{name: name})
		}
	}
	if full {
		c.previous = nil
	}
	err = task.Each(ctx, l.subjects, workers, func(ctx context.Context, s *subject) error {
		err := c.readSubject(ctx, s)
		if err != nil && s.name != "" {
			return fmt.Errorf("subject %q: %w", s.name, err)
		}
		return err
	})
	if err != nil {
		return nil, c.sourceError(err)
	}
	c.previous = map[string][]schemaclient.Version{}
	for _, s := range l.subjects {
		c.previous[s.name] = s.versions
		for _, v := range s.versions {
			l.maxID = max(l.maxID, v.ID)
		}
	}
	return l, c.sourceError(c.readMaxID(ctx, l))
}

// readMaxID raises l.maxID to the highest ID ever used, if the source reports that.
func (c *Copier) readMaxID(ctx context.Context, l *listing) error {
	if l.maxID == 0 {
		return nil
	}
	var schema struct {
		MaxID int `json:"maxId"`
	}
	err := c.source.Do(ctx, http.MethodGet, fmt.Sprintf("/schemas/ids/%d?fetchMaxId=true", l.maxID), nil, &schema)
	l.maxID = max(l.maxID, schema.MaxID)
	return unlessUnsupported(err)
}

// unlessUnsupported drops an error which says that the source lacks an endpoint or a setting.
func unlessUnsupported(err error) error {
	for _, status := range []int{http.StatusNotFound, http.StatusMethodNotAllowed, http.StatusNotImplemented} {
		if schemaclient.HasStatus(err, status) {
			return nil
		}
	}
	return err
}

func (c *Copier) readSubject(ctx context.Context, s *subject) error {
	if strings.HasPrefix(s.name, ":.") {
		s.skipped = "schema contexts are not supported"
		return nil
	}
	err := c.source.Do(ctx, http.MethodGet, schemaclient.ConfigPath(s.name)+"?defaultToGlobal=false", nil, &s.config)
	if err = unlessUnsupported(err); err != nil {
		return err
	}
	s.config, _ = canonical(s.config).(map[string]any)
	if level, ok := s.config["compatibility"]; ok { // as some registries call it
		s.config[levelField] = level
		delete(s.config, "compatibility")
	}
	if s.name == "" {
		return nil
	}
	if alias, _ := s.config["alias"].(string); alias != "" {
		s.skipped = fmt.Sprintf("its alias %q hides its own versions", alias)
		return nil
	}
	return c.readVersions(ctx, s)
}

func (c *Copier) readVersions(ctx context.Context, s *subject) error {
	// In this order, a version that is added between the two requests does not look deleted.
	all, err := c.source.Versions(ctx, s.name, true)
	if err != nil && !schemaclient.IsNotFound(err) {
		return err
	}
	live, err := c.source.Versions(ctx, s.name, false)
	if err != nil && !schemaclient.IsNotFound(err) {
		return err
	}
	isLive, known := map[int]bool{}, map[int]schemaclient.Version{}
	for _, n := range live {
		isLive[n] = true
	}
	for _, v := range c.previous[s.name] {
		known[v.Version] = v
	}
	numbers := slices.Compact(slices.Sorted(slices.Values(slices.Concat(all, live))))
	if len(numbers) == 0 {
		s.skipped = "the source lists it, but returns no versions"
	}
	// Numbers are reused after a permanent delete, so known versions count only below one that is unchanged.
	confirmed := false
	for _, n := range slices.Backward(numbers) {
		v, ok := known[n]
		if !ok || !confirmed {
			read, err := c.source.Version(ctx, s.name, n, true)
			if schemaclient.IsNotFound(err) {
				s.skipped = fmt.Sprintf("the source lists version %d, but does not return it", n)
				continue
			} else if err != nil {
				return err
			}
			if n < 1 || read.Version != n || read.ID < 1 || read.ID > math.MaxInt32 || read.Text == "" {
				s.skipped = fmt.Sprintf("the source returns version %d without its number, a valid ID or a schema", n)
				continue
			}
			confirmed, v = ok && v.ID == read.ID, *read
		}
		v.Subject, v.Deleted = s.name, !isLive[n]
		s.versions = append(s.versions, v)
	}
	slices.Reverse(s.versions)
	return nil
}

// readOnlySubjects returns the subjects that are read-only in the source, with "" for the global mode.
func (c *Copier) readOnlySubjects(ctx context.Context, l *listing) ([]string, error) {
	var mu sync.Mutex
	modes := map[string]bool{}
	err := task.Each(ctx, l.subjects, workers, func(ctx context.Context, s *subject) error {
		if s.skipped != "" {
			return nil
		}
		var body struct{ Mode string }
		err := c.source.Do(ctx, http.MethodGet, schemaclient.ModePath(s.name)+"?defaultToGlobal=false", nil, &body)
		if strings.HasPrefix(body.Mode, "READONLY") {
			mu.Lock()
			defer mu.Unlock()
			modes[s.name] = true
		}
		return unlessUnsupported(err)
	})
	return slices.Sorted(maps.Keys(modes)), c.sourceError(err)
}

// sourceError names the source and the likely cause. It drops err's type, so that callers do not
// attribute a network error to the target.
func (c *Copier) sourceError(err error) error {
	advice := ""
	switch e, isHTTP := errors.AsType[*schemaclient.Error](err); {
	case err == nil:
		return nil
	case c.transport == nil:
		return fmt.Errorf("cannot read the source's schema registry: %s", printable(err))
	case isHTTP && (e.Status == http.StatusUnauthorized || e.Status == http.StatusForbidden):
		advice = "; check the login in the URL or in basic.auth.user.info, and its permissions"
	case isHTTP && e.Status/100 == 3:
		advice = "; redirects are not followed, so give the final URL"
	case isHTTP && e.Status == http.StatusNotFound:
		advice = "; check the port and path of the URL"
	case errors.As(err, new(x509.UnknownAuthorityError)):
		advice = "; set schema.registry.ssl.truststore.location or schema.registry.ssl.ca.location in a client file"
	}
	return fmt.Errorf("cannot read the source registry at %v: %s%s", c.transport.Registry, printable(err), advice)
}

// printable returns a short line for an error that may hold a server's text.
func printable(err error) string {
	return fmt.Sprintf("%.500s", strings.Map(func(r rune) rune {
		if r < ' ' || r >= 0x7f && r < 0xa0 {
			return ' '
		}
		return r
	}, err.Error()))
}
