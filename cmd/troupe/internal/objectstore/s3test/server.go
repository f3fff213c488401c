package s3test

import (
	"os"
	"testing"

	"troupe/cmd/troupe/internal/objectstore"
	"troupe/simulation/seaweed"
	"troupe/simulation/testenv"
)

// Bucket is the name of the bucket that a Server has.
const Bucket = seaweed.Bucket

// Server is a SeaweedFS or MinIO process.
type Server struct {
	// Endpoint is the URL of the S3 API.
	Endpoint string
}

// serverVariable selects the server: seaweedfs, which is the default, or minio. It has no TROUPE_
// prefix, so that brokers do not take it for a setting.
const serverVariable = "S3TEST_SERVER"

// UsesMinIO reports whether Start runs MinIO.
func UsesMinIO() bool { return os.Getenv(serverVariable) == "minio" }

// Require ends the test as testenv.Need does if no server was selected and the default one is missing.
func Require(t testing.TB) {
	t.Helper()
	switch name := os.Getenv(serverVariable); name {
	case "seaweedfs", "minio":
	case "":
		testenv.Need(t, "weed")
	default:
		t.Fatalf("invalid value %q for %s: must be seaweedfs or minio", name, serverVariable)
	}
}

// Start runs a server with one empty bucket until the test ends. It takes a few seconds, and
// SeaweedFS holds writes back during its first 15. It calls Require.
func Start(t testing.TB) *Server {
	t.Helper()
	Require(t)
	if UsesMinIO() {
		return &Server{Endpoint: "http://" + startMinIO(t)}
	}
	server, err := seaweed.Start(t.Context(), t.TempDir())
	if err != nil {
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
