package console

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"troupe/gateway/access"
	"troupe/gateway/troupetest"
)

// A cluster whose clients all have certificates has no users.
func TestLoginIsRequiredWheneverClientsNeedOne(t *testing.T) {
	b, empty := troupetest.Start(t), http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})
	for _, test := range []struct {
		network, insecure bool
		want              int
	}{{false, false, http.StatusOK}, {true, false, http.StatusUnauthorized}, {true, true, http.StatusOK}} {
		c := New(Options{Broker: b.Inside, Local: true, ClientsOnNetwork: test.network, Open: test.insecure, Log: slog.New(slog.DiscardHandler)})
		ask := func(h http.Handler, path string) *httptest.ResponseRecorder {
			w := httptest.NewRecorder()
			h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "http://127.0.0.1"+path, nil))
			return w
		}
		for path, h := range map[string]http.Handler{"/topics": c.Handler(), "/cluster": c.Private(func(http.ResponseWriter, *access.Identity) {}), "/metrics": c.PrivateMetrics(empty)} {
			if got := ask(h, path).Code; got != test.want {
				t.Errorf("%+v: %s has status %d", test, path, got)
			}
		}
		if advised := strings.Contains(ask(c.Handler(), "/login").Body.String(), "user create"); advised != (test.want != http.StatusOK) {
			t.Errorf("%+v: the login page tells how to create a user: %v", test, advised)
		}
	}
}

func notFound(w http.ResponseWriter, _ *access.Identity) { w.WriteHeader(http.StatusNotFound) }
