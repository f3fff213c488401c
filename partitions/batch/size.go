package batch

// MaxBytes is the size of the largest batch that a broker accepts, regardless of max.message.bytes.
// A whole batch is held in memory at every step from the socket to the disk, and released clients
// decompress no more than this.
const MaxBytes = 64 << 20
