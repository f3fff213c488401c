// Package login is how commands tell a broker who runs them: from flags, the environment, or a file that has all of it.
//
// What holds:
//   - A password is never a flag: others on the machine see command lines.
//   - No error repeats a password, a key or a secret.
//   - A file with a password in it counts only if nobody but its owner can read it.
//   - The default login is used for a broker that it does not list only if that broker is in the same cluster.
//
// Start reading at flags.go; file.go has the login file, and same_cluster.go the check of unlisted brokers.
package login
