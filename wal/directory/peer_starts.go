package directory

import (
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
)

// The file "lives" in a data directory records the last seen start of every other broker. A broker
// whose directory was restored from an older copy has lost what it acknowledged since, and cannot
// detect that itself. With this file its peers can, even if all of them have restarted meanwhile.
// There is one record per node, in node order. Little endian:
//
//	 0       4        8         9          16     24            32      40
//	+-------+--------+---------+----------+------+-------------+-------+----------
//	| magic | crc32c | version | zero × 7 | node | incarnation | nonce | node ...
//	+-------+--------+---------+----------+------+-------------+-------+----------
//	        |        |<--------------- covered by the checksum ------------------
const (
	peerStartsVersion = 1
	peerStartsHeader  = 16
	peerStartBytes    = 24
	peerStartsName    = "lives"
)

var peerStartsMagic = [4]byte{0xF5, 'T', 'R', 'V'}

// PeerStart is one start of another broker.
type PeerStart struct {
	Node               id.Node
	Incarnation, Nonce uint64
}

// AppendPeerStarts appends the bytes of a "lives" file to dst and returns the result. starts must
// be sorted by node.
func AppendPeerStarts(dst []byte, starts []PeerStart) []byte {
	le := binary.LittleEndian
	at := len(dst)
	dst = append(dst, peerStartsMagic[:]...)
	dst = append(dst, 0, 0, 0, 0, peerStartsVersion, 0, 0, 0, 0, 0, 0, 0)
	for _, l := range starts {
		dst = le.AppendUint64(dst, uint64(l.Node))
		dst = le.AppendUint64(dst, l.Incarnation)
		dst = le.AppendUint64(dst, l.Nonce)
	}
	le.PutUint32(dst[at+4:], format.Checksum(0, dst[at+8:]))
	return dst
}

// ParsePeerStarts decodes a "lives" file. Its errors unwrap to partitions.ErrDamaged or
// partitions.ErrNewer.
func ParsePeerStarts(b []byte) ([]PeerStart, error) {
	le := binary.LittleEndian
	if len(b) < peerStartsHeader || [4]byte(b) != peerStartsMagic || le.Uint32(b[4:]) != format.Checksum(0, b[8:]) {
		return nil, fmt.Errorf("checksum mismatch: %w", partitions.ErrDamaged)
	}
	var starts []PeerStart
	for at := peerStartsHeader; at+peerStartBytes <= len(b); at += peerStartBytes {
		starts = append(starts, PeerStart{id.Node(le.Uint64(b[at:])), le.Uint64(b[at+8:]), le.Uint64(b[at+16:])})
	}
	ordered := slices.IsSortedFunc(starts, func(a, b PeerStart) int {
		if a.Node < b.Node {
			return -1
		}
		return 1 // also rejects duplicate nodes
	})
	if !ordered || string(AppendPeerStarts(nil, starts)) != string(b) {
		return nil, fmt.Errorf("unsupported version %d (%d bytes): %w", b[8], len(b), partitions.ErrNewer)
	}
	return starts, nil
}

// loadPeerStarts reads the "lives" file. A broker can run without it: it matters only if another
// broker's directory was tampered with too.
func (d *Directory) loadPeerStarts() (map[id.Node]PeerStart, error) {
	starts := map[id.Node]PeerStart{}
	b, err := os.ReadFile(filepath.Join(d.path, peerStartsName))
	if errors.Is(err, os.ErrNotExist) {
		return starts, nil
	}
	var all []PeerStart
	if err == nil {
		all, err = ParsePeerStarts(b)
	}
	if err != nil {
		return starts, fmt.Errorf("%s: %w", filepath.Join(d.path, peerStartsName), err)
	}
	for _, l := range all {
		starts[l.Node] = l
	}
	return starts, nil
}

// Met returns the last seen start of every other broker, ordered by node. After an error, Meet
// starts from an empty list.
func (d *Directory) Met() ([]PeerStart, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	starts, err := d.loadPeerStarts()
	d.peerStarts = starts
	return d.sortedPeerStarts(), err
}

// Meet durably records the latest start of another broker. Met must have been called first.
func (d *Directory) Meet(l PeerStart) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.peerStarts[l.Node] == l {
		return nil
	}
	d.peerStarts[l.Node] = l
	return fsys.ReplaceUsingSpare(d.options.system, filepath.Join(d.path, peerStartsName), AppendPeerStarts(nil, d.sortedPeerStarts()))
}

func (d *Directory) sortedPeerStarts() []PeerStart {
	var all []PeerStart
	for _, n := range slices.Sorted(maps.Keys(d.peerStarts)) {
		all = append(all, d.peerStarts[n])
	}
	return all
}
