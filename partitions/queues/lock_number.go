package queues

import (
	"encoding/binary"
	"hash/crc32"
)

// firstLock returns the number of a queue's first lock under this leader, given the last one in the log.
//
// The log may have lost its end, and workers may still hold the locks that were in it. A recovery raises
// the term, which puts the new numbers above those. A replica on an older copy of its disk can repeat a
// term, so the numbers also skip a hash of both clocks. An old lock then matches the new one on its
// offset with a chance of 2⁻³¹.
func (l *Leader) firstLock(last Lock) Lock {
	clocks := binary.LittleEndian.AppendUint64(nil, uint64(l.view.Time))
	clocks = binary.LittleEndian.AppendUint64(clocks, uint64(l.view.Now))
	return max(last+1, Lock(l.term)<<32) + Lock(crc32.ChecksumIEEE(clocks)>>1)
}
