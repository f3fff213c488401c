package actors

import cmap "github.com/orcaman/concurrent-map"

// protoactor divides an actor system's registry into 1,024 maps, and its map library divides each into 32 more. Empty,
// those take 4 MB, which every garbage collection scans. One division is enough.
func init() { cmap.SHARD_COUNT = 1 }
