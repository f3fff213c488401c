// Package access decides which user a client of the gateway is, and what that user may do. It serves every language that clients speak.
//
// What holds:
//   - A Policy is what one listener demands of its clients. An Identity is the user of one connection. Neither has a socket, a goroutine or a clock.
//   - What no rule allows is denied, and a denial beats every permission. Rules are Kafka's ACLs, with its numbers.
//   - Where no login is required, a client without one may do everything that no rule denies. No rule
//     applies to the operator, who can therefore always remove one.
//   - Only the operator may read the catalog's records, also where no login is required.
//   - A login is valid as long as the catalog has the very user that logged in. Each request checks this by comparing one pointer.
//   - A connection that has presented a revoked certificate may do nothing, however it has logged in.
//   - Neither the bytes nor the duration of a failed login tell whether the user exists.
//   - No error and no log line contains a password, a proof or a key.
//
// Start reading at policy.go, then identity.go (which user a connection has), rules.go (what a user may do) and login.go.
package access
