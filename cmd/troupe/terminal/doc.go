// Package terminal provides the input, output and formatting that all commands share.
//
// It prints tables, JSON, numbers and times, defines usage errors, and identifies the build. It
// knows nothing about brokers and topics.
//
// Invariants:
//   - Standard output holds only the requested output. Progress, summaries and errors go to
//     Session.Problems.
//   - Lists are truncated only on a terminal. Files, pipes and JSON get every row.
//   - JSON output is lossless: text that is not valid UTF-8 is also given in base64.
//
// Start reading at session.go.
package terminal
