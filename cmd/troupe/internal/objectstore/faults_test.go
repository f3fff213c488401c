package objectstore_test

import (
	"context"
	"crypto/md5"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"troupe/cmd/troupe/internal/objectstore"
	"troupe/cmd/troupe/internal/objectstore/s3test"
)

// mockS3 serves GET, PUT and DELETE for objects. Faults wrap its handler.
type mockS3 struct {
	unconditional bool

	mu      sync.Mutex
	objects map[string]mockObject
}

type mockObject struct{ content, upload string }

func (m *mockS3) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	content, _ := io.ReadAll(r.Body)
	sum := md5.Sum(content)
	m.mu.Lock()
	defer m.mu.Unlock()
	object, exists := m.objects[r.URL.Path]
	switch {
	case r.Method == http.MethodDelete:
		delete(m.objects, r.URL.Path)
		w.WriteHeader(http.StatusNoContent)
	case r.Method == http.MethodGet && !exists:
		reject(w, 404, "NoSuchKey", "")
	case r.Method == http.MethodGet:
		w.Header().Set("X-Amz-Meta-Troupe-Upload", object.upload)
		w.Header().Set("ETag", fmt.Sprintf(`"%x"`, md5.Sum([]byte(object.content))))
		http.ServeContent(w, r, "", time.Unix(1e9, 0), strings.NewReader(object.content))
	case r.Header.Get("Content-MD5") != base64.StdEncoding.EncodeToString(sum[:]):
		reject(w, 400, "InvalidDigest", "")
	case exists && r.Header.Get("If-None-Match") == "*" && !m.unconditional:
		reject(w, 412, "PreconditionFailed", "")
	default:
		if m.objects == nil {
			m.objects = map[string]mockObject{}
		}
		m.objects[r.URL.Path] = mockObject{string(content), r.Header.Get("X-Amz-Meta-Troupe-Upload")}
	}
}

func reject(w http.ResponseWriter, status int, code, more string) {
	w.WriteHeader(status)
	fmt.Fprintf(w, "<Error><Code>%s</Code>%s</Error>", code, more)
}

func serve(t *testing.T, handler http.HandlerFunc) string {
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return server.URL
}

// openAt opens a store that retries without delay.
func openAt(t *testing.T, environment map[string]string, adjust ...func(*objectstore.Options)) objectstore.Store {
	t.Helper()
	o := s3test.Options(environment)
	o.RetryDelay = time.Microsecond
	for _, f := range adjust {
		f(&o)
	}
	s, err := objectstore.Open("s3://bucket/prod", o)
	must(t, err)
	return s
}

func openMock(t *testing.T, handler http.HandlerFunc, adjust ...func(*objectstore.Options)) objectstore.Store {
	return openAt(t, s3test.Environment(serve(t, handler)), adjust...)
}

func TestCreateAfterLostResponse(t *testing.T) {
	t.Parallel()
	var mock mockS3
	var lose atomic.Bool
	s := openMock(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut && lose.Swap(false) {
			mock.ServeHTTP(httptest.NewRecorder(), r)
			panic(http.ErrAbortHandler)
		}
		mock.ServeHTTP(w, r)
	})
	lose.Store(true)
	must(t, create(t.Context(), s, "lock", "same bytes"))
	lose.Store(true)
	if err := create(t.Context(), s, "lock", "same bytes"); !errors.Is(err, fs.ErrExist) {
		t.Errorf("a retry took another upload's object for its own: %v", err)
	}
}

func TestServerThatIgnoresIfNoneMatch(t *testing.T) {
	t.Parallel()
	s := openMock(t, (&mockS3{unconditional: true}).ServeHTTP)
	must(t, s.Put(t.Context(), "kept", strings.NewReader("old"), 3))
	if err := create(t.Context(), s, "kept", "new"); !errors.Is(err, fs.ErrExist) {
		t.Errorf("got %v", err)
	}
	wantContent(t, s, "kept", "old")
	for range 2 {
		wantError(t, create(t.Context(), s, "lock", "x"), "does not support conditional writes")
	}
}

// cutWriter breaks the connection after some bytes of the body.
type cutWriter struct {
	http.ResponseWriter
	limit int
}

func (w cutWriter) Write(p []byte) (int, error) {
	if len(p) <= w.limit {
		return w.ResponseWriter.Write(p)
	}
	w.ResponseWriter.Write(p[:w.limit])
	w.ResponseWriter.(http.Flusher).Flush()
	panic(http.ErrAbortHandler)
}

func TestBrokenDownload(t *testing.T) {
	t.Parallel()
	const content = "abcdefghijklmnopqrstuvwxyz"
	var mock mockS3
	var limit atomic.Int32
	var dropRange atomic.Bool
	s := openMock(t, func(w http.ResponseWriter, r *http.Request) {
		if dropRange.Load() {
			r.Header.Del("Range")
		}
		mock.ServeHTTP(cutWriter{w, int(limit.Load())}, r)
	})
	put := func(text string) { must(t, s.Put(t.Context(), "key", strings.NewReader(text), int64(len(text)))) }
	put(content)

	limit.Store(3) // more breaks than a call has attempts, but each makes progress
	wantContent(t, s, "key", content)
	if got, err := read(t.Context(), s, "key", 2, 10); got != content[2:12] || err != nil {
		t.Errorf("got %q, %v", got, err)
	}

	body, err := s.ReadRange(t.Context(), "key", 0, -1)
	must(t, err)
	defer body.Close()
	put(strings.ToUpper(content))
	_, err = io.ReadAll(body)
	wantError(t, err, "replaced during the download")

	dropRange.Store(true)
	_, err = read(t.Context(), s, "key", 0, -1)
	wantError(t, err, "ignored the requested byte range")

	limit.Store(0)
	_, err = read(t.Context(), s, "key", 0, -1)
	wantError(t, err, "cannot read s3://bucket/prod/key: the connection to")
	if errors.Is(err, io.ErrUnexpectedEOF) {
		t.Error("a broken connection looks like a truncated object")
	}
}

func TestStalledServer(t *testing.T) {
	t.Parallel()
	s := openMock(t, func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		if strings.HasSuffix(r.URL.Path, "/body") {
			w.Header().Set("Last-Modified", time.Now().UTC().Format(http.TimeFormat))
			w.Header().Set("Content-Length", "10")
			w.(http.Flusher).Flush()
		}
		<-r.Context().Done()
	}, func(o *objectstore.Options) { o.StallTimeout = 20 * time.Millisecond })
	_, listErr := s.List(t.Context(), "")
	_, readErr := read(t.Context(), s, "body", 0, -1)
	for _, err := range []error{listErr, readErr, s.Put(t.Context(), "key", strings.NewReader("x"), 1)} {
		wantError(t, err, "did not respond for 20ms")
	}
}

func TestErrorResponses(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		status     int
		code, more string
		requests   int32
		want       string
	}{
		{403, "AccessDenied", "<Message>Access Denied</Message>", 1, "allow s3:PutObject for the credentials from the environment"},
		{403, "RequestTimeTooSkewed", "", 1, "synchronize them"},
		{400, "ExpiredToken", "", 1, "session token from the environment is expired"},
		{400, "AuthorizationHeaderMalformed", "<Region>eu-west-1</Region>", 1, "pass --s3-region eu-west-1"},
		{301, "PermanentRedirect", "", 1, "not in region us-east-1"},
		{501, "NotImplemented", "", 1, "responded with status 501"},
		{400, "Odd", "<Message>key " + s3test.SecretKey + "\nof " + s3test.AccessKey + "</Message>", 1, "(Odd: key [redacted] of [redacted])"},
		{503, "SlowDown", "", 5, "failed 5 times, last with status 503"},
		{409, "ConditionalRequestConflict", "", 5, "failed 5 times"},
	} {
		t.Run(c.code, func(t *testing.T) {
			t.Parallel()
			var requests atomic.Int32
			s := openMock(t, func(w http.ResponseWriter, _ *http.Request) {
				requests.Add(1)
				reject(w, c.status, c.code, c.more)
			})
			err := s.Put(t.Context(), "key", strings.NewReader("x"), 1)
			wantError(t, err, c.want)
			if requests.Load() != c.requests || errors.Is(err, fs.ErrPermission) != (c.code == "AccessDenied") {
				t.Errorf("%d requests, want %d: %v", requests.Load(), c.requests, err)
			}
		})
	}
}

func TestCreateIsNotImplemented(t *testing.T) {
	t.Parallel()
	s := openMock(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut {
			reject(w, http.StatusNotImplemented, "NotImplemented", "")
		} else {
			reject(w, http.StatusNotFound, "NoSuchKey", "")
		}
	})
	wantError(t, create(t.Context(), s, "lock", "x"), "does not support conditional writes")
}

func TestWrongEndpoint(t *testing.T) {
	t.Parallel()
	secure := httptest.NewUnstartedServer(new(mockS3))
	secure.Config.ErrorLog = log.New(io.Discard, "", 0)
	secure.StartTLS()
	defer secure.Close()
	website := serve(t, func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "<html>welcome</html>") })
	for endpoint, want := range map[string]string{
		secure.URL: "set AWS_CA_BUNDLE",
		website:    "does not respond like an S3 server",
		strings.Replace(website, "http:", "https:", 1): "does not use TLS",
	} {
		_, err := openAt(t, s3test.Environment(endpoint)).List(t.Context(), "")
		wantError(t, err, want)
	}

	_, err := read(t.Context(), openMock(t, http.NotFound), "key", 0, -1)
	wantError(t, err, "404 without an error code")
	if errors.Is(err, fs.ErrNotExist) {
		t.Error("a proxy's 404 looks like a lost object")
	}
	wantError(t, openMock(t, func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }).Delete(t.Context(), "key"),
		"check the server and the network")

	environment := s3test.Environment(secure.URL)
	environment["AWS_CA_BUNDLE"] = filepath.Join(t.TempDir(), "ca.pem")
	bundle := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: secure.Certificate().Raw})
	must(t, os.WriteFile(environment["AWS_CA_BUNDLE"], bundle, 0o600))
	must(t, create(t.Context(), openAt(t, environment), "key", "x"))

	err = openAt(t, environment, func(o *objectstore.Options) {
		o.Dial = func(context.Context, string, string) (net.Conn, error) { return nil, syscall.ECONNREFUSED }
	}).Delete(t.Context(), "key")
	wantError(t, err, "refused the connection")
	if errors.Is(err, syscall.ECONNREFUSED) {
		t.Error("the command line would report this error as a stopped broker")
	}
}

func TestCloudRole(t *testing.T) {
	for _, name := range []string{"AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI",
		"AWS_CONTAINER_AUTHORIZATION_TOKEN", "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"} {
		t.Setenv(name, "")
	}
	var attached atomic.Bool
	t.Setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", serve(t, func(w http.ResponseWriter, _ *http.Request) {
		if !attached.Load() {
			w.WriteHeader(http.StatusNotFound)
			return
		}
		io.WriteString(w, `{"AccessKeyId": "ROLE", "SecretAccessKey": "role-secret", "Token": "role-token",
			"Expiration": "2999-01-01T00:00:00Z"}`)
	}))
	environment := map[string]string{"AWS_ENDPOINT_URL": serve(t, func(w http.ResponseWriter, r *http.Request) {
		if !strings.Contains(r.Header.Get("Authorization"), "=ROLE/") || r.Header.Get("X-Amz-Security-Token") != "role-token" {
			reject(w, 403, "AccessDenied", "")
		}
	})}
	_, err := objectstore.Open("s3://bucket", s3test.Options(environment))
	wantError(t, err, "no credentials for the bucket")

	s := openAt(t, environment, func(o *objectstore.Options) { o.CloudRole = true })
	wantError(t, s.Put(t.Context(), "key", strings.NewReader("x"), 1), "attach a role")
	attached.Store(true)
	must(t, s.Put(t.Context(), "key", strings.NewReader("x"), 1))
}
