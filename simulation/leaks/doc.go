// Package leaks finds secrets in the output of programs. Tests register every password and key that
// they use, and search logs, output and metrics for them.
//
// It matches the first bytes of a secret, both verbatim and in the encodings in which programs
// print bytes: quoted, URL-encoded, in hexadecimal, in base64 at any alignment, and as a list of
// numbers. Private keys in PEM format are found without being registered.
//
// Start reading at secrets.go.
package leaks
