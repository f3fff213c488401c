// Package hosting declares the interface between a simulated cluster and the clients that run
// outside its scheduler. Package simulation implements it, and package stage uses it.
//
// The cluster and all callbacks run on one goroutine. Times count from the moment when the cluster
// is ready.
package hosting
