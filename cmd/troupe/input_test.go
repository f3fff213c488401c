package main

import (
	"encoding/binary"
	"unicode/utf16"
)

// wide encodes a text as Windows PowerShell does: UTF-16 with a byte-order mark.
func wide(text string) string {
	saved := []byte("\xff\xfe")
	for _, unit := range utf16.Encode([]rune(text)) {
		saved = binary.LittleEndian.AppendUint16(saved, unit)
	}
	return string(saved)
}
