package security

import "testing"

func TestParseSerial(t *testing.T) {
	for text, want := range map[string]string{"a": "0A", "0x00FF": "FF", "serial=01AB": "01AB", "00:8f:10": "8F10", "0": "00"} {
		if got, err := parseSerial(text); got != want {
			t.Errorf("parseSerial(%q) = %q, %v; want %q", text, got, err, want)
		}
	}
}
