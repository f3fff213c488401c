package s3test

import (
	"errors"
	"testing"

	"troupe/cmd/troupe/internal/objectstore"
	"troupe/simulation/seaweed"
)

// Bucket is the name of the bucket that a Server has.
const Bucket = seaweed.Bucket

// Server is a SeaweedFS process.
type Server struct {
	// Endpoint is the URL of the S3 API.
	Endpoint string
}

// Start runs a server with one empty bucket until the test ends. It takes a few seconds, and
// SeaweedFS holds writes back during its first 15. It skips the test if weed is not in PATH.
func Start(t testing.TB) *Server {
	t.Helper()
	server, err := seaweed.Start(t.Context(), t.TempDir())
	if errors.Is(err, seaweed.ErrNotInstalled) {
		t.Skip(err)
	} else if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(server.Kill)
	return &Server{Endpoint: "http://" + server.Address()}
}

// URL returns the URL of a prefix in the server's bucket.
func (s *Server) URL(prefix string) string { return "s3://" + Bucket + "/" + prefix }

// Open returns the store for a prefix in the server's bucket.
func (s *Server) Open(t testing.TB, prefix string) objectstore.Store {
	t.Helper()
	store, err := objectstore.Open(s.URL(prefix), Options(Environment(s.Endpoint)))
	if err != nil {
		t.Fatal(err)
	}
	return store
}
