// Package transactions coordinates transactions: it decides whether each one commits or aborts, and
// ends it in every partition that it wrote to.
//
// Transactional ids are spread over the partitions of the internal topic __transactions. As in
// package groups, each partition has two parts:
//   - The StateMachine is the replicated state: each id's producer and epoch, its open transaction, and its
//     last decision. Every condition is checked when a command is applied, so a deposed leader
//     cannot give a wrong response.
//   - The Coordinator runs only on the leader. It turns requests into commands, sends markers until
//     they are applied, and aborts transactions that time out. A new leader rebuilds it from the
//     StateMachine.
//
// A transaction goes through these steps:
//
//	enlist   opens it, or adds partitions; the offset of the first enlist is its number
//	decide   commits or aborts it; this is final, and no marker is sent earlier
//	markers  end it in each partition; a marker ends only the transaction with its number
//	done     records that all markers are applied; no request waits for this write
//
// The next transaction may be opened while markers are in flight. But no Init or Enlist gets a
// response, and nothing else is decided, until they are all applied. Otherwise a batch of the next
// transaction could join the previous one, because Kafka's v1 protocol gives both the same epoch.
//
// Unused ids expire (timeouts.go), or are evicted earlier if new ones need the space (eviction.go).
//
// The package is pure: time is passed in, and proposals, markers and responses are returned.
package transactions
