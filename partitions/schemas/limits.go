package schemas

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Fixed limits.
const (
	// MaxSchemaBytes limits Schema.Size. Above it, the error is ErrTooLarge.
	MaxSchemaBytes = 1 << 20
	// MaxReferences limits the direct references of a schema. Above it, the error is ErrTooLarge.
	MaxReferences = 100
	// MaxConfigBytes limits Settings.Config. Above it, the error is ErrTooLarge.
	MaxConfigBytes = 256 << 10
	// MaxSubjectBytes limits the name of a subject. Above it, the error is ErrInvalid.
	MaxSubjectBytes = 1024
	// MaxVersions limits the versions of a subject, including soft-deleted ones, so that their list fits
	// in one frame. Above it, the error is ErrFull.
	MaxVersions = 50_000
	// MaxIDsPerRequest limits GetSchemas.IDs. Above it, the error is ErrInvalid.
	MaxIDsPerRequest = 100_000

	// pageBytes limits a page of a list, in which an item counts pageItemBytes besides its strings.
	pageBytes     = 1 << 20
	pageItemBytes = 128
)

// What an item counts toward Limits.Bytes besides its strings. These approximate its memory, and
// exceed its size in a snapshot.
const (
	schemaBytes    = 400
	referenceBytes = 64
	versionBytes   = 96
	subjectBytes   = 96
)

// DefaultBytes is the default of Limits.Bytes. A replica holds several copies of the state while it
// trims its log, and a snapshot must be sent and installed within partitions.SnapshotTicks.
const DefaultBytes = 64 << 20

// Limits bound the registry. A zero field has its default.
type Limits struct {
	Bytes   int // of all schemas, versions and settings; above it ErrFull; default DefaultBytes
	Waiting int // writes in flight; above it partitions.ErrThrottled; default 1,024
	// LogBytes is the retention.bytes with which the topic is created. The state is stored in
	// checkpoints, so the log holds only what a restart or a lagging replica needs. Default 16 MiB.
	LogBytes int
}

func (l Limits) orDefaults() Limits {
	return Limits{
		Bytes: cmp.Or(l.Bytes, DefaultBytes), Waiting: cmp.Or(l.Waiting, 1024), LogBytes: cmp.Or(l.LogBytes, 16<<20),
	}
}

// TopicSettings returns the settings of the registry's topic.
func (l Limits) TopicSettings() map[string]string {
	return map[string]string{
		"max.message.bytes": strconv.Itoa(MaxBatchBytes), "retention.bytes": strconv.Itoa(l.orDefaults().LogBytes),
	}
}

// Size returns what a schema counts toward MaxSchemaBytes.
func (s *Schema) Size() int {
	n := len(s.Text) + len(s.Metadata) + len(s.RuleSet)
	for _, ref := range s.References {
		n += referenceBytes + len(ref.Name) + len(ref.Subject)
	}
	return n
}

// CheckSubject returns ErrInvalid unless name is 1 to MaxSubjectBytes of UTF-8 without control
// characters.
func CheckSubject(name string) error {
	switch {
	case len(name) > MaxSubjectBytes:
		return fmt.Errorf("the subject name has %d bytes: must be at most %d: %w", len(name), MaxSubjectBytes, ErrInvalid)
	case !utf8.ValidString(name) || strings.ContainsFunc(name, unicode.IsControl):
		return fmt.Errorf("subject name %q has control characters or is not UTF-8: %w", name, ErrInvalid)
	}
	return requireSubject(name)
}

// CheckRequest returns the error of a request that is invalid or too large in any state. Every other
// request fits in a frame.
func CheckRequest(req Request) error {
	if c, ok := req.(command); ok {
		if err := c.validate(); err != nil {
			return err
		}
	}
	switch r := req.(type) {
	case *Register:
		return cmp.Or(CheckSubject(r.Subject), checkSchema(&r.Schema))
	case *Import:
		return cmp.Or(CheckSubject(r.Subject), checkSchema(&r.Schema))
	case *SetConfig:
		if len(r.Config) > MaxConfigBytes {
			return fmt.Errorf("the configuration has %d bytes: must be at most %d: %w",
				len(r.Config), MaxConfigBytes, ErrTooLarge)
		}
		return checkNames(r.Subject)
	case *GetSchemas:
		if len(r.IDs) > MaxIDsPerRequest {
			return fmt.Errorf("the request has %d IDs: must have at most %d: %w", len(r.IDs), MaxIDsPerRequest, ErrInvalid)
		}
	case *SetMode:
		return checkNames(r.Subject)
	case *Delete:
		return checkNames(r.Subject)
	case *Undelete:
		return checkNames(r.Subject)
	case *GetSubject:
		return checkNames(r.Subject)
	case *ListReferrers:
		return checkNames(r.Subject)
	case *ListSubjects:
		return checkNames(r.Prefix, r.After)
	case *ListVersions:
		return checkNames(r.Prefix, r.AfterSubject)
	}
	return nil
}

// checkNames is CheckSubject for names that may be empty.
func checkNames(names ...string) error {
	for _, name := range names {
		if err := CheckSubject(name); err != nil && name != "" {
			return err
		}
	}
	return nil
}

func checkSchema(s *Schema) error {
	const maxTypeBytes = 64
	switch {
	case len(s.Type) > maxTypeBytes:
		return fmt.Errorf("the schema type has %d bytes: must be at most %d: %w", len(s.Type), maxTypeBytes, ErrInvalid)
	case len(s.References) > MaxReferences:
		return fmt.Errorf("the schema has %d references: must have at most %d: %w",
			len(s.References), MaxReferences, ErrTooLarge)
	case s.Size() > MaxSchemaBytes:
		return fmt.Errorf("the schema has %d bytes, including references, metadata and rules: must be at most %d: %w",
			s.Size(), MaxSchemaBytes, ErrTooLarge)
	}
	return nil
}

// growth returns by how much a command can increase m.bytes in the current state. It returns ErrFull
// if the command would exceed MaxVersions, which writes in flight can exceed by Limits.Waiting.
func (m *StateMachine) growth(c command) (int, error) {
	switch c := c.(type) {
	case *Register:
		if s := m.subject(c.Subject); c.existing(s) == nil {
			return s.versionGrowth(&c.Schema, m.find(&c.Schema) != nil)
		}
	case *Import:
		if s := m.subject(c.Subject); c.existing(s) == nil {
			return s.versionGrowth(&c.Schema, m.schemas[c.Schema.ID] != nil)
		}
	case *SetConfig:
		if s := m.subject(c.Subject); len(c.Config) > len(s.settings.Config) {
			return s.growth() + len(c.Config) - len(s.settings.Config), nil
		}
	case *SetMode:
		if c.Mode != ModeUnset {
			return m.subject(c.Subject).growth(), nil
		}
	}
	return 0, nil
}

// growth returns the size of a subject that is not stored yet, or else 0.
func (s *subject) growth() int {
	if s.name == "" || !s.empty() {
		return 0
	}
	return subjectBytes + len(s.name)
}

func (s *subject) versionGrowth(schema *Schema, stored bool) (int, error) {
	if len(s.versions) >= MaxVersions {
		return 0, fmt.Errorf("subject %q has %d versions, including soft-deleted ones; delete some permanently: %w",
			s.name, len(s.versions), ErrFull)
	}
	if stored {
		return s.growth() + versionBytes, nil
	}
	return s.growth() + versionBytes + schemaBytes + schema.Size(), nil
}
