package released

import (
	"archive/tar"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
)

// Release is a released commit.
type Release string

const (
	// Oldest is the first release.
	Oldest Release = "e8a7c6d698b3745249ea2f06e39ea6248c78fd52"
	// FirstWithUsers is the first commit with users, ACLs and packages.
	FirstWithUsers Release = "128eeb90ae718cfed6047dc0330a1e2b5281a0dc"
	// Level3 is the release at feature level 3, which has a Kafka port but no compaction or transactions.
	Level3 Release = "f0e248d37076bb416b2f74e402afa98113c9d97e"
	// Last is the latest release.
	Last Release = "0c24885a56d3a17c0f82b194d81342c4d3bd737b"
	// Level9 is the release at feature level 9, which has compaction, transactions and queues.
	Level9 Release = "dbe63c1183217b3e7570fafb957b8aa451e8f75a"
	// Level15 is the release at feature level 15, which has mirrors, schemas, quotas and tiered storage.
	Level15 Release = "680d66cabcf8c1f16256ebc3b8f433ba04b51e7f"
	// Level19 is the release at feature level 19, which owns its bucket, trims its catalog and demotes brokers.
	Level19 Release = "de5683ba9d70c2b2a8a169032cbcd0c7447d2f80"
	// Level25 is the release at feature level 25, which undeletes, renames and protects topics.
	Level25 Release = "3c2de444c3ee88fe7c1f87d22c09fb4fe227db7a"
)

// ErrAbsent means that git does not have a release's commit, as in a shallow clone. Tests then
// skip.
var ErrAbsent = errors.New("the released commit is not here")

// Program returns the path of the release's troupe binary, which the caller must not change. The
// first call on a machine builds it into the user's cache directory, which takes about a minute.
// The working directory must be in the repository. It returns ErrAbsent if git lacks the commit.
func (r Release) Program(ctx context.Context) (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	cache = filepath.Join(cache, "troupe-released")
	program := filepath.Join(cache, fmt.Sprintf("troupe-%.7s-%s-%s-%s", r, runtime.Version(), runtime.GOOS, runtime.GOARCH))
	if _, err := os.Stat(program); err == nil {
		return program, nil
	}
	if err := os.MkdirAll(cache, 0o755); err != nil {
		return "", err
	}
	building, err := os.MkdirTemp(cache, "building-")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(building)
	source := filepath.Join(building, "source")
	if err := r.Extract(ctx, source); err != nil {
		return "", err
	}
	built := filepath.Join(building, "troupe")
	if err := r.build(ctx, source, "./cmd/troupe", built); err != nil {
		return "", err
	}
	return program, os.Rename(built, program) // atomic, since builds may run concurrently
}

// build builds a command of the release's source into a file.
func (r Release) build(ctx context.Context, source, command, file string) error {
	builds := exec.CommandContext(ctx, "go", "build", "-C", source, "-buildvcs=false", "-o", file, command)
	builds.Env = append(os.Environ(), "GOWORK=off", "GOFLAGS=")
	if output, err := builds.CombinedOutput(); err != nil {
		return fmt.Errorf("building %s of commit %.7s: %w: %s", command, r, err, output)
	}
	return nil
}

// Repository returns the root of the current repository, or ErrAbsent if it lacks the release.
func (r Release) Repository(ctx context.Context) (string, error) {
	top, err := exec.CommandContext(ctx, "git", "rev-parse", "--show-toplevel").Output()
	if err != nil {
		return "", fmt.Errorf("%w: the working directory is in no git repository", ErrAbsent)
	}
	root := strings.TrimSpace(string(top))
	if exec.CommandContext(ctx, "git", "-C", root, "cat-file", "-e", string(r)+"^{commit}").Run() != nil {
		return "", fmt.Errorf("%w: the history ends before %.7s; `git fetch --unshallow` brings it", ErrAbsent, r)
	}
	return root, nil
}

// Extract writes the release's source into a directory, which it creates. It returns ErrAbsent if
// git lacks the commit.
func (r Release) Extract(ctx context.Context, directory string) error {
	root, err := r.Repository(ctx)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel() // stops git if the archive is not read to its end
	archive := exec.CommandContext(ctx, "git", "-C", root, "archive", "--format=tar", string(r))
	out, err := archive.StdoutPipe()
	if err != nil {
		return err
	}
	if err := archive.Start(); err != nil {
		return err
	}
	if err := Unpack(out, directory); err != nil {
		cancel()
		_ = archive.Wait()
		return err
	}
	return archive.Wait()
}

// Unpack extracts a tar archive into a directory, which it creates.
func Unpack(archive io.Reader, directory string) error {
	if err := os.MkdirAll(directory, 0o755); err != nil {
		return err
	}
	root, err := os.OpenRoot(directory) // confines the archive's paths
	if err != nil {
		return err
	}
	defer root.Close()
	for files := tar.NewReader(archive); ; {
		header, err := files.Next()
		if errors.Is(err, io.EOF) {
			_, err = io.Copy(io.Discard, archive) // drains the padding
			return err
		}
		if err != nil {
			return err
		}
		switch header.Typeflag {
		case tar.TypeDir:
			err = root.MkdirAll(filepath.Clean(header.Name), 0o755)
		case tar.TypeReg:
			err = unpackFile(root, filepath.Clean(header.Name), header.FileInfo().Mode().Perm(), files)
		}
		if err != nil {
			return err
		}
	}
}

func unpackFile(root *os.Root, name string, mode os.FileMode, content io.Reader) error {
	if err := root.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return err
	}
	file, err := root.OpenFile(name, os.O_CREATE|os.O_EXCL|os.O_WRONLY, mode)
	if err != nil {
		return err
	}
	_, err = io.Copy(file, content)
	return errors.Join(err, file.Close())
}
