package leaks

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/url"
	"strings"
	"testing"
)

// Every encoding of a secret is found, even if it is truncated, and nothing else is.
func TestSpellings(t *testing.T) {
	s := New()
	secret := []byte("corr\"ct \x00 hörse b+ttery")
	if err := s.Add("the password", secret); err != nil {
		t.Fatal(err)
	}
	inJSON, err := json.Marshal(string(secret[:3]) + "ect horse")
	if err != nil {
		t.Fatal(err)
	}
	for _, text := range []string{
		string(secret), fmt.Sprintf("%q", secret), fmt.Sprintf("%x", secret), fmt.Sprintf("%X", secret), fmt.Sprint(secret), fmt.Sprintf("%v", secret[:12]),
		"password=" + url.QueryEscape(string(secret)) + "&x", base64.StdEncoding.EncodeToString(secret), base64.URLEncoding.EncodeToString(secret),
		base64.StdEncoding.EncodeToString([]byte("\x00ann\x00" + string(secret))), base64.StdEncoding.EncodeToString([]byte("ann\x00" + string(secret) + "more")),
		base64.StdEncoding.EncodeToString([]byte("\x00an\x00" + string(secret))),
		"-----BEGIN EC PRIVATE KEY-----\n", "-----BEGIN PRIVATE KEY-----\n",
	} {
		err := s.In([]byte("one line\nthe log says " + text + " and more"))
		if err == nil || !strings.Contains(err.Error(), `"the log says `) || strings.Contains(err.Error(), "one line") {
			t.Errorf("%s: %v", text, err)
		}
	}
	for _, text := range []string{"", "password", "correct horse", string(inJSON), "-----BEGIN CERTIFICATE-----", string(secret[:7])} {
		if err := s.In([]byte(text)); err != nil {
			t.Errorf("%s: %v", text, err)
		}
	}
	if s.Add("a word", []byte("sesame")) == nil {
		t.Error("a secret that other text has too is taken")
	}
}
