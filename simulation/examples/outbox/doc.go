// Package outbox tests a service with an HTTP server, an SQL database and a transactional outbox. It is a
// separate module, because SQLite takes long to compile. With the build tag "planted", it also has a test that fails.
package outbox
