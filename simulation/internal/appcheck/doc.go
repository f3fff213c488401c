// Package appcheck checks how an application uses a simulated cluster. It finds records that were
// lost, skipped, reordered, processed twice or committed too early, transactions that never end, and
// producers and consumers that stop working. docs/reference/CHECKS.md describes each check.
//
// A Checker has three sources:
//   - The calls that the application's sessions make to their brokers (observer.go). Both protocols
//     use the same calls, so no frames are decoded. A response that the checker sees may never
//     reach the client.
//   - The committed batches of every partition (log.go). Those of the groups' topic are applied to
//     the production state machine, so a commit counts even if its response was lost (commits.go).
//   - The application's reports of the records that it has processed (work.go).
//
// The checker only records these, and examines the whole history when Findings is called. A false
// alarm costs more than a miss: where the history allows a correct application, there is no finding,
// or one that does not fail the run.
//
// A Checker is not safe for concurrent use. It starts no goroutine and reads no clock.
package appcheck
