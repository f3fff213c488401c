package backup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"troupe/cmd/troupe/backup"
	"troupe/wal"
)

// WriteMetrics writes the metrics of the new backup m in Prometheus's text format. A backup that
// fails does not get here, so the file keeps the time of the last success.
func WriteMetrics(ctx context.Context, file, directory string, d *backup.Directory, m *backup.Manifest) error {
	lastSuccess, err := lastCompleteBackup(ctx, d, m)
	if err != nil {
		return err
	}
	escape := strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`).Replace
	labels := fmt.Sprintf(`directory="%s",selection="%s"`, escape(directory), escape(m.Selection.String()))
	var text strings.Builder
	gauge := func(name, help string, value int64) {
		fmt.Fprintf(&text, "# HELP %[1]s %[2]s\n# TYPE %[1]s gauge\n%[1]s{%[3]s} %[4]d\n", name, help, labels, value)
	}
	gauge("troupe_backup_last_success_timestamp_seconds",
		"Start time of the newest complete backup, or 0 if the directory has none.", lastSuccess)
	gauge("troupe_backup_omitted_ranges",
		"Offset ranges with acknowledged records that the newest backup lacks.", int64(len(m.Omissions())))
	gauge("troupe_backup_size_bytes", "Size of the records in the newest backup.", backup.TotalsOf(m.Topics).Bytes)
	return replaceMetricsFile(file, strings.ToValidUTF8(text.String(), "?"))
}

// lastCompleteBackup returns the Unix time at which the newest complete backup with the selection of m
// started, or 0 if there is none.
func lastCompleteBackup(ctx context.Context, d *backup.Directory, m *backup.Manifest) (int64, error) {
	if len(m.Omissions()) == 0 {
		return m.Started.Unix(), nil
	}
	started, err := d.LastComplete(ctx, m.Selection)
	if started.IsZero() {
		return 0, err
	}
	return started.Unix(), err
}

// replaceMetricsFile replaces a file atomically. The collector usually runs as another user, so the file
// is world-readable. The temporary name does not end in .prom, so the collector ignores it.
func replaceMetricsFile(path, content string) error {
	f, err := os.CreateTemp(filepath.Dir(path), ".troupe-backup-*.tmp")
	if err != nil {
		return err
	}
	_, err = f.WriteString(content)
	if err = errors.Join(err, f.Chmod(0o644), wal.Fsync(f), f.Close()); err == nil {
		err = os.Rename(f.Name(), path)
	}
	if err != nil {
		os.Remove(f.Name())
	}
	return err
}
