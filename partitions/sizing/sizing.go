package sizing

// Machine is what a process may use. A zero field is unknown, and gives the sizes of a small broker.
type Machine struct {
	Cores       int
	Threads     int // GOMAXPROCS, which may exceed Cores
	MemoryBytes int64
	Files       int // limit on open file descriptors
}

// Sizes are a broker's upper bounds. Memory is allocated, and workers start, only on demand.
type Sizes struct {
	Connections     int
	RESTConnections int
	ParkedFetches   int
	ClientBytes     int64 // for the requests and responses of all ports
	Decompressions  int

	Reads       int // concurrent reads of logs
	Compactions int // concurrent passes over large partitions
	Uploads     int // each holds a tiered segment in memory
	Downloads   int

	TailCacheBytes  int64 // scheduled queues get as much again for their next records
	IndexCacheBytes int64
	TierCacheBytes  int64
	CatchUpBytes    int64 // read for lagging followers, and not yet acknowledged
	ReadAheadBytes  int64 // read for fetches that have not arrived yet
	OpenBytes       int64 // for the segments of the logs that are being opened
	Producers       int64 // idempotent producers, counted in each replica that they have written to

	// These workers only compute, so they depend on Machine.Threads alone.
	Actors        int
	ReplySenders  int
	Logins        int // concurrent TLS handshakes, and as many key derivations
	SchemaWorkers int
}

// A unit is the machine on which the smallest sizes were measured. Most sizes are multiplied by the
// number of whole units, so they never take a larger share of any resource than they do there. More
// memory without more cores would only lengthen queues, and is better left to the page cache.
const (
	unitCores = 2
	unitBytes = 2 << 30
	unitFiles = 2048
	maxUnits  = 32
	// maxTransferUnits bounds the work that a disk or a network limits before the cores do.
	maxTransferUnits = 8
)

const (
	minConnections = 4096
	maxConnections = 1 << 18
	// Below fullShareBytes of memory, all budgets and caches shrink in proportion, so that their sum keeps its share.
	// Caches stop shrinking at minShareBytes.
	fullShareBytes = 1 << 30
	minShareBytes  = 128 << 20
	// readBytes is the memory for each concurrent read, and for each decompression. Both return a whole batch, before
	// a budget has counted it.
	readBytes = 112 << 20
	// producerBytes is about what a replica needs to remember one producer.
	producerBytes = 256
	// actorsPerThread exceeds 1, because an actor occasionally waits for a lock.
	actorsPerThread = 4
)

// For returns the sizes for a machine.
func For(m Machine) Sizes {
	memory := m.MemoryBytes
	if memory == 0 {
		memory = unitBytes
	}
	units := max(1, min(int64(m.Cores/unitCores), memory/unitBytes, int64(m.Files/unitFiles), maxUnits))
	transfers := int(min(units, maxTransferUnits))
	// Most connections are idle, and need no core. A third of the files is left for logs.
	connections := int(min(memory/(unitBytes/minConnections), int64(m.Files)*2/3, maxConnections))
	connections = max(connections, minConnections)
	share := func(full int64) int64 {
		return full * (min(max(memory, minShareBytes), fullShareBytes) >> 20) / (fullShareBytes >> 20)
	}
	batches := func(full int) int { return int(max(2, min(int64(full), memory/readBytes))) }
	return Sizes{
		Connections:     connections,
		RESTConnections: int(share(minConnections)),
		ParkedFetches:   4 * connections,
		ClientBytes:     min(units*256<<20, memory/4),
		Decompressions:  batches(max(4, int(units)*unitCores)),

		Reads:       batches(8 * transfers),
		Compactions: transfers,
		Uploads:     2 * transfers,
		Downloads:   int(share(int64(16 * transfers))),

		TailCacheBytes:  share(units * 64 << 20),
		IndexCacheBytes: share(units * 16 << 20),
		TierCacheBytes:  share(int64(transfers) * 80 << 20),
		CatchUpBytes:    share(int64(transfers) * 32 << 20),
		ReadAheadBytes:  share(32 << 20),
		OpenBytes:       share(min(units, 4) * 256 << 20),
		Producers:       memory / 8 / producerBytes,

		Actors:       max(2, m.Threads) * actorsPerThread,
		ReplySenders: max(1, m.Threads),
		// There may be two threads per core, so this leaves half of the cores to connected clients.
		Logins:        max(1, m.Threads/4),
		SchemaWorkers: min(max(1, m.Threads/2), 4),
	}
}

// ForThreads returns the sizes for a caller that knows only GOMAXPROCS.
func ForThreads(n int) Sizes { return For(Machine{Threads: n}) }
