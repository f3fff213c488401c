// Package schemacheck checks the responses that clients get from the schema registry against each other.
package schemacheck
