// Package jsontext reads JSON without decoding it, and converts msgpack to JSON. Numbers keep every
// digit.
package jsontext
