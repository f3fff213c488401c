// Package login loads a command's credentials from flags, the environment or a login file.
//
// Invariants:
//   - No flag takes a password, because other local users can see command lines.
//   - No error includes a password, a key or a secret.
//   - A login file that contains a password is accepted only if no other user can read it.
//   - The default login is used for a broker that it does not list only if that broker is in the
//     same cluster.
//
// Start reading at flags.go; file.go has the login file, and same_cluster.go the check of unlisted
// brokers.
package login
