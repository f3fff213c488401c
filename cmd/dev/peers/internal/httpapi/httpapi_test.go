package httpapi

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

func TestLedgerFindsAMiss(t *testing.T) {
	var l ledger
	if l.covers("read", "written") == nil {
		t.Error("a run without records passes")
	}
	l.add("written", "1", "2")
	l.add("read", "1", "1", "3")
	if err := l.covers("read", "written"); err == nil || !strings.Contains(err.Error(), `"2"`) {
		t.Errorf("got %v, want an error that names the missing record", err)
	}
	l.add("read", "2")
	if err := l.covers("read", "written"); err != nil {
		t.Error(err)
	}
}

func TestStreamWithAGapFails(t *testing.T) {
	a := &audience{size: 1, arrivals: make([][]time.Time, 3)}
	err := a.read(strings.NewReader("data: #0#\n\ndata: #2#\n\n"))
	if !strings.Contains(err.Error(), "expected record 1") || a.complete() {
		t.Errorf("got %v", err)
	}
}

func TestProxySkipsDeadAndExcludedBrokers(t *testing.T) {
	var addresses []string
	for i := range 3 {
		s := httptest.NewServer(http.NotFoundHandler())
		defer s.Close()
		if addresses = append(addresses, s.Listener.Addr().String()); i == 0 {
			s.Close()
		}
	}
	proxy := httptest.NewServer(newProxy(addresses))
	defer proxy.Close()
	for range addresses {
		resp, _, err := exchange(t.Context(), http.MethodPost, proxy.URL, "body", brokerHeader, addresses[1])
		if err != nil || resp.Header.Get(brokerHeader) != addresses[2] {
			t.Fatalf("got %v, %v; want a response from %s", resp, err, addresses[2])
		}
	}
}
