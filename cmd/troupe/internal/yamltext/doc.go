// Package yamltext reads the values of a YAML file that a person edited: lists, and values with an
// invisible character at an end. The configuration file and the login file share it.
package yamltext
