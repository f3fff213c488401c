// Package oidctest runs a minimal OpenID provider on loopback, for tests. It serves discovery, its
// signing keys and the client credentials grant.
package oidctest
