// Package certwatch watches the certificates that an operator has given a broker, for as long as the
// broker uses them.
//
// Invariants:
//   - A certificate is logged daily for 14 days before it expires, and is a problem while it is not valid.
//   - An old CA that is still in a file beside a valid one is no problem.
//
// Start reading at watch.go. limiting.go chooses the certificate of a file that counts.
package certwatch
