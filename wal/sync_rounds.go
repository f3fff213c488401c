package wal

import (
	"troupe/wal/internal/device"
	"troupe/wal/internal/fsys"
)

// syncTail makes the content of the last segment durable: in a round if the device is saturated, or the
// journal stalled.
func (l *Log) syncTail() error {
	if dirty := l.dirtyBytes(); !l.catchingUp {
		l.pacer.BeginSync(dirty)
		defer l.pacer.EndSync(dirty)
		l.pacer.BeginPriority()
		defer l.pacer.EndPriority()
	}
	t, grouped := l.tail.(*fsys.GroupedTail)
	if !grouped || !t.JoinsRounds() || l.journal == nil || !l.journal.Saturated() && !l.journal.IsStalled() {
		return l.tail.Sync()
	}
	if err := device.Unpaced.WriteBack(l.sys.WriteBack, l.dirtyRange()); err != nil {
		return err
	}
	return t.SyncInRound()
}
