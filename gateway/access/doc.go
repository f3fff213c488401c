// Package access authenticates the gateway's clients and authorizes their requests, for every
// client protocol.
//
// Invariants:
//   - A Policy is what one listener requires of its clients. An Identity is the user of one
//     connection. Neither has a socket, a goroutine or a clock.
//   - Anything that no rule allows is denied, and a deny rule overrides every allow rule. Rules are
//     Kafka's ACLs, with the same numeric codes.
//   - If no login is required, a client without one may do everything that no rule denies. No rule
//     applies to the operator, which can therefore always remove one.
//   - Only the operator may read the catalog's records, even if no login is required.
//   - A session ends when the password, token or certificate that it used changes, is deleted or
//     expires. Every protocol checks that with Identity.CheckSession before each request. For a
//     password it costs a pointer comparison.
//   - A login with a token needs no user in the catalog, and is never the operator. Only allow rules
//     can name its groups.
//   - A connection that has presented a revoked certificate may do nothing, however it has logged
//     in.
//   - Neither the response to a failed login nor its timing reveals whether the user exists.
//   - No error and no log line contains a password, a proof, a token or a key.
//
// Start with policy.go, then read identity.go (a connection's user), rules.go (ACL evaluation),
// login.go and session.go. token.go verifies the tokens of an OpenID provider, whose keys the caller
// fetches.
package access
