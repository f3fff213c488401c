package wal

import (
	"io"
	"maps"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"troupe/wal/internal/format"
)

// volatileDisk is a Steps that tracks which names and bytes of one directory are durable, so that
// a test can open what a power loss would leave. It can also fail one step.
type volatileDisk struct {
	t         testing.TB
	directory string          // "" until track is called
	files     []*volatileFile // every file seen so far
	names     map[string]*volatileFile
	// images has the state of the directory before each step.
	images []diskImage
	steps  []Step

	// Step number failAt, counted from 1, returns failWith. If failAfter is set, the step takes
	// effect first, but a failed fsync makes nothing durable.
	failAt    int
	failWith  error
	failAfter bool
}

// volatileFile is an inode. It is held open, so that it can be read after its removal and its
// number is not reused.
type volatileFile struct {
	file    *os.File
	info    os.FileInfo
	durable []byte
}

// diskImage is a directory at one moment: as processes see it, and as of its last fsync.
type diskImage struct{ current, durable map[string]fileImage }

// fileImage is a file at one moment: as processes see it, and as of its last fsync.
type fileImage struct{ current, durable []byte }

// track starts to follow a directory, all of which is durable.
func (d *volatileDisk) track(directory string) {
	d.directory, d.images, d.steps = directory, nil, nil
	d.names = d.list()
	for _, f := range d.names {
		f.durable = d.read(f)
	}
}

func (d *volatileDisk) list() map[string]*volatileFile {
	entries, err := os.ReadDir(d.directory)
	must(d.t, err)
	names := map[string]*volatileFile{}
	for _, e := range entries {
		info, err := e.Info()
		must(d.t, err)
		n := slices.IndexFunc(d.files, func(f *volatileFile) bool { return os.SameFile(f.info, info) })
		if n < 0 {
			file, err := os.Open(filepath.Join(d.directory, e.Name()))
			must(d.t, err)
			d.t.Cleanup(func() { file.Close() })
			n, d.files = len(d.files), append(d.files, &volatileFile{file: file, info: info})
		}
		names[e.Name()] = d.files[n]
	}
	return names
}

func (d *volatileDisk) read(f *volatileFile) []byte {
	b, err := io.ReadAll(io.NewSectionReader(f.file, 0, math.MaxInt64))
	must(d.t, err)
	return b
}

// image returns the present state of the directory.
func (d *volatileDisk) image() diskImage {
	copyOf := func(names map[string]*volatileFile) map[string]fileImage {
		files := map[string]fileImage{}
		for name, f := range names {
			files[name] = fileImage{current: d.read(f), durable: f.durable}
		}
		return files
	}
	return diskImage{current: copyOf(d.list()), durable: copyOf(d.names)}
}

// Do implements Steps.
func (d *volatileDisk) Do(s Step, do func() error) error {
	if d.directory == "" {
		return do()
	}
	d.images, d.steps = append(d.images, d.image()), append(d.steps, Step{Kind: s.Kind, Path: s.Path})
	if len(d.steps) == d.failAt {
		if d.failAfter && s.Kind != StepOpenTail || s.Kind == StepCloseTail {
			must(d.t, do())
		}
		return &os.PathError{Op: s.Kind.String(), Path: s.Path, Err: d.failWith}
	}
	if err := do(); err != nil {
		return err
	}
	if s.Kind == StepSyncDirectory && s.Path == d.directory {
		d.names = d.list()
	}
	for name, f := range d.list() {
		tail := (s.Kind == StepSyncTail || s.Kind == StepCloseTail) && len(format.SegmentNames([]string{name})) == 1
		if tail || s.Kind == StepSync && s.Path == filepath.Join(d.directory, name) {
			f.durable = d.read(f)
		}
	}
	return nil
}

// crashes returns directories that a crash at this moment can leave: that of a killed process,
// the two extremes of a power loss, and n random ones in between.
func (im diskImage) crashes(random *rand.Rand, n int) []map[string][]byte {
	all := []map[string][]byte{
		im.crash(func() bool { return true }, func(f fileImage) []byte { return f.current }),
		im.crash(func() bool { return true }, func(f fileImage) []byte { return f.durable }),
		im.crash(func() bool { return false }, func(f fileImage) []byte { return f.durable }),
	}
	for range n {
		all = append(all, im.crash(func() bool { return random.IntN(2) == 0 }, func(f fileImage) []byte {
			if added := len(f.current) - len(f.durable); added > 0 {
				return f.current[:len(f.durable)+random.IntN(added+1)]
			}
			return [][]byte{f.current, f.durable}[random.IntN(2)]
		}))
	}
	return all
}

// crash returns a directory in which kept decides, for each name, whether its last change
// survived, and content decides what survived of each file.
func (im diskImage) crash(kept func() bool, content func(fileImage) []byte) map[string][]byte {
	names := maps.Clone(im.durable)
	maps.Copy(names, im.current)
	files := map[string][]byte{}
	for _, name := range slices.Sorted(maps.Keys(names)) {
		from := im.durable
		if kept() {
			from = im.current
		}
		if f, ok := from[name]; ok {
			files[name] = append([]byte{}, content(f)...)
		}
	}
	return files
}
