// Package security implements the commands `troupe user`, `acl`, `cert` and `secret`.
package security
