// Package clients implements the command that lists the clients of a cluster.
package clients
