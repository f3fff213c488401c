// Package exchange holds what every language of the gateway's clients needs: the Broker that is asked, the Limits that apply, and the memory that all
// connections share.
//
// It knows no socket, no goroutine and no frame. Its errors are those of the rooms behind the gateway, and each language translates them into its
// own.
//
// Start reading at broker.go, then catalog_view.go (which topic a request means), fetch.go (how partitions share the bytes of an answer),
// fetch_set.go (how a fetch skips idle partitions) and budget.go. Work queues begin at queues.go and acquire.go.
package exchange
