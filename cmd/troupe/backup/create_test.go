package backup

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"troupe/gateway/client"
	"troupe/gateway/tools/task"
	"troupe/gateway/troupetest"
	"troupe/partitions/id"
)

// source starts a broker whose topic "t" has one partition with the given number of batches.
func source(t *testing.T, batches int) (c *client.Client, dir string) {
	t.Parallel()
	c = troupetest.Start(t, troupetest.WithTopic("t", 1)).Client(t)
	produce(t, c, "t", 0, batches)
	return c, filepath.Join(t.TempDir(), "backups", "prod")
}

// restoresTo checks that the newest backup restores the source's topic "t".
func restoresTo(t *testing.T, dir string, source *client.Client) {
	t.Helper()
	target := troupetest.Start(t).Client(t)
	must(restore(t.Context(), target, dir, RestoreOptions{}))
	if diff := cmp.Diff(contents(t, source, "t"), contents(t, target, "t")); diff != "" {
		t.Errorf("-source +restored:\n%s", diff)
	}
}

func TestSecondBackupCopiesOnlyNewRecords(t *testing.T) {
	c, dir := source(t, 6)
	create(t, c, dir)
	before := files(dir)
	produce(t, c, "t", 0, 2)
	if m, r := create(t, c, dir); r.records["copying"] != 20 || m.Number != 2 {
		t.Errorf("backup %d copied %d records, want backup 2 with 20", m.Number, r.records["copying"])
	}
	after := files(dir)
	for name, content := range before {
		if after[name] != content {
			t.Errorf("%s has changed", name)
		}
	}
	check(filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		if want := map[bool]fs.FileMode{true: 0o700, false: 0o600}[info.IsDir()]; info.Mode().Perm() != want {
			t.Errorf("%s has mode %v", path, info.Mode())
		}
		return err
	}))
	restoresTo(t, dir, c)
}

func TestInterruptedBackupResumes(t *testing.T) {
	c, dir := source(t, 12)
	ctx, r := interruptAt(t, "copying", 70)
	if _, err := Create(ctx, c, dir, CreateOptions{Observer: r, segmentBytes: 2000}); !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	_, err := must(Open(dir)).Manifest(0)
	wantError(t, err, "incomplete")
	leftover := filepath.Join(filepath.Dir(must(filepath.Glob(dir + "/topics/*/0/*.log"))[0]), tempPrefix+"1")
	check(os.WriteFile(leftover, []byte("torn"), 0o600))

	if _, r := create(t, c, dir); r.records["copying"] > 70 {
		t.Errorf("the second run copied %d of 120 records", r.records["copying"])
	}
	if _, err := os.Stat(leftover); err == nil {
		t.Error("an unfinished file was left behind")
	}
	restoresTo(t, dir, c)
}

func TestBackupReplacesMissingAndTruncatedSegments(t *testing.T) {
	c, dir := source(t, 12)
	create(t, c, dir)
	segments := must(filepath.Glob(dir + "/topics/*/0/*.log"))
	check(os.Remove(segments[1]))
	check(os.Truncate(segments[3], 100))
	if _, r := create(t, c, dir); !r.warned(segments[3]) || r.records["copying"] >= 120 {
		t.Errorf("copied %d records with warnings %q", r.records["copying"], r.warnings)
	}
	restoresTo(t, dir, c)
}

func TestRecordsAreDeletedDuringTheBackup(t *testing.T) {
	c, dir := source(t, 12)
	trim := &recorder{onAdd: func(string, int64) { must(c.DeleteRecords(t.Context(), "t", map[int32]id.Offset{0: 85})) }}
	m := must(Create(t.Context(), c, dir, CreateOptions{Observer: trim, segmentBytes: 2000}))
	// The batch that holds the new log start is copied whole.
	if got := TotalsOf(m.Topics).Records; got != 10+40 || !trim.warned("offsets 10 to 84 were deleted") {
		t.Errorf("the backup has %d records, with warnings %q", got, trim.warnings)
	}
	want := []Omission{{"t", 0, OmittedRange{10, 85, OmittedDeleted}}}
	if diff := cmp.Diff(want, m.Omissions()); diff != "" {
		t.Errorf("omissions (-want +got):\n%s", diff)
	}
	target := troupetest.Start(t).Client(t)
	must(restore(t.Context(), target, dir, RestoreOptions{}))
	if got := contents(t, target, "t"); len(got) != 1+50 || got[0] != "t/0: 0 to 120" {
		t.Errorf("restored %d records in %s", len(got)-1, got[0])
	}
	create(t, c, dir)
	restoresTo(t, dir, c)
}

func TestTopicIsDeletedDuringTheBackup(t *testing.T) {
	c, dir := source(t, 12)
	must(c.SetGroupOffsets(t.Context(), "g", map[string]map[int32]id.Offset{"t": {0: 5}}))
	r := &recorder{onAdd: func(string, int64) { check(c.DeleteTopic(t.Context(), "t")) }}
	m := must(Create(t.Context(), c, dir, CreateOptions{Observer: r, segmentBytes: 2000}))
	if len(m.Topics)+len(m.Groups) != 0 || !r.warned("deleted during the backup") {
		t.Errorf("%+v with warnings %q", m, r.warnings)
	}
}

func TestBackupRejectsAnotherHistory(t *testing.T) {
	for name, next := range map[string]id.Offset{"other records": 10, "more records": 30} {
		t.Run(name, func(t *testing.T) {
			c, dir := source(t, 2)
			m, _ := create(t, c, dir)
			check(os.RemoveAll(filepath.Join(dir, topicsDir)))
			writeSegment(dir, &m.Topics[0], 0, next, batchAt(0, 10))
			_, err := Create(t.Context(), c, dir, CreateOptions{Observer: new(recorder)})
			wantError(t, err, "t/0: the cluster and the backups in")
		})
	}
}

func TestBackupRejectsWrongDirectories(t *testing.T) {
	c, dir := source(t, 1)
	try := func(c *client.Client, dir string, topics ...string) error {
		_, err := Create(t.Context(), c, dir, CreateOptions{Observer: new(recorder), Selection: Selection{Topics: topics}})
		return err
	}
	create(t, c, dir)
	wantError(t, try(troupetest.Start(t).Client(t), dir), "holds backups of cluster")
	wantError(t, try(c, filepath.Dir(dir)), "is not empty")
	wantError(t, try(c, dir, "typo"), `topic "typo" does not exist`)
	lock := must(localDir(dir).lock(t.Context(), nil, nil))
	defer lock.unlock(t.Context())
	wantError(t, try(c, dir), "another backup or prune is running")
}

func TestPruneKeepsWhatRemainingBackupsNeed(t *testing.T) {
	c, dir := source(t, 8)
	create(t, c, dir)
	must(c.DeleteRecords(t.Context(), "t", map[int32]id.Offset{0: 45}))
	produce(t, c, "t", 0, 2)
	m, _ := create(t, c, dir)
	d := must(Open(dir))
	if pruned := must(d.Prune(2)); pruned != (Pruned{}) {
		t.Errorf("keeping both backups removed %+v", pruned)
	}

	segments := must(filepath.Glob(dir + "/topics/*/0/*.log"))
	last := segments[len(segments)-1]
	check(os.Rename(last, last+".away"))
	_, err := d.Prune(1)
	wantError(t, err, last)
	check(os.Rename(last+".away", last))

	pruned := must(d.Prune(1))
	if pruned.Backups != 1 || pruned.Files == 0 || len(files(dir)) != len(m.segments())+2 {
		t.Errorf("removed %+v, leaving %d files for %d segments", pruned, len(files(dir)), len(m.segments()))
	}
	restoresTo(t, dir, c)
}

func TestPruneKeepsTheLastBackupThatVerifies(t *testing.T) {
	c, dir := source(t, 1)
	create(t, c, dir)
	produce(t, c, "t", 0, 1)
	create(t, c, dir)
	// The directory's newest backup is intact, but it is no substitute for the other two.
	must(c.CreateTopic(t.Context(), "other", 1, nil))
	must(Create(t.Context(), c, dir, CreateOptions{Observer: silent{}, Selection: Selection{Topics: []string{"other"}}}))
	last := must(filepath.Glob(dir + "/topics/*/0/*.log"))[1]
	content := must(os.ReadFile(last))
	content[100] ^= 1
	check(os.WriteFile(last, content, 0o600))

	d, before := must(Open(dir)), files(dir)
	_, err := d.Prune(1)
	wantError(t, err, last)
	if !errors.As(err, new(*DamageError)) || !cmp.Equal(before, files(dir)) {
		t.Errorf("prune changed the directory, or did not report damage: %v", err)
	}
	check(os.Remove(last))
	create(t, c, dir)
	if pruned := must(d.Prune(1)); pruned.Backups != 2 {
		t.Errorf("after the repair, prune removed %+v", pruned)
	}
}

func TestPruneKeepsFullAndInterruptedBackups(t *testing.T) {
	c, dir := source(t, 2)
	create(t, c, dir)
	must(c.CreateTopic(t.Context(), "other", 1, nil))
	must(Create(t.Context(), c, dir, CreateOptions{Observer: new(recorder), Selection: Selection{Topics: []string{"other"}}}))
	r := new(recorder)
	must(restore(t.Context(), troupetest.Start(t).Client(t), dir, RestoreOptions{Observer: r, DryRun: true}))
	if !r.warned("backup 2 is partial: it was taken with --topic other") {
		t.Errorf("warnings: %q", r.warnings)
	}
	produce(t, c, "other", 0, 8)
	ctx, r := interruptAt(t, "copying", 60)
	if _, err := Create(ctx, c, dir, CreateOptions{Observer: r, segmentBytes: 2000}); err == nil {
		t.Fatal("the backup was not interrupted")
	}
	d := must(Open(dir))
	if pruned := must(d.Prune(1)); pruned != (Pruned{}) || !d.HasNewerRecords(must(d.Manifest(0))) {
		t.Errorf("removed %+v", pruned)
	}
}

func TestDamagedBackupIsRefusedByName(t *testing.T) {
	c, original := source(t, 4)
	create(t, c, original)
	target := troupetest.Start(t).Client(t)
	flip := func(at int) func(string) []byte {
		return func(s string) []byte { b := []byte(s); b[at] ^= 1; return b }
	}
	harms := map[string]func(string) []byte{
		"missing": nil, "empty": func(string) []byte { return nil }, "first byte": flip(0), "byte 13": flip(13),
		"truncated": func(s string) []byte { return []byte(s[:len(s)-3]) }, "doubled": func(s string) []byte { return []byte(s + s) },
	}
	for name, content := range files(original) {
		for harm, change := range harms {
			if name == markerFile && harm == "byte 13" {
				continue // in the name of a key, like the first byte
			}
			dir := filepath.Join(t.TempDir(), "copy")
			check(os.CopyFS(dir, os.DirFS(original)))
			path := filepath.Join(dir, name)
			check(os.Remove(path))
			if change != nil {
				check(os.WriteFile(path, change(content), 0o600))
			} else if strings.HasPrefix(name, manifestsDir) {
				path = filepath.Dir(path)
			}
			if _, err := restore(t.Context(), target, dir, RestoreOptions{}); err == nil || !strings.Contains(err.Error(), path) {
				t.Errorf("%s %s: %v", name, harm, err)
			}
		}
	}
	if topics := must(target.ListTopics(t.Context())); len(topics) != 0 {
		t.Errorf("a damaged backup created %v", topics)
	}
}

func TestThrottle(t *testing.T) {
	limit, now := task.Throttle{Rate: 1000}, time.Unix(0, 0)
	for _, step := range []struct{ after, want time.Duration }{
		{0, 400 * time.Millisecond}, {0, 900 * time.Millisecond}, {time.Hour, 400 * time.Millisecond},
	} {
		now = now.Add(step.after)
		if got := limit.Delay(now, 500); got != step.want {
			t.Errorf("after %v: delay %v, want %v", step.after, got, step.want)
		}
	}
}

// These edits leave every file well formed, so only the checksum in its name can reveal them.
func TestFileChecksumsCoverWellFormedChanges(t *testing.T) {
	c, original := source(t, 4)
	create(t, c, original)
	target := troupetest.Start(t).Client(t)
	edits := map[string]func(string) []byte{
		".json": func(s string) []byte { return []byte(strings.Replace(s, `"t"`, `"u"`, 1)) },
		// Byte 13 is in the first batch's leader epoch, which the batch's own CRC does not cover.
		".log": func(s string) []byte { b := []byte(s); b[13] ^= 1; return b },
	}
	edited := map[string]bool{}
	for name, content := range files(original) {
		edit := edits[filepath.Ext(name)]
		if edit == nil || name == markerFile {
			continue
		}
		edited[filepath.Ext(name)] = true
		dir := filepath.Join(t.TempDir(), "copy")
		check(os.CopyFS(dir, os.DirFS(original)))
		path := filepath.Join(dir, name)
		check(os.WriteFile(path, edit(content), 0o600))
		_, err := restore(t.Context(), target, dir, RestoreOptions{})
		if err == nil || !strings.Contains(err.Error(), path) || !strings.Contains(err.Error(), "wrong checksum") {
			t.Errorf("%s: got %v, want a checksum error that names the file", name, err)
		}
	}
	if len(edited) != len(edits) {
		t.Errorf("edited only these kinds of file: %v", edited)
	}
}

// HasNewerRecords is HasNewerRecordsContext without cancellation.
func (d *Directory) HasNewerRecords(m *Manifest) bool {
	return d.HasNewerRecordsContext(context.Background(), m)
}
