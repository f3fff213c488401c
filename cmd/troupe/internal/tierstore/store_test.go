package tierstore

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"troupe/cmd/troupe/internal/objectstore"
	"troupe/cmd/troupe/internal/objectstore/s3test"
	"troupe/partitions/tier"
	"troupe/simulation/testenv"
)

func wait(call func(done func(error))) error {
	result := make(chan error, 1)
	call(func(err error) { result <- err })
	return <-result
}

// get fills a buffer from an object.
func get(s *Store, url, key string, offset int64, into []byte) error {
	return wait(func(done func(error)) {
		s.Get(url, key, offset, int64(len(into)), func(body io.Reader) error {
			_, err := io.ReadFull(body, into)
			return err
		}, done)
	})
}

func TestRealServer(t *testing.T) {
	testenv.Long(t)
	server := s3test.Start(t)
	options := s3test.Options(s3test.Environment(server.Endpoint))
	options.StallTimeout = time.Minute // a new server holds writes back
	s, url := New(options), server.URL("tiered")
	defer s.Close()
	if err := wait(func(done func(error)) { s.Put(url, "p/a", []byte("0123456789"), done) }); err != nil {
		t.Fatal(err)
	}
	data := make([]byte, 5)
	if err := get(s, url, "p/a", 4, data); err != nil || string(data) != "45678" {
		t.Errorf("Get: %q, %v", data, err)
	}
	if err := get(s, url, "p/a", 8, data); err == nil || !strings.Contains(err.Error(), "tiered/p/a is truncated") {
		t.Errorf("Get beyond the end: %v", err)
	}
	var listed []tier.Object
	err := wait(func(done func(error)) {
		s.List(url, "p/", func(objects []tier.Object, err error) { listed = objects; done(err) })
	})
	if err != nil || !slices.Equal(listed, []tier.Object{{Key: "p/a", Size: 10}}) {
		t.Errorf("List: %v, %v", listed, err)
	}
	for range 2 {
		if err := wait(func(done func(error)) { s.Delete(url, "p/a", done) }); err != nil {
			t.Errorf("Delete: %v", err)
		}
	}
	if err := get(s, url, "p/a", 0, data); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("Get after Delete: %v", err)
	}
	if c := s.Stats(); c.Requests["get"] != 3 || c.Errors["get"] != 2 || c.SentBytes != 10 || c.ReceivedBytes != 7 {
		t.Errorf("Stats: %+v", c)
	}
}

func TestFailedOpenIsRetried(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusNoContent)
	}))
	defer server.Close()
	environment := s3test.Environment(server.URL)
	delete(environment, "AWS_SECRET_ACCESS_KEY")
	s := New(s3test.Options(environment))
	defer s.Close()
	remove := func(done func(error)) { s.Delete("s3://bucket", "a", done) }
	if err := wait(remove); err == nil || !strings.Contains(err.Error(), "incomplete credentials") {
		t.Errorf("without a secret key: %v", err)
	}
	environment["AWS_SECRET_ACCESS_KEY"] = s3test.SecretKey
	if err := wait(remove); err != nil {
		t.Errorf("with a secret key: %v", err)
	}
}

func TestCloseEndsHungCalls(t *testing.T) {
	const calls = 3 * laneWidth
	arrived, results := make(chan struct{}, calls), make(chan error, calls)
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		arrived <- struct{}{}
		<-r.Context().Done()
	}))
	defer server.Close()
	options := s3test.Options(s3test.Environment(server.URL))
	options.StallTimeout = time.Hour
	s := New(options)
	for range calls {
		s.Delete("s3://bucket", "a", func(err error) { results <- err })
	}
	for range laneWidth {
		<-arrived
	}
	s.Close()
	for range calls {
		if err := <-results; err != errClosed {
			t.Errorf("got %v, want %v", err, errClosed)
		}
	}
}

// TestLane queues many slow calls. All of them run unless the store fails.
func TestLane(t *testing.T) {
	const calls = 10 * laneWidth
	for outcome, want := range map[error]int64{nil: calls, errors.New("no response"): laneWidth} {
		synctest.Test(t, func(t *testing.T) {
			l, results := newLane(time.Second), make(chan error)
			var started atomic.Int64
			for range calls {
				go func() {
					results <- l.run(t.Context(), func() error {
						started.Add(1)
						<-time.After(time.Minute)
						return outcome
					})
				}()
			}
			if synctest.Wait(); started.Load() != laneWidth {
				t.Errorf("%d calls run at a time, want %d", started.Load(), laneWidth)
			}
			for range calls {
				if err := <-results; err != outcome {
					t.Errorf("got %v, want %v", err, outcome)
				}
			}
			if started.Load() != want {
				t.Errorf("outcome %v: %d calls ran, want %d", outcome, started.Load(), want)
			}
		})
	}
}

func TestHungUploadsEndAndDoNotBlockReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const calls = 3 * laneWidth
		memory, s := s3test.Memory(), New(objectstore.Options{})
		defer s.Close()
		s.open = func(string, objectstore.Options) (objectstore.Store, error) { return memory, nil }
		if err := wait(func(done func(error)) { s.Put("s3://bucket", "a", []byte("x"), done) }); err != nil {
			t.Fatal(err)
		}
		memory.Before(func(ctx context.Context, op s3test.Op, _ string) error {
			if op == s3test.Put {
				<-ctx.Done()
			}
			return ctx.Err()
		})
		start, results := time.Now(), make(chan error, calls)
		for range calls {
			s.Put("s3://bucket", "b", []byte("y"), func(err error) { results <- err })
		}
		synctest.Wait()
		err := get(s, "s3://bucket", "a", 0, []byte{0})
		if err != nil || time.Since(start) != 0 {
			t.Errorf("Get took %v: %v", time.Since(start), err)
		}
		for range calls {
			if err := <-results; err == nil || !strings.Contains(err.Error(), "did not finish within 1m0s") {
				t.Errorf("Put: %v", err)
			}
		}
		if took := time.Since(start); took != baseTimeout {
			t.Errorf("the uploads failed after %v, want %v", took, baseTimeout)
		}
	})
}
