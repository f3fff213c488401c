// Package oidc fetches an OpenID provider's configuration and signing keys for a broker. Package
// gateway/access verifies tokens with them.
//
// Invariants:
//   - A login with a known key never waits for the provider, and a failed fetch keeps the last keys.
//   - Keys that were saved before a restart are used only if the first fetch fails, and only if they
//     are recent and of the same issuer.
//   - At most one fetch runs for an issuer. Its time and size are bounded, and clients can cause
//     only one every ten seconds that finds no new key.
//   - Requests use https, except to loopback addresses, and follow no redirect.
package oidc
