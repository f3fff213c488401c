// Package httpport has what the schema registry's listener and the REST listener share: the limits on
// headers, the requirement of TLS, and logins by password, token or certificate.
package httpport
