package config

import (
	"slices"
	"testing"
)

func TestParseOrigins(t *testing.T) {
	got, err := parseOrigins("https://App.example:443/, http://localhost:3000,http://[::1]:80,*")
	if want := []string{"https://app.example", "http://localhost:3000", "http://[::1]", "*"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v", got, err)
	}
	for _, text := range []string{"app.example", "localhost:3000", "https://app.example/page", "https://*.example", "null", ",", "http://a b"} {
		if got, err := parseOrigins(text); err == nil {
			t.Errorf("%q is accepted as %q", text, got)
		}
	}
}
