package journal

import "troupe/wal/internal/format"

const (
	// By default the journal takes up to 1/128 of the disk. While few logs use it, it also stays
	// within these bounds.
	journalDiskShare       = 128
	minDefaultJournalBytes = 2 << 20
	MaxDefaultBytes        = 128 << 20 // also bounds what one log has in a journal of any size
	minJournalBytes        = 64 << 10
	// defaultJournalLogs bounds the time of a replay, which writes several files for each log and
	// delays the start of all partitions.
	defaultJournalLogs = 8192
	// generationBytesPerLog lets a generation grow with its logs. Releasing it costs an fsync for each,
	// so with a fixed size the journal would carry less, the more logs share it.
	generationBytesPerLog = 64 << 10
	// journalMemoryShare keeps that growth within 1/16 of the memory. A replay holds both files, and a
	// list of their records that can be as large.
	journalMemoryShare = 16
)

// FileSizes returns the max size of a journal file with few logs, and with any number of them.
// journalBytes bounds both files together, or is 0 for the default.
func FileSizes(journalBytes, diskBytes int64) (base, limit int64) {
	if journalBytes != 0 {
		base = format.WholeBlocks(max(journalBytes, minJournalBytes) / 2)
		return base, base
	}
	share := diskBytes / journalDiskShare
	base = format.WholeBlocks(min(max(share, minDefaultJournalBytes), MaxDefaultBytes) / 2)
	return base, max(base, min(format.WholeBlocks(share/2), defaultJournalLogs*generationBytesPerLog))
}

// Fit limits the growth with many logs, so that a replay fits into the given memory.
func (j *Journal) Fit(memoryBytes int64) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.config.MaxFileBytes = max(j.config.FileBytes, min(j.config.MaxFileBytes, format.WholeBlocks(memoryBytes/journalMemoryShare/2)))
}

// growGeneration raises the size of the current generation to what the members need, as far as the
// free space stays ample. writing and mu are held.
func (j *Journal) growGeneration() {
	if j.accepting {
		wanted := min(int64(len(j.members))*generationBytesPerLog, j.config.MaxFileBytes, format.WholeBlocks(j.free.Load()/8))
		j.writer.fileBytes = max(j.writer.fileBytes, wanted)
		j.grownTo = max(j.writer.sizes[0], j.writer.sizes[1])
	}
}
