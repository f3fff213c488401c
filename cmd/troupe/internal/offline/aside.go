package offline

import (
	"archive/tar"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"troupe/wal"
	"troupe/wal/directory"
)

// AsideEntry is a file or directory in a data directory's aside/. No broker reads these, so they can
// be exported and deleted without the directory's lock.
type AsideEntry struct {
	Name string `json:"name"`
	// Kind is abandoned, diverged, original (from before a repair or recovery), journal or unknown.
	Kind      string `json:"kind"`
	Partition string `json:"partition,omitempty"` // with the topic's ID, such as t17/0
	Log       string `json:"log,omitempty"`       // the directory that has a replica's files
	Files     int    `json:"files"`
	Bytes     int64  `json:"bytes"`
	// Modified is the time of the last write to any of its files.
	Modified time.Time `json:"modified,omitzero"`
	// Unfinished is set if the broker has yet to move the replica here. The empty entry is then all
	// that keeps the next start from deleting that replica.
	Unfinished bool `json:"unfinished,omitempty"`

	path string
}

// asideLog matches the names that package wal gives to a replica's files in aside/.
var asideLog = regexp.MustCompile(`^((t\d+)-p(\d+)-r\d+)-(?:(abandoned|diverged)-\d{8}T\d{6}Z|recovered|\d+)$`)

// ListAside returns the entries of a data directory's aside/, in order of name.
func ListAside(data string) ([]AsideEntry, error) {
	found, err := os.ReadDir(filepath.Join(data, "aside"))
	if errors.Is(err, os.ErrNotExist) {
		var initialized bool
		if initialized, err = directory.Initialized(data); err == nil && !initialized {
			err = fmt.Errorf("%s is not a broker's data directory; specify the one in its --data", data)
		}
	}
	if err != nil {
		return nil, err
	}
	all := []AsideEntry{}
	for _, f := range found {
		e, err := readAside(data, f.Name())
		if errors.Is(err, os.ErrNotExist) { // it is expiring
			continue
		} else if err != nil {
			return nil, err
		}
		all = append(all, e)
	}
	return all, nil
}

// FindAside returns one entry, by its name or by its path as the broker reports it.
func FindAside(data, entry string) (AsideEntry, error) {
	aside := filepath.Join(data, "aside")
	name := strings.TrimPrefix(filepath.Clean(entry), aside+"/")
	if absolute, err := filepath.Abs(aside); err == nil {
		name = strings.TrimPrefix(name, absolute+"/")
	}
	if name != "." && name != ".." && !strings.Contains(name, "/") {
		if e, err := readAside(data, name); !errors.Is(err, os.ErrNotExist) {
			return e, err
		}
	}
	return AsideEntry{}, fmt.Errorf("%s has no entry %q; see `troupe log aside list`", aside, entry)
}

func readAside(data, name string) (AsideEntry, error) {
	e := AsideEntry{Name: name, Kind: "unknown", path: filepath.Join(data, "aside", name)}
	if m := asideLog.FindStringSubmatch(name); m != nil {
		replica, cause := m[1], m[4]
		e.Kind, e.Partition, e.Log = "original", m[2]+"/"+m[3], e.path
		if cause != "" {
			e.Kind, e.Log = cause, filepath.Join(e.path, replica)
			// In this order, a concurrent move cannot hide the replica from both checks.
			_, source := os.Lstat(filepath.Join(data, "replicas", replica))
			if _, err := os.Lstat(e.Log); err != nil {
				e.Log, e.Unfinished = "", !errors.Is(source, os.ErrNotExist)
			}
		}
	} else if strings.HasPrefix(name, "journal-") {
		e.Kind = "journal"
	}
	err := filepath.Walk(e.path, func(_ string, info fs.FileInfo, err error) error {
		if err == nil && !info.IsDir() {
			e.Files, e.Bytes = e.Files+1, e.Bytes+info.Size()
			if info.ModTime().After(e.Modified) {
				e.Modified = info.ModTime().UTC()
			}
		}
		return err
	})
	return e, err
}

// Export writes the entry as a gzipped tar archive. After an error the archive has no trailer, so
// it cannot be mistaken for a complete one.
func (e AsideEntry) Export(out io.Writer) error {
	compressed, _ := gzip.NewWriterLevel(out, gzip.BestSpeed) // the level is valid
	archive, files := tar.NewWriter(compressed), 0
	err := filepath.Walk(e.path, func(path string, info fs.FileInfo, err error) error {
		if err != nil {
			return err
		}
		if !info.IsDir() {
			files++
		}
		return addToArchive(archive, e.Name+strings.TrimPrefix(path, e.path), path, info)
	})
	if err == nil && files != e.Files {
		err = errors.New("its files changed meanwhile")
	}
	if err == nil {
		err = errors.Join(archive.Close(), compressed.Close())
	}
	if err != nil {
		return fmt.Errorf("cannot export %s: %w", e.Name, err)
	}
	return nil
}

func addToArchive(archive *tar.Writer, name, path string, info fs.FileInfo) error {
	header := &tar.Header{Name: name, Mode: int64(info.Mode().Perm()), ModTime: info.ModTime()}
	if info.IsDir() {
		header.Name += "/"
		return archive.WriteHeader(header)
	}
	if !info.Mode().IsRegular() {
		return fmt.Errorf("%s is not a regular file", path)
	}
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	header.Size = info.Size()
	if err := archive.WriteHeader(header); err != nil {
		return err
	}
	_, err = io.CopyN(archive, f, header.Size)
	return err
}

// Delete durably deletes the entry, which must not be unfinished. It follows no symbolic link.
func (e AsideEntry) Delete() error {
	if err := os.RemoveAll(e.path); err != nil {
		return err
	}
	aside, err := os.Open(filepath.Dir(e.path))
	if err != nil {
		return err
	}
	return errors.Join(wal.Fsync(aside), aside.Close())
}
