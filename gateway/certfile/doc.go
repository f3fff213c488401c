// Package certfile loads X.509 certificates and private keys for the broker, the troupe command and
// the Go client.
//
// It reads PEM in any Unicode encoding and with any line endings, and DER. It identifies the other
// common formats by their content, and its error then includes the command that converts the file.
//
// Invariants:
//   - A key pair that crypto/tls loads is also loaded here.
//   - No error contains key material.
//   - A suggested command writes a new file and never modifies the original.
//   - Only certificates are trusted as CAs: not a commented-out block, and not the contents of a
//     container such as PKCS#7.
//
// Start reading at load.go. scan.go splits a file into items, and explain.go has the errors.
package certfile
