package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestTrustedProxies(t *testing.T) {
	for text, want := range map[string]string{
		"":                            "[]",
		"127.0.0.1, 10.0.4.9/24, ::1": "[127.0.0.1/32 10.0.4.0/24 ::1/128]",
		"::ffff:10.0.0.1":             "[10.0.0.1/32]",
		"proxy.example":               "must be a comma-separated list of IP addresses",
		"10.0.0.1,":                   "must be a comma-separated list of IP addresses",
		"10.0.0.1:80":                 "must be a comma-separated list of IP addresses",
		"10.0.0.0/33":                 "must be a comma-separated list of IP addresses",
	} {
		e, err := Load(Sources{Flags: []Assignment{{Name: "http.trusted_proxies", Value: text}}})
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprint(e.HTTP.Proxies())
		}
		if !strings.Contains(got, want) {
			t.Errorf("%q: got %s, want %s", text, got, want)
		}
	}
}
