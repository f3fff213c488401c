// Package logins implements `peers logins`, which tests every authentication mechanism with Kafka's
// clients.
package logins
