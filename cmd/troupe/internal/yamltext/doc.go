// Package yamltext explains why a YAML file that a person edited cannot be read. The configuration
// file and the login file share it.
//
// No explanation quotes the file, which may contain a password.
//
// Start reading at syntax.go.
package yamltext
