package backup

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"slices"
	"strings"

	"troupe/gateway/protocol"
	"troupe/gateway/tools/schemaclient"
	"troupe/partitions/catalog"
)

// subjectResource is the ACL.Resource of a subject of the schema registry.
const subjectResource = "subject"

// SchemaFile describes the file that holds the schema registry, as the JSON of a schemaclient.Snapshot.
// It is named after its hash, so backups share it while the registry does not change.
type SchemaFile struct {
	SHA256   string `json:"sha256"`
	Bytes    int64  `json:"bytes"`
	Versions int    `json:"versions"`
}

var schemaFileName = regexp.MustCompile(`^[0-9a-f]{64}\.json$`)

func (f *SchemaFile) name() string { return f.SHA256 + ".json" }
func (f *SchemaFile) key() string  { return schemasDir + "/" + f.name() }

// SchemaVersions returns the number of versions of all subjects in a backup.
func (m *Manifest) SchemaVersions() int {
	if m.Schemas == nil {
		return 0
	}
	return m.Schemas.Versions
}

func isSubjectACL(a ACL) bool { return a.Resource == subjectResource }

// topicOfSubject returns the topic whose keys or values a subject describes by its name.
func topicOfSubject(subject string) (topic string, ok bool) {
	if topic, ok = strings.CutSuffix(subject, "-value"); ok {
		return topic, true
	}
	return strings.CutSuffix(subject, "-key")
}

// skipsSubject reports whether a subject belongs to a topic that the selection leaves out.
func (s Selection) skipsSubject(subject string) bool {
	topic, ok := topicOfSubject(subject)
	return ok && (slices.Contains(s.Exclude, topic) || len(s.Topics) > 0 && !slices.Contains(s.Topics, topic))
}

// quoteSome lists the first of some names.
func quoteSome(names []string) string {
	var quoted []string
	for _, name := range names[:min(len(names), maxReported)] {
		quoted = append(quoted, fmt.Sprintf("%q", name))
	}
	if len(names) > maxReported {
		quoted = append(quoted, fmt.Sprintf("and %d more", len(names)-maxReported))
	}
	return strings.Join(quoted, ", ")
}

// copySchemas saves the whole registry, because a record of any topic can name any schema. It returns
// nil if the registry was never used.
func (b *creation) copySchemas(ctx context.Context) (*SchemaFile, error) {
	s, withheld, err := schemaclient.New(b.client.CallRegistry).Export(ctx)
	if errors.Is(err, protocol.CodeUpgradeNeeded) || errors.Is(err, protocol.CodeUnknownAPI) {
		cluster, describeErr := b.client.DescribeCluster(ctx)
		if describeErr != nil || cluster.Level < int64(catalog.Schemas) {
			return nil, describeErr
		}
	}
	if err != nil {
		return nil, fmt.Errorf("cannot back up the schema registry (--no-schemas leaves it out): %w", err)
	}
	if needed := slices.DeleteFunc(slices.Clone(withheld), b.skipsSubject); len(needed) > 0 {
		return nil, fmt.Errorf("cannot back up the schema registry, because ACLs deny reading these subjects or "+
			"their references: %s; log in with --secret-file, or use --no-schemas", quoteSome(needed))
	}
	if len(withheld) > 0 {
		b.Observer.Warn("these subjects of other topics are not included, because ACLs deny reading them: " +
			quoteSome(withheld))
	}
	if s.NextID <= 1 && len(s.Settings) == 0 {
		return nil, nil
	}
	return b.dir.writeSchemas(ctx, s)
}

// writeSchemas stores a snapshot, unless an intact file has it already.
func (w *writer) writeSchemas(ctx context.Context, s *schemaclient.Snapshot) (*SchemaFile, error) {
	if err := s.Validate(); err != nil {
		return nil, err
	}
	text, err := json.Marshal(s)
	if err != nil {
		return nil, err
	}
	f := &SchemaFile{Versions: len(s.Versions)}
	for f.Bytes == 0 || w.isFenced(f.key()) { // another newline gives the file another name
		text = append(text, '\n')
		f.SHA256, f.Bytes = fmt.Sprintf("%x", sha256.Sum256(text)), int64(len(text))
	}
	if existing, _ := readFile(ctx, w.storage, f.key()); bytes.Equal(existing, text) {
		err = w.storage.sync(schemasDir) // the backup that wrote it may have crashed before this
	} else {
		err = writeFile(ctx, w.storage, f.key(), text)
	}
	if err != nil {
		return nil, err
	}
	w.files.add(file{key: f.key(), size: f.Bytes})
	return f, nil
}

// readSchemas reads and verifies a schema file.
func (d *Directory) readSchemas(ctx context.Context, f *SchemaFile) (*schemaclient.Snapshot, error) {
	path := d.storage.path(f.key())
	text, err := readFile(ctx, d.storage, f.key())
	if errors.Is(err, fs.ErrNotExist) {
		return nil, damaged(path, "the file is missing")
	} else if err != nil {
		return nil, err
	}
	if sum := fmt.Sprintf("%x", sha256.Sum256(text)); sum != f.SHA256 {
		return nil, damaged(path, "corrupt: the file has the wrong checksum (computed: %s)", sum)
	}
	s := new(schemaclient.Snapshot)
	if err = json.Unmarshal(text, s); err == nil {
		err = s.Validate()
	}
	if err != nil {
		return nil, damaged(path, "invalid: %v", err)
	}
	return s, nil
}
