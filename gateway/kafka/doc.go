// Package kafka serves Kafka's wire protocol. It shares the Broker, the limits and the memory
// budget with the native protocol.
//
// Guarantees:
//   - ApiVersions advertises exactly the APIs that are implemented: both come from the table in
//     table.go.
//   - Replies are sent in the order of the requests, and requests take effect in that order
//     (ordering.go). Produce with acks=0 gets no reply; if it fails, the connection is closed.
//   - Requests that change the catalog wait for it to have a leader (controller.go).
//   - Package shape checks every request before kmsg decodes it, as kmsg allocates whatever length
//     a request claims.
//   - A connection is closed where Kafka's brokers close it: for unknown APIs and versions, and for
//     frames that cannot be parsed.
//   - An unknown outcome of a transaction is reported as retriable (transaction_codes.go). An
//     EndTxn of protocol v1 carries the number of the transaction that it was sent for (stamps.go).
//   - A fetch session (fetch_session.go) is visible only to its owner, and its requests check the
//     client's current ACLs. The cache of sessions is bounded (fetch_session_cache.go).
//   - A share session (share_session.go) is visible only to its owner too. Its locks are released
//     when it ends, and records that a fetch locks after that are given back. An acknowledgement
//     succeeds only if the partition has committed it (share_codes.go).
//   - Responses identify brokers only by their Numbers.
//
// A Session has no socket, goroutine or clock: gateway.Server or a simulation drives it. To add an
// API, write a file with its row and its handler, and list the row in table.go.
//
// Start reading at table.go, then session.go.
package kafka
