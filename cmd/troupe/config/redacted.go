package config

import (
	"net/url"
	"slices"
	"strings"
)

// sensitiveWords mark the names of settings that hold a secret or say where one is stored.
var sensitiveWords = []string{"secret", "password", "token", "key"}

// Redacted returns the settings in effect for display to a client. It omits secrets, the paths of
// files that hold them, and the paths of URLs, which may contain a token.
func (e *Effective) Redacted() []Value {
	values := slices.Clone(e.Values)
	for i := range values {
		v := &values[i]
		v.Text = v.text(&e.Config) // the broker may have lowered a default to fit its memory
		switch {
		case v.Text == "":
		case slices.ContainsFunc(sensitiveWords, func(word string) bool { return strings.Contains(v.Name, word) }):
			v.Text = "(hidden)"
		case v.Kind == OptionalURL:
			if u, err := url.Parse(v.Text); err == nil {
				v.Text = u.Scheme + "://" + u.Host
				if strings.Trim(u.Path, "/") != "" {
					v.Text += "/(hidden)"
				}
			}
		}
	}
	return values
}
