// Package inprocess connects to the broker from within its own process. The console and the REST
// listener use it, so that the same ACLs, limits and forwarding apply as to native clients.
package inprocess
