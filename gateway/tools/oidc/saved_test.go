package oidc

import (
	"os"
	"testing"
	"time"

	"troupe/gateway/tools/oidctest"
)

type memoryFile struct{ text []byte }

func (f *memoryFile) Load() ([]byte, error) { return f.text, nil }

func (f *memoryFile) Save(text []byte) error {
	f.text = text
	return nil
}

func TestStartDuringAnOutage(t *testing.T) {
	server, other, file := oidctest.New(t), oidctest.New(t), new(memoryFile)
	restart := func(after time.Duration, issuer string) *manual {
		p := newManualWith(t, Options{Storage: file})
		p.advance(after, issuer)
		return p
	}
	expect := func(name string, p *manual, issuer, keyID, want string) {
		t.Helper()
		if got := p.lookUp(issuer, keyID); got != want {
			t.Errorf("%s: %s, want %s", name, got, want)
		}
	}
	first := restart(0, server.URL)
	rotated := server.Rotate()
	expect("before the restart", first, server.URL, rotated, "found")
	server.SetDown(true)
	other.SetDown(true)

	p := restart(maxSavedAge, server.URL)
	expect("a saved key", p, server.URL, rotated, "found")
	if e, err := p.Endpoints(server.URL); err != nil || e.Token != server.URL+"/token" {
		t.Errorf("saved endpoints: %+v, %v", e, err)
	}
	if p.advance(problemAfter, server.URL); len(p.Problems()) != 1 {
		t.Errorf("the outage is reported as %q", p.Problems())
	}
	expect("an old file", restart(maxSavedAge+time.Second, server.URL), server.URL, rotated, "retry")
	expect("another issuer", restart(0, other.URL), other.URL, "key-1", "retry")

	file.text = file.text[:len(file.text)/2]
	p = restart(0, server.URL)
	expect("a truncated file", p, server.URL, rotated, "retry")
	server.SetDown(false)
	p.advance(retryInterval, server.URL)
	server.SetDown(true)
	expect("a replaced file", restart(0, server.URL), server.URL, rotated, "found")
}

// The file has the key "saved", which the provider does not list.
func TestSavedKeysAreOnlyAFallback(t *testing.T) {
	server, file := oidctest.New(t), new(memoryFile)
	golden, err := os.ReadFile("testdata/oidc-keys.json")
	if err != nil {
		t.Fatal(err)
	}
	for down, want := range map[bool]string{true: "found", false: "missing"} {
		file.text = []byte(os.Expand(string(golden), func(string) string { return server.URL }))
		server.SetDown(down)
		if got := newManualWith(t, Options{Storage: file}).lookUp(server.URL, "saved"); got != want {
			t.Errorf("provider down: %v: the key is %s, want %s", down, got, want)
		}
	}
}
