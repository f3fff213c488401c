package backup

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"sync"
	"testing"
	"testing/iotest"

	"troupe/cmd/troupe/internal/objectstore/s3test"
	"troupe/gateway/troupetest"
	"troupe/partitions/id"
	"troupe/simulation/testenv"
)

func TestReleasedBackupOnRealServer(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	ctx, store := t.Context(), s3test.Start(t)
	released, c := store.Open(t, "released"), troupetest.Start(t).Client(t)
	upload(released, files(goldenDir))
	d, o := must(OpenStore(ctx, released)), RestoreOptions{Selection: Selection{Topics: []string{"t"}}}
	must(d.Restore(ctx, c, verifyAll(t, d, "after the upload")[0], o))
	fromDisk := troupetest.Start(t).Client(t)
	must(restore(ctx, fromDisk, goldenDir, o))
	wantEqual(t, contents(t, c, "t"), contents(t, fromDisk, "t"))

	// The restored topic has gaps, which the merged segment must keep.
	scheduled := store.Open(t, "scheduled")
	d = NewBucket(scheduled)
	for range 6 {
		produce(t, c, "t", 0, 1)
		must(d.Create(ctx, c, CreateOptions{}))
		must(d.Rotate(ctx, 2, nil))
	}
	kept := verifyAll(t, d, "after six runs")
	wantEqual(t, []int{len(kept), len(keys(scheduled, locksPrefix))}, []int{2, 1})
	if n := len(kept[1].segments()); n >= 6 {
		t.Errorf("the backup has %d segments", n)
	}
	restoresTo(t, downloaded(t, scheduled), c)
}

func TestBackupsMoveBetweenDirectoryAndBucket(t *testing.T) {
	c, dir := source(t, 3)
	ctx := t.Context()
	m, _ := create(t, c, dir)
	s := newSite(files(dir))
	unfinished := m.Topics[0].partitionDir(0) + "/" + tempPrefix + "1"
	upload(s, map[string]string{"topics/": "", "manifests/": "", unfinished: "torn"})
	produce(t, c, "t", 0, 1)
	var held map[string]string
	r := &recorder{onAdd: func(string, int64) { held = objects(s) }}
	must(s.process().Create(ctx, c, CreateOptions{Observer: r}))
	wantEqual(t, r.records["copying"], 10)
	wantEqual(t, keys(s, unfinished), nil)

	// A copy that was made during a backup has a lock that is held, but not on the copy.
	delete(held, "topics/")
	delete(held, "manifests/")
	elsewhere := renamedStore{newSite(held)}
	must(NewBucket(elsewhere).Create(ctx, c, CreateOptions{}))
	dir = downloaded(t, newSite(held))
	create(t, c, dir)
	wantEqual(t, must(must(Open(dir)).Prune(1)).Backups, 1)
	restoresTo(t, dir, c)

	target, d := troupetest.Start(t).Client(t), must(OpenStore(ctx, s))
	before := objects(s)
	must(d.Restore(ctx, target, must(d.Manifest(0)), RestoreOptions{}))
	wantEqual(t, contents(t, target, "t"), contents(t, c, "t"))
	wantEqual(t, objects(s), before)
}

type renamedStore struct{ *site }

func (renamedStore) String() string { return "s3://elsewhere/copy" }

func TestWrongPrefixIsLeftUntouched(t *testing.T) {
	c, _ := source(t, 1)
	for want, content := range map[string]map[string]string{
		"is not empty":             {"photos/1.jpg": "x"},
		"holds backups of cluster": files(goldenDir),
	} {
		s := newSite(content)
		_, err := s.process().Create(t.Context(), c, CreateOptions{})
		wantError(t, err, want)
		wantEqual(t, objects(s), content)
	}
	s := newSite(nil)
	_, err := OpenStore(t.Context(), s)
	wantError(t, err, "s3://memory/test/troupe-backup.json is missing")
	_, err = s.process().Rotate(t.Context(), 1, nil)
	wantError(t, err, "is missing")
	wantEqual(t, keys(s, ""), nil)
}

func TestWrongBytesNameTheKey(t *testing.T) {
	c, _ := source(t, 4)
	ctx, s, target := t.Context(), newSite(nil), troupetest.Start(t).Client(t)
	m := must(s.process().Create(ctx, c, CreateOptions{segmentBytes: 2000}))
	for _, key := range append(keys(s, topicsDir), keys(s, manifestsDir)...) {
		for _, broken := range []bool{false, true} {
			p := s.process()
			p.alter = func(read string, b []byte) io.Reader {
				if read == key && broken {
					return io.MultiReader(bytes.NewReader(b[:100]), iotest.ErrReader(io.ErrUnexpectedEOF))
				} else if read == key {
					b[len(b)/2] ^= 1
				}
				return bytes.NewReader(b)
			}
			m, err := p.Manifest(0)
			if err == nil {
				_, err = p.Restore(ctx, target, m, RestoreOptions{})
			}
			if wantError(t, err, "s3://memory/test/"+key); errors.As(err, new(*DamageError)) == broken {
				t.Errorf("with a broken connection: %v; got %v", broken, err)
			}
		}
	}

	// A download changes after the restore has verified it, in an offset that no batch checksum covers.
	p, last, reads := s.process(), keys(s, topicsDir)[1], 0
	p.alter = func(key string, b []byte) io.Reader {
		if key == last {
			if reads++; reads > 1 {
				b[7]++
			}
		}
		return bytes.NewReader(b)
	}
	_, err := p.Restore(ctx, target, m, RestoreOptions{})
	wantError(t, err, last+": corrupt or truncated")
	must(s.process().Restore(ctx, target, m, RestoreOptions{}))
	wantEqual(t, contents(t, target, "t"), contents(t, c, "t"))
}

func TestReadersDuringAPrune(t *testing.T) {
	c, _ := source(t, 1)
	ctx, s := t.Context(), newSite(nil)
	scheduled, end := s.process(), id.Offset(10)
	replace := func() {
		must(c.DeleteRecords(ctx, "t", map[int32]id.Offset{0: end}))
		produce(t, c, "t", 0, 1)
		end += 10
		must(scheduled.run(ctx, c, 1, CreateOptions{}))
	}
	// reader returns a process whose first read below a prefix comes just after a scheduled run.
	reader := func(prefix string) *process {
		p, once := s.process(), sync.OnceFunc(replace)
		p.intercept = func(r request) error {
			if r.op == s3test.Read && strings.HasPrefix(r.key, prefix) {
				once()
			}
			return r.do()
		}
		return p
	}
	replace()
	wantEqual(t, must(reader(manifestsDir).Manifest(0)).Number, 2)
	wantEqual(t, must(reader(locksPrefix).Manifest(0)).Number, 3)
	wantEqual(t, len(verifyAll(t, reader(manifestsDir).Directory, "listing")), 0)
	verifyErr := reader(topicsDir).VerifyBackup(ctx, must(scheduled.Manifest(0)), nil)
	_, restoreErr := reader(topicsDir).Restore(ctx, troupetest.Start(t).Client(t), must(scheduled.Manifest(0)), RestoreOptions{})
	for _, err := range []error{verifyErr, restoreErr} {
		if wantError(t, err, "was pruned from s3://memory/test"); errors.As(err, new(*DamageError)) {
			t.Errorf("a pruned backup counts as damaged: %v", err)
		}
	}
}

func TestRequestsDependOnlyOnWhatChanged(t *testing.T) {
	t.Parallel()
	const partitions, keep = 12, 20
	ctx, s, c := t.Context(), newSite(nil), troupetest.Start(t, troupetest.WithTopic("t", partitions)).Client(t)
	for i := range int32(partitions) {
		produce(t, c, "t", i, 1)
	}
	p, counts := s.process(), map[string]int{}
	p.intercept = func(r request) error {
		top, _, _ := strings.Cut(r.key, "/")
		counts[string(r.op)+" "+top]++
		return r.do()
	}
	run := func() {
		clear(counts)
		must(p.run(ctx, c, keep, CreateOptions{}))
	}
	for range keep + 1 {
		run()
	}
	produce(t, c, "t", 0, 1)
	run()
	wantEqual(t, counts, map[string]int{
		"read troupe-backup.json": 2, "put topics": 1,
		"list manifests": 2, "read manifests": 5, "create manifests": 1, "delete manifests": 1,
		"list locks": 8, "read locks": 2, "create locks": 6, "delete locks": 6,
	})

	// The files are listed again after another writer, and after a while, when a lost one is replaced.
	must(s.process().Create(ctx, c, CreateOptions{}))
	run()
	wantEqual(t, counts["list topics"], 1)
	check(s.Delete(ctx, keys(s, topicsDir)[5]))
	p.now = p.now.Add(refreshInterval)
	run()
	wantEqual(t, []int{counts["list topics"], counts["put topics"]}, []int{1, 1})
	wantNoGarbage(t, s, "at the end")
}

func TestRotateKeepsTheLastBackupThatVerifies(t *testing.T) {
	c, _ := source(t, 1)
	ctx, s := t.Context(), newSite(nil)
	p := s.process()
	must(p.Create(ctx, c, CreateOptions{}))
	produce(t, c, "t", 0, 1)
	must(p.Create(ctx, c, CreateOptions{}))
	key := keys(s, topicsDir)[1]
	flipBit(s, key)
	_, err := p.Rotate(ctx, 1, nil)
	wantError(t, err, key)
	wantEqual(t, must(p.Numbers()), []int{1, 2})
	check(s.Delete(ctx, key))
	must(s.process().run(ctx, c, 1, CreateOptions{}))
	wantNoGarbage(t, s, "after the repair")
}

func TestRetryDoesNotDownloadItsOwnUploads(t *testing.T) {
	c, _ := source(t, 4)
	ctx, s, o := t.Context(), newSite(nil), CreateOptions{segmentBytes: 2000}
	p, outage, transfers := s.process(), true, 0
	p.intercept = func(r request) error {
		if strings.HasPrefix(r.key, topicsDir+"/") && r.op != "list" {
			transfers++
		} else if outage && r.op == "create" && strings.HasPrefix(r.key, manifestsDir) {
			return errors.New("the store is down")
		}
		return r.do()
	}
	_, err := p.Create(ctx, c, o)
	wantError(t, err, "the store is down")
	wantEqual(t, transfers > 1, true)
	outage, transfers = false, 0
	must(p.Create(ctx, c, o))
	wantEqual(t, transfers, 0)
	restoresTo(t, downloaded(t, s), c)
}
