package backup

import (
	"bytes"
	"context"
	"encoding/json"
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/gateway/troupetest"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

var update = flag.Bool("update", false, "rewrite testdata/format1")

const goldenDir = "testdata/format1"

// far is an offset beyond the reach of a batch's 32-bit offset delta.
const far = id.Offset(1) << 40

// writeSample writes a backup that uses every field. Its topic has gaps between batches, between
// segments and at its end.
func writeSample(dir string) {
	d := initialize(dir, "00000000000000c1")
	topic := Topic{
		Name: "t", ID: 16, Created: 1700000000000, Settings: settings{"retention.bytes": "9223372036854775807"},
		Inherited: settings{"max.message.bytes": "5000"}, Level: 3, InheritsRetention: true, LegacyPolicy: true,
	}
	topic.Partitions = []Partition{{Start: 101, End: far + 50, Segments: []Segment{
		writeSegment(dir, &topic, 100, 125, batchAt(100, 3), batchAt(120, 2)),
		writeSegment(dir, &topic, 125, far),
		writeSegment(dir, &topic, far, far+50, batchAt(far+1, 1)),
	}}}
	key := bytes.Repeat([]byte{1}, 32)
	check(d.commit(context.Background(), &Manifest{
		Format: 1, Number: 1, ID: 1<<63 + 1, Cluster: "00000000000000c1", Started: old.UTC(), Topics: []Topic{topic},
		Settings: settings{"message.max.bytes": "5000"},
		Users:    []User{{"ann", []Credential{{"SCRAM-SHA-256", 4096, []byte("eight by"), key, key}}}},
		ACLs:     []ACL{{"ann", "*", true, "read", "topic", "secret-", true}},
		Revocations: []Revocation{
			{Serial: "0A1B", Issuer: "CN=Example CA", Subject: "CN=ann", Expires: 1800000000000, At: 1700000000000},
			{User: "ben", IssuedBefore: 1700000001000, At: 1700000000500},
		},
		Groups: []Group{{"g", settings{"consumer.session.timeout.ms": "50000"}, []GroupOffset{{"t", 0, 121, []byte("m")}}}},
	}))
}

func TestFormatIsUnchanged(t *testing.T) {
	dir := t.TempDir()
	writeSample(dir)
	if *update {
		check(os.RemoveAll(goldenDir))
		check(os.CopyFS(goldenDir, os.DirFS(dir)))
	}
	if diff := cmp.Diff(files(goldenDir), files(dir)); diff != "" {
		t.Errorf("-golden +written:\n%s", diff)
	}
}

func TestGapsSurviveRestoreRestartAndBackup(t *testing.T) {
	t.Parallel()
	broker := troupetest.Start(t)
	c := broker.Client(t)
	must(restore(t.Context(), c, goldenDir, RestoreOptions{Selection: Selection{Topics: []string{"t"}}}))
	broker.Restart(t)
	var offsets []string
	for _, line := range contents(t, c, "t") {
		offsets = append(offsets, strings.Split(line, " 1400000000000 ")[0])
	}
	want := []string{"t/0: 101 to 1099511627826", "100", "101", "102", "120", "121", "1099511627777"}
	if diff := cmp.Diff(want, offsets); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
	if topic := must(c.ExportMetadata(t.Context(), false)).Topics[0]; !topic.LegacyPolicy || !topic.InheritsRetention || topic.Level != 3 {
		t.Errorf("restored %+v", topic)
	}
	dir := t.TempDir()
	create(t, c, dir)
	restoresTo(t, dir, c)
}

// keptManifest has the fields that format 7 has added.
const keptManifest = `{"format":7,"number":1,"id":"1","cluster":"c1","started":"0001-01-01T00:00:00Z",` +
	`"topics":[{"name":"t","id":16,"created":0,"feature_level":31,"partitions":[{"start":9,"end":9}]}],` +
	`"queues":[{"name":"q","topics":[{"topic":"t","partitions":[{"next":9,"kept":[[2,4]]}]}]}],` +
	`"dead_letter_users":{"q":{"user":"ann","host":"::1","certificate":true},` +
	`"r":{"user":"ben","host":"::1","token":true,"groups":"dev\nops"}}}`

func TestFormat7IsUnchanged(t *testing.T) {
	m := must(decodeManifest("m", []byte(keptManifest)))
	if diff := cmp.Diff(keptManifest, string(must(json.Marshal(m)))); diff != "" {
		t.Errorf("-golden +written:\n%s", diff)
	}
	onlyKept, onlyUsers := *m, *m
	onlyKept.DeadLetterUsers, onlyUsers.Queues = nil, nil
	if kept, users := onlyKept.lowestFormat(), onlyUsers.lowestFormat(); kept != 7 || users != 7 {
		t.Errorf("kept records need format %d and dead-letter users %d, want 7", kept, users)
	}
	_, err := decodeManifest("m", []byte(strings.Replace(keptManifest, "[2,4]", "[2,10]", 1)))
	wantError(t, err, "invalid kept records")
}

func TestNewerFormatIsRefused(t *testing.T) {
	dir := t.TempDir()
	check(os.WriteFile(filepath.Join(dir, markerFile), []byte(`{"format":8,"cluster":"c1"}`), 0o600))
	_, err := Open(dir)
	wantError(t, err, "use a newer troupe")
	_, err = decodeManifest("m", []byte(`{"format":8,"topics":7}`))
	wantError(t, err, "use a newer troupe")
}

func FuzzManifest(f *testing.F) {
	f.Add(must(os.ReadFile(must(filepath.Glob(goldenDir + "/manifests/*"))[0])))
	f.Add([]byte(tailManifest))
	f.Add([]byte(keptManifest))
	f.Fuzz(func(t *testing.T, text []byte) {
		m, err := decodeManifest("m", text)
		if err != nil {
			return
		}
		newTailEstimator(m, m.Topics)
		(&restoration{manifest: m, topics: m.Topics}).groups()
		for path := range m.segments() {
			if !filepath.IsLocal(path) {
				t.Errorf("%s is outside the directory", path)
			}
		}
	})
}

func FuzzSegment(f *testing.F) {
	f.Add(append(batchAt(10, 2), batchAt(15, 1)...))
	f.Fuzz(func(t *testing.T, content []byte) {
		at := id.Offset(10)
		_, _ = scanSegment("s", bytes.NewReader(content), Segment{First: 10, Next: 20}, func(h batch.Header, _ []byte) error {
			if h.BaseOffset < at || h.NextOffset() > 20 {
				t.Errorf("a batch from %d to %d follows offset %d", h.BaseOffset, h.NextOffset(), at)
			}
			at = h.NextOffset()
			return nil
		})
	})
}
