// Package rest serves records and queues over HTTP: Confluent's v2 routes for producing, and Troupe's own
// routes under /v1. openapi.json describes them.
//
// It is a client inside the broker. Each connection has one native session for its current user, so the
// ACLs, quotas and forwarding of the native port apply. Cursors and receipts hold all other state, so any
// broker can answer any request.
//
// Guarantees:
//   - A write has the status 200 only if every record is durable, and 4xx only if none was written.
//   - A batch whose outcome is unknown is never sent again.
//   - A cursor never skips a record that was committed. If records are gone, the read fails.
//   - A browser is served only for an allowed origin.
//
// Start reading at server.go and routes.go, then write.go and read.go. limits.go has all bounds, and
// memory.go charges requests to the broker's budget.
package rest
