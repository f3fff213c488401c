// Package activity tracks the clients of one broker: which topics they write and read, how fast,
// and their last error. It keeps all this in memory, for 15 minutes.
//
// Start with conn.go, which sessions call for every request. tracker.go bounds the memory,
// report.go lists the clients of a broker, and merge.go combines the lists of all brokers.
// positions.go remembers what each open connection has fetched.
//
// A request of a known client takes only its own locks, and allocates nothing. The tracker's
// lock is taken before a client's.
package activity
