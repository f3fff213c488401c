// Package charset forwards to its new location.
//
// Deprecated: Use troupe/gateway/charset.
package charset

import (
	"io"

	"troupe/gateway/charset"
)

// Error is [charset.Error].
type Error = charset.Error

// CheckLine calls [charset.CheckLine].
func CheckLine(line []byte) error { return charset.CheckLine(line) }

// Decode calls [charset.Decode].
func Decode(file []byte) ([]byte, error) { return charset.Decode(file) }

// NewReader calls [charset.NewReader].
func NewReader(from io.Reader) (io.Reader, error) { return charset.NewReader(from) }
