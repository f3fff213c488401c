package config

import (
	"strings"
	"testing"
)

func TestRedacted(t *testing.T) {
	e, err := Load(Sources{Flags: []Assignment{
		{Name: "cluster.secret_file", Value: "/etc/private"},
		{Name: "gateway.key_file", Value: "/etc/private.key"},
		{Name: "gateway.certificate_file", Value: "/etc/broker.crt"},
		{Name: "trace.endpoint", Value: "https://otel.example/private"},
	}})
	if err != nil {
		t.Fatal(err)
	}
	e.Gateway.Limits.InflightBytesInAll = 100 << 20
	got := map[string]string{}
	for _, v := range e.Redacted() {
		got[v.Name] = v.Text
		if strings.Contains(v.Text, "private") {
			t.Errorf("%s is shown as %q", v.Name, v.Text)
		}
	}
	for name, want := range map[string]string{
		"cluster.secret_file": "(hidden)", "cluster.key_file": "", "gateway.certificate_file": "/etc/broker.crt",
		"trace.endpoint": "https://otel.example/(hidden)", "gateway.inflight_bytes_in_all": "100MiB",
	} {
		if got[name] != want {
			t.Errorf("%s is %q, want %q", name, got[name], want)
		}
	}
}
