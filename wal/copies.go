package wal

// CopiesPayloads implements partitions.CopyingLog: entries are encoded into the log's own memory.
func (l *Log) CopiesPayloads() {}
