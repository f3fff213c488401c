package actors

import (
	"fmt"

	"troupe/actors/internal/scrub"
	"troupe/partitions"
	"troupe/partitions/compaction"
)

// copyCompacted gives the heir the survivor's compacted segments. The heir's log opens as damaged
// until the manifest is installed, so it can never serve without them, and opening it keeps the
// segments that an interrupted attempt has committed.
func (i *inheriting) copyCompacted(from partitions.Log) error {
	m := partitions.ManifestOf(from)
	if m.Through == 0 {
		return nil
	}
	to, err := i.disk.Open(i.partition, i.heir.Replica)
	if err != nil {
		return err
	}
	defer i.closeLog(to)
	store := partitions.StoreOf(to)
	if store.Manifest().Through == m.Through {
		return nil
	}
	for _, s := range m.Segments {
		if scrub.CheckSegment(store, s, true) == nil {
			continue
		}
		if err := copySegment(partitions.StoreOf(from), store, s); err != nil {
			return fmt.Errorf("cannot copy %s: %w", s.Name(), err)
		}
	}
	return store.Install(store.Manifest(), m)
}

func copySegment(from, to compaction.Files, s compaction.Segment) error {
	if err := scrub.CheckSegment(from, s, true); err != nil {
		return survivorLost(err)
	}
	file, err := to.Create()
	if err != nil {
		return err
	}
	defer file.Discard()
	buf := make([]byte, min(s.Size, maxChunkBytes))
	for position := int64(0); position < s.Size; position += int64(len(buf)) {
		buf = buf[:min(int64(len(buf)), s.Size-position)]
		if err := readChunk(from, s, buf, position); err != nil {
			return survivorLost(err)
		}
		if err := file.Append(buf); err != nil {
			return err
		}
	}
	return commitVerified(file, s)
}
