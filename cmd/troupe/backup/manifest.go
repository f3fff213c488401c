package backup

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"
	"time"

	"troupe/partitions/id"
)

// The versions of the directory's layout and of its files. A reader rejects one above its
// formatVersion, so any field that a restore must not ignore needs a new version. Each file is
// written with the lowest version that has its fields.
const (
	firstFormat   = 1
	queueFormat   = 2 // a manifest with queues
	tailFormat    = 3 // a manifest with a partition that has a tail or omitted records
	schemaFormat  = 4 // a manifest with schemas or the ACLs of subjects
	quotaFormat   = 5 // a manifest with client quotas
	zoneFormat    = 6 // a manifest with scheduled records
	keptFormat    = 7 // a manifest with kept or delayed records, Queue.Unread or DeadLetterUsers
	formatVersion = keptFormat
)

// Manifest describes one complete backup. It is stored as JSON.
type Manifest struct {
	Format int `json:"format"`
	// Number counts the backups of a directory from 1.
	Number int `json:"number"`
	// ID is random and not 0. Restored topics carry it, so that a restore recognizes its own.
	ID      uint64 `json:"id,string"`
	Cluster string `json:"cluster"`
	// Started is the time before which every acknowledged record is included, except for Omissions.
	Started time.Time `json:"started"`
	// Selection is how the topics were chosen.
	Selection Selection         `json:"selection,omitzero"`
	Settings  map[string]string `json:"settings,omitempty"`
	Users     []User            `json:"users,omitempty"`
	ACLs      []ACL             `json:"acls,omitempty"`
	Topics    []Topic           `json:"topics"`
	Groups    []Group           `json:"groups,omitempty"`
	Queues    []Queue           `json:"queues,omitempty"`

	Revocations []Revocation `json:"revocations,omitempty"`
	Quotas      []Quota      `json:"quotas,omitempty"`
	// Schemas is nil if the schema registry was never used, or if NoSchemas says that it was left out.
	Schemas   *SchemaFile `json:"schemas,omitempty"`
	NoSchemas bool        `json:"no_schemas,omitempty"`
	// DefaultSettings has the defaults that depend on how the cluster was created.
	DefaultSettings map[string]string `json:"default_settings,omitempty"`
	// DeadLetterUsers has the user that chose each group's dead-letter topic, where that is known.
	DeadLetterUsers map[string]DeadLetterUser `json:"dead_letter_users,omitempty"`
}

// User is a user. It has no credentials if the backup was created without them.
type User struct {
	Name        string       `json:"name"`
	Credentials []Credential `json:"credentials,omitempty"`
}

// Credential holds the SCRAM keys that are derived from a password.
type Credential struct {
	Mechanism  string `json:"mechanism"`
	Iterations int32  `json:"iterations"`
	Salt       []byte `json:"salt"`
	StoredKey  []byte `json:"stored_key"`
	ServerKey  []byte `json:"server_key"`
}

// ACL has the fields of protocol.Rule.
type ACL struct {
	User      string `json:"user"`
	Host      string `json:"host"`
	Deny      bool   `json:"deny,omitempty"`
	Operation string `json:"operation"`
	Resource  string `json:"resource"`
	Name      string `json:"name"`
	Prefixed  bool   `json:"prefixed,omitempty"`
}

// Revocation has the fields of protocol.Revocation.
type Revocation struct {
	Serial       string       `json:"serial,omitempty"`
	Issuer       string       `json:"issuer,omitempty"`
	Subject      string       `json:"subject,omitempty"`
	Expires      id.Timestamp `json:"expires,omitempty"`
	User         string       `json:"user,omitempty"`
	IssuedBefore id.Timestamp `json:"issued_before,omitempty"`
	At           id.Timestamp `json:"at"`
}

// Topic is a topic with its records. protocol.ExportedTopic describes the fields.
type Topic struct {
	Name              string            `json:"name"`
	ID                id.TopicID        `json:"id"`
	Created           id.Timestamp      `json:"created"`
	Settings          map[string]string `json:"settings,omitempty"`
	Inherited         map[string]string `json:"inherited_settings,omitempty"`
	Level             int32             `json:"feature_level"`
	InheritsRetention bool              `json:"inherits_retention,omitempty"`
	LegacyPolicy      bool              `json:"legacy_policy,omitempty"`
	Partitions        []Partition       `json:"partitions"`
}

// Partition holds the offsets from Start to End. Its segments are contiguous: the first begins at
// or below Start, and the last ends at End. There are none if Start equals End.
type Partition struct {
	Start    id.Offset `json:"start"`
	End      id.Offset `json:"end"`
	Segments []Segment `json:"segments,omitempty"`
	// Generation selects the folder of the segments: see compaction.go.
	Generation id.Offset `json:"generation,omitempty"`
	// LogEnd is the offset that the first record after a restore gets. It is at least End: see
	// tail.go. It is nil in the manifests of releases that did not record it.
	LogEnd *id.Offset `json:"log_end,omitempty"`
	// Omitted lists the ranges whose acknowledged records the backup lacks. They are in ascending
	// order, and lie between Start and LogEnd.
	Omitted []OmittedRange `json:"omitted,omitempty"`
	// Unchecked is the oldest batch that could not be compared with the cluster's, or nil. The next
	// backup compares it, and a restore ignores it.
	Unchecked *SavedBatch `json:"unchecked,omitempty"`
}

// Group holds a consumer group's settings and committed offsets.
type Group struct {
	Name     string            `json:"name"`
	Settings map[string]string `json:"settings,omitempty"`
	Offsets  []GroupOffset     `json:"offsets,omitempty"`
}

// GroupOffset is a committed offset.
type GroupOffset struct {
	Topic     string    `json:"topic"`
	Partition int32     `json:"partition"`
	Offset    id.Offset `json:"offset"`
	Metadata  []byte    `json:"metadata,omitempty"`
}

// Totals counts the contents of segments. A partition's first segment can include records below its
// log start offset.
type Totals struct {
	Files   int64 `json:"files"`
	Records int64 `json:"records"`
	Bytes   int64 `json:"bytes"`
}

// TotalsOf adds up the segments of topics.
func TotalsOf(topics []Topic) (sum Totals) {
	for _, t := range topics {
		for _, p := range t.Partitions {
			for _, s := range p.Segments {
				sum.Files++
				sum.Records += s.Records
				sum.Bytes += s.Bytes
			}
		}
	}
	return sum
}

// partitionDir returns the folder of a partition's segments. It consists of numbers only, so a
// manifest cannot refer to files outside the directory.
func (t *Topic) partitionDir(partition int) string {
	return path.Join(topicsDir, fmt.Sprintf("%d-%d", uint64(t.ID), t.Created), strconv.Itoa(partition))
}

// generationDir returns the folder of the segments of the partition's generation.
func (r partitionRef) generationDir() string {
	dir := r.topic.partitionDir(r.number)
	if g := r.partition().Generation; g != 0 {
		return path.Join(dir, strconv.FormatInt(int64(g), 10))
	}
	return dir
}

// segmentKey returns the key of a segment of the partition's generation.
func (r partitionRef) segmentKey(s Segment) string { return path.Join(r.generationDir(), s.name()) }

// lowestFormat returns the lowest format version whose readers interpret the manifest correctly.
func (m *Manifest) lowestFormat() int {
	if len(m.DeadLetterUsers) > 0 ||
		slices.ContainsFunc(m.Queues, func(q Queue) bool {
			return len(q.Unread) > 0 || slices.ContainsFunc(q.Topics, QueueTopic.hasKeptOrDelayed)
		}) {
		return keptFormat
	}
	if slices.ContainsFunc(m.Queues, func(q Queue) bool { return slices.ContainsFunc(q.Topics, QueueTopic.hasZones) }) {
		return zoneFormat
	}
	if len(m.Quotas) > 0 {
		return quotaFormat
	}
	if m.Schemas != nil || slices.ContainsFunc(m.ACLs, isSubjectACL) {
		return schemaFormat
	}
	for _, ref := range partitionsOf(pointers(m.Topics)...) {
		if p := ref.partition(); p.logEnd() > p.End || len(p.Omitted) > 0 {
			return tailFormat
		}
	}
	if len(m.Queues) > 0 {
		return queueFormat
	}
	return firstFormat
}

// validate checks the invariants that a restore relies on.
func (m *Manifest) validate() error {
	if m.ID == 0 {
		return errors.New("the backup ID is missing")
	}
	if m.Schemas != nil && !schemaFileName.MatchString(m.Schemas.name()) {
		return errors.New("the hash of the schema file is invalid")
	}
	partitions := map[string]int{}
	for _, t := range m.Topics {
		if partitions[t.Name] != 0 || len(t.Partitions) == 0 {
			return fmt.Errorf("topic %q is listed twice or has no partitions", t.Name)
		}
		partitions[t.Name] = len(t.Partitions)
		for i, p := range t.Partitions {
			if !p.contiguous() {
				return fmt.Errorf("the segment files listed for %s/%d do not cover all offsets from %d to %d",
					t.Name, i, p.Start, p.End)
			}
			if p.logEnd() < p.End || !p.validOmissions() {
				return fmt.Errorf("%s/%d has an invalid log end offset or invalid omitted offsets", t.Name, i)
			}
		}
	}
	for _, g := range m.Groups {
		for _, o := range g.Offsets {
			if o.Partition < 0 || int(o.Partition) >= partitions[o.Topic] {
				return fmt.Errorf("group %q has an offset for the unknown partition %s/%d", g.Name, o.Topic, o.Partition)
			}
		}
	}
	for _, q := range pointers(m.Queues) {
		if err := q.validate(partitions); err != nil {
			return err
		}
	}
	return nil
}

func (p *Partition) contiguous() bool {
	at := p.Start
	for i, s := range p.Segments {
		if s.First < 0 || s.First > at || i > 0 && s.First != at || s.Next <= at {
			return false
		}
		at = s.Next
	}
	return p.Start >= 0 && at == p.End
}
