package simulation

import (
	"slices"

	"troupe/partitions"
)

// CopiesPayloads implements partitions.CopyingLog, so that replicas use buffers that are poisoned
// when they are released.
func (l *recordedLog) CopiesPayloads() {}

// copyPayloads returns writes with their own payloads, which the checkers and a Twin keep.
func copyPayloads(writes []partitions.Write) []partitions.Write {
	writes = slices.Clone(writes)
	for i := range writes {
		entries := slices.Clone(writes[i].Entries)
		for k := range entries {
			entries[k].Payload = slices.Clone(entries[k].Payload)
		}
		writes[i].Entries = entries
	}
	return writes
}
