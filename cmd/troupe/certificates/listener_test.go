package certificates

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
)

// One port serves HTTP with and without TLS, and the request shows which was used.
func TestListenTakesBoth(t *testing.T) {
	f := open(t, Files{})
	socket, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, r.TLS != nil) })}
	served := make(chan error)
	go func() { served <- server.Serve(f.store.Listen(socket)) }()
	silent, err := net.Dial("tcp", socket.Addr().String()) // must not block other clients
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: insecureClient()}}
	for scheme, want := range map[string]string{"http": "false", "https": "true"} {
		resp, err := client.Get(scheme + "://" + socket.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(resp.Body)
		if err != nil || !strings.HasPrefix(string(text), want) {
			t.Errorf("%s: encrypted %s, %v", scheme, text, err)
		}
		resp.Body.Close()
	}
	if err := server.Close(); err != nil {
		t.Error(err)
	}
	if err := <-served; err != http.ErrServerClosed {
		t.Error(err)
	}
}
