package batch

// MaxBytes is the size of the largest batch that a broker accepts, whatever max.message.bytes says.
// A batch is held in memory whole at every step from the socket to the disk, and released clients
// decompress no more than this.
const MaxBytes = 64 << 20
