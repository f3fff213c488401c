package client

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

func TestClientCredentialsCacheTokens(t *testing.T) {
	var status, requests atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(int(status.Load()))
		if status.Load() != http.StatusOK {
			fmt.Fprint(w, `{"error":"invalid_client","error_description":"hunter2 is wrong"}`)
			return
		}
		fmt.Fprintf(w, `{"access_token":"t%d","expires_in":1000}`, requests.Add(1))
	}))
	defer server.Close()
	var now time.Time
	credentials := ClientCredentials{TokenURL: server.URL, ClientID: "app", ClientSecret: "hunter2", HTTPClient: server.Client()}
	cache := credentials.newCache(func() time.Time { return now })
	for _, step := range []struct {
		second, status int
		want           string
		permanent      bool
	}{
		{0, 200, "t1", false}, {400, 200, "t1", false}, {501, 200, "t2", false},
		{1100, 503, "t2", false}, {1502, 503, "", false}, {1503, 401, "", true}, {1504, 200, "t3", false},
	} {
		now = time.Unix(int64(step.second), 0)
		status.Store(int32(step.status))
		got, err := cache.get(t.Context())
		if got != step.want || (err == nil) != (got != "") || errors.Is(err, ErrLogin) != step.permanent ||
			strings.Contains(fmt.Sprint(err), "hunter2") {
			t.Errorf("%+v: got %q, %v", step, got, err)
		}
	}
}

func TestClientCredentialsNeedHTTPS(t *testing.T) {
	for _, address := range []string{"http://id.example/token", "id.example", "https:///token", "%"} {
		if (ClientCredentials{TokenURL: address, ClientID: "app", ClientSecret: "s"}).newCache(time.Now).invalid == nil {
			t.Errorf("accepted %q", address)
		}
	}
}

func TestTokenFileIsReadAgain(t *testing.T) {
	path := filepath.Join(t.TempDir(), "token")
	source := TokenFile(path)
	for text, want := range map[string]string{
		"a.b.c\r\n": "a.b.c", "d.e.f": "d.e.f", "\n": "", "Bearer hunter2": "",
		"\ufeffa.b": "a.b", "\xff\xfea\x00.\x00b\x00": "a.b", "\xfe\xff\x00a\x00.\x00b": "a.b", "a\x00.\x00b\x00": "",
	} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		got, err := source(t.Context())
		if got != want || (err == nil) != (want != "") || strings.Contains(fmt.Sprint(err), "hunter2") {
			t.Errorf("%q: got %q, %v", text, got, err)
		}
	}
}
