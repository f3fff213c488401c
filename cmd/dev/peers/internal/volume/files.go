package volume

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// segmentName matches the segment files of Troupe and of Kafka.
var segmentName = regexp.MustCompile(`^\d{20}(\.log)?$`)

// logFiles holds the sizes of the files in the partitions' directories, by path.
type logFiles map[string]int64

func (r *volumeRun) logFiles() logFiles {
	files := logFiles{}
	_ = fs.WalkDir(os.DirFS(r.data), ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && (strings.HasPrefix(name, "replicas/") || strings.HasPrefix(name, loadTopic+"-")) {
			if info, err := entry.Info(); err == nil && info.Mode().IsRegular() {
				files[filepath.Join(r.data, name)] = info.Size()
			}
		}
		return nil // the broker may have deleted the file
	})
	return files
}

// deletedBytes returns the size of the segments among the files that no longer exist.
func (f logFiles) deletedBytes() (bytes int64) {
	for path, size := range f {
		if segmentName.MatchString(filepath.Base(path)) {
			if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
				bytes += size
			}
		}
	}
	return bytes
}
