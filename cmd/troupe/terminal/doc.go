// Package terminal provides the input and output that all commands share.
//
// It holds a command's streams, defines usage errors, and identifies the build. It knows nothing
// about brokers and topics.
//
// Invariants:
//   - Standard output holds only the requested output. Progress, summaries and errors go to
//     Session.Problems.
//   - Lists are truncated only on a terminal. Files, pipes and JSON get every row.
//
// Start reading at session.go.
package terminal
