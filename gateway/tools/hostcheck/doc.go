// Package hostcheck protects plaintext HTTP listeners against DNS rebinding.
//
// The owner of a name can point it at 127.0.0.1 after a page from there has loaded, and browsers still
// treat it as the same site. IP addresses and names that cannot be registered cannot be rebound.
package hostcheck
