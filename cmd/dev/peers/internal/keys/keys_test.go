package keys

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
)

func TestOnlyAMissedFigureFails(t *testing.T) {
	for _, test := range []struct {
		required bound
		missed   bool
	}{
		{bound{}, false}, {atLeast(0.5), false}, {atLeast(0.6), true}, {atMost(0.5), false}, {atMost(0.4), true}, {below(0.5), true},
	} {
		r := report{Rounds: map[string][]float64{"a": {1, 9, 2}, "b": {2, 10, 8}}} // the median ratio is 0.5
		r.showRatio("ratio", "a", "b", test.required)
		var table strings.Builder
		if err := r.print(&table); (err != nil) != test.missed || strings.Contains(table.String(), "MISSED") != test.missed {
			t.Errorf("error %v for this table:%s", err, &table)
		}
	}
}

func TestInvalidFlagsAreRefused(t *testing.T) {
	for _, line := range []string{"-rows reads,other", "-rounds 0", "-small 9", "-keys 2000000000", "-duration 0s", "reads"} {
		if _, err := parseFlags(strings.Fields(line)); err == nil {
			t.Errorf("%q is accepted", line)
		}
	}
}

func serve(t *testing.T, handle http.HandlerFunc) *connection {
	server := httptest.NewServer(handle)
	conn := &connection{address: server.Listener.Addr().String()}
	t.Cleanup(server.Close)
	t.Cleanup(conn.close)
	return conn
}

// The server sends a large response in chunks, and a small one with its length.
func TestConnectionReadsBothKindsOfBody(t *testing.T) {
	conn := serve(t, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		w.Write(body)
	})
	for _, size := range []int{10, 100_000, 0, 100_000, 10} {
		sent := randomValue(size)
		if err := conn.expect(http.MethodPost, "/", "", sent); err != nil || conn.body.String() != string(sent) {
			t.Fatalf("got %d bytes and error %v, want %d bytes", conn.body.Len(), err, size)
		}
	}
}

func TestWriterCountsConflictsAndRefusesDuplicates(t *testing.T) {
	var requests, conflicts atomic.Int64
	conn := serve(t, func(w http.ResponseWriter, _ *http.Request) {
		if requests.Add(1) == 1 {
			w.WriteHeader(http.StatusPreconditionFailed)
		}
		io.WriteString(w, `{"version":7}`)
	})
	w := &writer{conn: conn, topic: topic{"t", 1, true}, key: "k", conflicts: &conflicts}
	if err := w.append(t.Context()); err != nil || w.version != "7" || conflicts.Load() != 1 {
		t.Errorf("error %v, version %q and %d conflicts", err, w.version, conflicts.Load())
	}
	if err := w.append(t.Context()); err == nil {
		t.Error("an append that kept the version has counted")
	}
}
