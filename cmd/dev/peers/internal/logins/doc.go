// Package logins implements the command `peers logins`, which tests every authentication mechanism
// with Kafka's clients.
package logins
