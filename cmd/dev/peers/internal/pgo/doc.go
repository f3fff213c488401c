// Package pgo merges CPU profiles of brokers into the one that guides the compiler for installed
// and packaged programs. `make renew-profile` runs it.
package pgo
