// Package certificates manages a broker's TLS certificate for clients, and the CAs that it trusts
// for client certificates.
//
// Invariants:
//   - A broker always has a certificate: the operator's own, or one that it derives from the
//     cluster secret and renews itself.
//   - Files are reloaded while the broker runs. If new files are invalid, the old certificates stay
//     in use, and the broker reports the problem in its log and in `troupe cluster status`.
//   - A client certificate can never authenticate a broker.
//
// Start reading at store.go, then files.go. listener.go is for the broker's HTTP port; the gateway
// detects TLS itself.
package certificates
