// Package schemaclient is a client of the schema registry's REST API, and converts records to and
// from JSON with the registry's schemas.
//
// A Client sends its requests through a Transport: the native protocol for Troupe's own registry, or
// HTTP for the source of a migration. Metadata and rules are passed on as raw JSON, so that a copy
// loses nothing that this package does not know. Start reading at client.go.
package schemaclient
