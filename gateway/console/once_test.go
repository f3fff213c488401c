package console

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"troupe/gateway/troupetest"
)

// A browser cancels the first request of a double click.
func TestFormOutlivesItsRequest(t *testing.T) {
	t.Parallel()
	c, _ := serveWith(t, troupetest.Start(t), Options{Local: true})
	first, cancel := context.WithCancel(t.Context())
	defer cancel()
	var second sync.WaitGroup
	var post func(context.Context) string
	runs := 0
	handler := c.serve(func(v *visit) error {
		if runs++; runs == 1 {
			cancel()
			second.Go(func() {
				if got := post(t.Context()); got != "/done" {
					t.Errorf("the second click leads to %q", got)
				}
			})
		}
		if err := v.r.Context().Err(); err != nil {
			return err
		}
		return v.redirect("/done")
	})
	post = func(ctx context.Context) string {
		r := httptest.NewRequestWithContext(ctx, http.MethodPost, "http://127.0.0.1/form", strings.NewReader("once=1"))
		r.RemoteAddr = "127.0.0.1:1"
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		w := httptest.NewRecorder()
		handler.ServeHTTP(w, r)
		return w.Header().Get("Location")
	}
	post(first)
	if second.Wait(); runs != 1 {
		t.Errorf("the form has run %d times", runs)
	}
}

func TestSubmissionsAreBounded(t *testing.T) {
	s := submissions{byKey: map[submissionKey]*submission{}}
	key := func(i int) submissionKey { return submissionKey{byte(i), byte(i >> 8)} }
	answer := new(recorder)
	answer.Grow(4 << 10)
	for i := range maxSubmissions + 1 {
		one, _ := s.begin(key(i))
		s.finish(one, answer, false)
	}
	if s.find(key(0)) != nil || len(s.byKey) != maxSubmissions || s.bytes > maxAnswerBytes {
		t.Errorf("%d submissions with %d bytes", len(s.byKey), s.bytes)
	}
	if old, first := s.begin(key(1)); first || s.answerOf(old) != nil || s.answerOf(s.find(key(maxSubmissions))) == nil {
		t.Error("an old form must lose its answer, but not run again")
	}
	failed, _ := s.begin(key(0))
	if s.finish(failed, answer, true); s.find(key(0)) != nil {
		t.Error("a form that has failed cannot be retried")
	}
}
