package objectstore_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"troupe/cmd/troupe/internal/objectstore"
	"troupe/cmd/troupe/internal/objectstore/s3test"
	"troupe/simulation/testenv"
)

func TestMemoryConforms(t *testing.T) {
	testConformance(t, func(string) objectstore.Store { return s3test.Memory() })
}

func TestRealServer(t *testing.T) {
	testenv.Long(t)
	server := s3test.Start(t)
	testConformance(t, func(prefix string) objectstore.Store { return server.Open(t, "a b+ü%41/"+prefix) })

	t.Run("a prefix does not see its neighbors", func(t *testing.T) {
		must(t, create(t.Context(), server.Open(t, "prod-2"), "key", "x"))
		if got := keys(t, server.Open(t, "prod"), ""); len(got) != 0 {
			t.Errorf("listed %q", got)
		}
	})
	t.Run("a list has several pages", func(t *testing.T) {
		s := server.Open(t, "pages")
		var group sync.WaitGroup
		for worker := range 7 {
			group.Go(func() {
				for i := range 143 {
					if err := s.Put(t.Context(), fmt.Sprintf("%d/%d", worker, i), strings.NewReader(""), 0); err != nil {
						t.Error(err)
						return
					}
				}
			})
		}
		group.Wait()
		if got := keys(t, s, ""); len(slices.Compact(got)) != 1001 || len(got) != 1001 {
			t.Errorf("listed %d keys, want 1001", len(got))
		}
	})
	for _, c := range []struct{ name, url, variable, want string }{
		{"no bucket", "s3://absent/x", "UNUSED", `has no bucket "absent"`},
		{"wrong key ID", server.URL("x"), "AWS_ACCESS_KEY_ID", "does not know the access key"},
		{"wrong secret", server.URL("x"), "AWS_SECRET_ACCESS_KEY", "check AWS_SECRET_ACCESS_KEY"},
	} {
		t.Run(c.name, func(t *testing.T) {
			environment := s3test.Environment(server.Endpoint)
			environment[c.variable] = "mistyped-secret"
			s, err := objectstore.Open(c.url, s3test.Options(environment))
			must(t, err)
			_, listErr := s.List(t.Context(), "")
			_, readErr := read(t.Context(), s, "key", 0, -1)
			for _, err := range []error{listErr, readErr, create(t.Context(), s, "key", "x")} {
				wantError(t, err, c.want)
				if errors.Is(err, fs.ErrNotExist) {
					t.Errorf("%v matches fs.ErrNotExist", err)
				}
			}
		})
	}
}

func testConformance(t *testing.T, open func(prefix string) objectstore.Store) {
	ctx := t.Context()
	t.Run("create keeps an object and put replaces it", func(t *testing.T) {
		s := open("create")
		must(t, create(ctx, s, "a/b", "first"))
		for _, content := range []string{"first", "second"} {
			if err := create(ctx, s, "a/b", content); !errors.Is(err, fs.ErrExist) {
				t.Errorf("created %q over an object: %v", content, err)
			}
		}
		wantContent(t, s, "a/b", "first")
		must(t, s.Put(ctx, "a/b", strings.NewReader("third and more"), 5))
		wantContent(t, s, "a/b", "third")
		if err := s.Put(ctx, "a/b", strings.NewReader("short"), 6); err == nil {
			t.Error("stored a body that is shorter than its size")
		}
		wantContent(t, s, "a/b", "third")
	})
	t.Run("one of many creators wins", func(t *testing.T) {
		s := open("race")
		var group sync.WaitGroup
		var winners, winner atomic.Int32
		for i := range int32(4) {
			group.Go(func() {
				if err := create(ctx, s, "lock", fmt.Sprint(i)); err == nil {
					winners.Add(1)
					winner.Store(i)
				} else if !errors.Is(err, fs.ErrExist) {
					t.Error(err)
				}
			})
		}
		group.Wait()
		if winners.Load() != 1 {
			t.Fatalf("%d creators succeeded", winners.Load())
		}
		wantContent(t, s, "lock", fmt.Sprint(winner.Load()))
	})
	t.Run("ranges", func(t *testing.T) {
		s := open("ranges")
		must(t, create(ctx, s, "digits", "0123456789"))
		must(t, create(ctx, s, "empty", ""))
		for _, c := range []struct {
			key            string
			offset, length int64
			want           string
		}{
			{"digits", 0, -1, "0123456789"}, {"digits", 0, 1, "0"}, {"digits", 3, 4, "3456"}, {"digits", 7, -1, "789"},
			{"digits", 8, 100, "89"}, {"digits", 2, 0, ""}, {"digits", 10, -1, ""}, {"digits", 11, 2, ""},
			{"empty", 0, -1, ""}, {"empty", 0, 5, ""},
		} {
			if got, err := read(ctx, s, c.key, c.offset, c.length); err != nil || got != c.want {
				t.Errorf("%+v: got %q, %v", c, got, err)
			}
		}
	})
	t.Run("large object", func(t *testing.T) {
		s, content := open("large"), bytes.Repeat([]byte("0123456789abcdef\n"), 600_000)
		must(t, create(ctx, s, "segment", string(content)))
		if got, err := read(ctx, s, "segment", 0, -1); err != nil || got != string(content) {
			t.Errorf("read %d of %d bytes: %v", len(got), len(content), err)
		}
	})
	t.Run("list and delete", func(t *testing.T) {
		s := open("list")
		for _, key := range []string{"b", "a/1", "a-1", "a/2/3", "a0"} {
			must(t, create(ctx, s, key, key))
		}
		for prefix, want := range map[string][]string{
			"": {"a-1", "a/1", "a/2/3", "a0", "b"}, "a/": {"a/1", "a/2/3"}, "a": {"a-1", "a/1", "a/2/3", "a0"}, "c/": nil,
		} {
			if got := keys(t, s, prefix); !slices.Equal(got, want) {
				t.Errorf("prefix %q: got %q, want %q", prefix, got, want)
			}
		}
		objects, err := s.List(ctx, "a/2/")
		if err != nil || len(objects) != 1 || objects[0].Size != 5 || time.Since(objects[0].Modified).Abs() > time.Hour {
			t.Errorf("got %+v, %v", objects, err)
		}
		must(t, s.Delete(ctx, "a/2/3"))
		must(t, s.Delete(ctx, "a/2/3"))
		if got := keys(t, s, "a/"); !slices.Equal(got, []string{"a/1"}) {
			t.Errorf("after a delete: %q", got)
		}
		if _, err := read(ctx, s, "a/2/3", 0, -1); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("read a deleted object: %v", err)
		}
		must(t, create(ctx, s, "a/2/3", "again"))
	})
	t.Run("canceled", func(t *testing.T) {
		s := open("canceled")
		canceled, cancel := context.WithCancel(ctx)
		cancel()
		_, listErr := s.List(canceled, "")
		_, readErr := read(canceled, s, "key", 0, -1)
		for _, err := range []error{listErr, readErr, create(canceled, s, "key", "x"), s.Delete(canceled, "key")} {
			if !errors.Is(err, context.Canceled) {
				t.Errorf("got %v", err)
			}
		}
	})
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// wantError checks an error's text, which must contain no key.
func wantError(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Fatalf("got error %v, want one with %q", err, want)
	}
	for _, secret := range []string{s3test.AccessKey, s3test.SecretKey, "mistyped-secret", "\n", "\x1b"} {
		if strings.Contains(err.Error(), secret) {
			t.Errorf("the error contains %q: %v", secret, err)
		}
	}
}

func create(ctx context.Context, s objectstore.Store, key, content string) error {
	return s.Create(ctx, key, strings.NewReader(content), int64(len(content)))
}

func read(ctx context.Context, s objectstore.Store, key string, offset, length int64) (string, error) {
	body, err := s.ReadRange(ctx, key, offset, length)
	if err != nil {
		return "", err
	}
	defer body.Close()
	content, err := io.ReadAll(body)
	return string(content), err
}

func wantContent(t *testing.T, s objectstore.Store, key, want string) {
	t.Helper()
	if got, err := read(t.Context(), s, key, 0, -1); err != nil || got != want {
		t.Errorf("%s: got %q, %v; want %q", key, got, err, want)
	}
}

func keys(t *testing.T, s objectstore.Store, prefix string) (all []string) {
	t.Helper()
	objects, err := s.List(t.Context(), prefix)
	must(t, err)
	for _, o := range objects {
		all = append(all, o.Key)
	}
	return all
}
