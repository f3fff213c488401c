package directory

import (
	"errors"
	"os"
	"path/filepath"
	"strings"

	"troupe/wal/internal/fsys"
)

// Marker names a file in the data directory that records a decision about the whole directory, as
// one line of text for operators. Brokers write markers only from feature level 5.
type Marker string

// The markers. Their values are file names: never change one.
const (
	// Refused marks a copy or an outdated directory, on which no broker may start. It holds the reason.
	Refused Marker = "refused"
	// Founded holds the gossip address at which the directory started a cluster alone, and the time.
	Founded Marker = "founded"
	// Fenced marks a cluster that was started by accident and rejects writes. It holds the reason.
	Fenced Marker = "fenced"
	// NewMember marks a broker that joined on an empty directory and may be replacing a lost one.
	NewMember Marker = "new-member"
	// Readmitted marks an older copy that the operator has accepted, until its broker has rejoined.
	Readmitted Marker = "readmitted"
	// Restored is like Readmitted, if all brokers start on such copies.
	Restored Marker = "restored"
)

// Marker returns a marker's text, and reports whether the marker is set.
func (d *Directory) Marker(m Marker) (text string, set bool, err error) {
	b, err := os.ReadFile(filepath.Join(d.path, string(m)))
	if errors.Is(err, os.ErrNotExist) {
		return "", false, nil
	}
	return strings.TrimSpace(string(b)), err == nil, err
}

// SetMarker durably sets a marker.
func (d *Directory) SetMarker(m Marker, text string) error {
	if err := d.checkPath(); err != nil {
		return err
	}
	return fsys.ReplaceUsingSpare(d.options.system, filepath.Join(d.path, string(m)), []byte(text+"\n"))
}

// ClearMarker durably removes a marker, if it is set.
func (d *Directory) ClearMarker(m Marker) error {
	switch err := os.Remove(filepath.Join(d.path, string(m))); {
	case errors.Is(err, os.ErrNotExist):
		return nil
	case err != nil:
		return err
	}
	return d.options.system.SyncDirectory(d.path)
}
