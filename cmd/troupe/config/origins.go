package config

import (
	"errors"
	"net/url"
	"strings"
)

// parseOrigins parses a value of the kind origins, and returns each as a browser sends it.
func parseOrigins(text string) (all []string, err error) {
	if text == "" {
		return nil, nil
	}
	for field := range strings.SplitSeq(strings.ToLower(text), ",") {
		field = strings.TrimSuffix(strings.TrimSpace(field), "/")
		u, err := url.Parse(field)
		if field != "*" && (err != nil || u.Hostname() == "" || field != u.Scheme+"://"+u.Host || strings.Contains(field, "*")) {
			return nil, errors.New("must be * or a comma-separated list of origins without paths or wildcards, such " +
				"as https://app.example.com,http://localhost:3000")
		}
		if u.Scheme == "http" && u.Port() == "80" || u.Scheme == "https" && u.Port() == "443" {
			field = strings.TrimSuffix(field, ":"+u.Port())
		}
		all = append(all, field)
	}
	return all, nil
}

// Origins returns the origins in AllowedOrigins.
func (r REST) Origins() []string {
	all, _ := parseOrigins(r.AllowedOrigins) // Load has validated them
	return all
}
