package certwatch

import (
	"crypto/x509"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"troupe/gateway/certfile"
)

// The broker warns every WarnEvery once a certificate expires within WarnBefore.
const (
	WarnBefore = 14 * 24 * time.Hour
	WarnEvery  = 24 * time.Hour
)

// Source is a set of certificates that are in use: a chain that the broker presents, CAs that it trusts, or
// a chain and the CAs that verify it.
type Source struct {
	Use    string // one word, for the metric and the log
	Advice string // what fails after the expiry, and what to do

	Chain, Authorities         []*x509.Certificate
	ChainFile, AuthoritiesFile string
}

// Watch holds the sources. The zero value is empty. It is safe for concurrent use.
type Watch struct {
	mu       sync.Mutex
	sources  map[string]*watched // by use and files
	problems []string
}

type watched struct {
	Source
	// logged is the message that was last logged, and loggedAt when.
	logged   string
	loggedAt time.Time
}

// Set adds a source, or replaces the one with the same use and files.
func (w *Watch) Set(s Source) {
	w.mu.Lock()
	defer w.mu.Unlock()
	key := s.Use + "\x00" + s.ChainFile + "\x00" + s.AuthoritiesFile
	if w.sources == nil {
		w.sources = map[string]*watched{}
	}
	if w.sources[key] == nil {
		w.sources[key] = new(watched)
	}
	w.sources[key].Source = s
}

// Review logs and updates the problems. It returns the first expiry for each use. Call it periodically.
func (w *Watch) Review(now time.Time, log *slog.Logger) map[string]time.Time {
	w.mu.Lock()
	defer w.mu.Unlock()
	ends := map[string]time.Time{}
	w.problems = nil
	for _, key := range slices.Sorted(maps.Keys(w.sources)) {
		s := w.sources[key]
		c, file := s.limiting(now), s.ChainFile
		if c == nil {
			continue
		}
		if slices.Contains(s.Authorities, c) {
			file = s.AuthoritiesFile
		}
		if first, found := ends[s.Use]; !found || c.NotAfter.Before(first) {
			ends[s.Use] = c.NotAfter
		}
		at := c.NotAfter.UTC().Format(time.RFC3339)
		if err := certfile.CheckValidity(file, now, c); err != nil {
			w.problems = append(w.problems, fmt.Sprintf("%v; %s", err, s.Advice))
			if s.due(err.Error(), now) {
				log.Error("TLS certificate is not valid", "use", s.Use, "error", err, "next", s.Advice)
			}
		} else if c.NotAfter.Sub(now) < WarnBefore && s.due(at, now) {
			log.Warn("TLS certificate expires soon",
				"at", at, "file", file, "subject", c.Subject.String(), "use", s.Use, "next", s.Advice)
		}
	}
	return ends
}

// due reports whether a message is to be logged now.
func (s *watched) due(message string, now time.Time) bool {
	if message == s.logged && now.Sub(s.loggedAt).Abs() < WarnEvery {
		return false
	}
	s.logged, s.loggedAt = message, now
	return true
}

// Problems describes the certificates that were not valid at the last Review.
func (w *Watch) Problems() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.problems
}
