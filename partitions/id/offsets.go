package id

// RecoveryGap is how many offsets the recovery of a partition from one replica skips.
const RecoveryGap = 1 << 48

// Between returns the number of offsets from start to below end, without those that recoveries skipped.
func Between(start, end Offset) int64 { return int64(end%RecoveryGap) - int64(start%RecoveryGap) }
