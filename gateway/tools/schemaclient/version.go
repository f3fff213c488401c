package schemaclient

import (
	"strconv"
	"strings"
)

// ParseVersion parses a version number, or "latest".
func ParseVersion(text string) (version int, ok bool) {
	if text == "latest" {
		return Latest, true
	}
	n, err := strconv.ParseInt(text, 10, 32)
	return int(n), err == nil && n > 0
}

// SplitVersion parses SUBJECT[@VERSION]. A subject can itself contain an @.
func SplitVersion(text string) (subject string, version int) {
	if i := strings.LastIndexByte(text, '@'); i > 0 {
		if version, ok := ParseVersion(text[i+1:]); ok {
			return text[:i], version
		}
	}
	return text, Latest
}
