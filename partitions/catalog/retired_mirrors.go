package catalog

import (
	"encoding/binary"
	"slices"

	"troupe/partitions/id"
)

// RetiredMirror is a mirror that was deleted after its cut-over. Its source may still have the topic,
// which a migration must not copy again.
type RetiredMirror struct {
	Name   id.Topic
	Source uint64 // as RestoreState.Backup
}

// retire records a deleted topic if it is a mirror that was cut over.
func (s *State) retire(t *Topic) {
	if s.Level < Interoperability || !t.Restore.Mirror || t.Restore.Mirroring() {
		return
	}
	kept := slices.DeleteFunc(slices.Clone(s.RetiredMirrors), func(m RetiredMirror) bool { return m.Name == t.Name })
	s.RetiredMirrors = append(kept[max(0, len(kept)+1-MaxTopics):], RetiredMirror{t.Name, t.Restore.Backup})
}

// unretire forgets the predecessor of a new mirror.
func (s *State) unretire(t *Topic) {
	same := func(m RetiredMirror) bool { return m.Name == t.Name }
	if t.Restore.Mirror && slices.ContainsFunc(s.RetiredMirrors, same) {
		s.RetiredMirrors = append([]RetiredMirror(nil), slices.DeleteFunc(slices.Clone(s.RetiredMirrors), same)...)
	}
}

func (s *State) encodeRetired(b []byte) []byte {
	b = binary.AppendUvarint(b, uint64(len(s.RetiredMirrors)))
	for _, m := range s.RetiredMirrors {
		b = binary.LittleEndian.AppendUint64(appendString(b, string(m.Name)), m.Source)
	}
	return b
}

func (s *State) decodeRetired(r *reader) {
	s.RetiredMirrors = list(r, 9, func() RetiredMirror { return RetiredMirror{id.Topic(r.string()), r.fixed()} })
}
