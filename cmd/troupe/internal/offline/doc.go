// Package offline opens the data directory of a stopped broker, and reads and recovers its catalog.
// It also lists, exports and deletes the entries of aside/.
package offline
