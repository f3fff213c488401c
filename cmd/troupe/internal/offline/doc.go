// Package offline opens the data directory of a stopped broker, and reads and recovers its catalog.
package offline
