package objectstore_test

import (
	"net/http"
	"strings"
	"testing"

	"troupe/cmd/troupe/internal/objectstore"
	"troupe/cmd/troupe/internal/objectstore/s3test"
	"troupe/simulation/testenv"
)

func encrypted(algorithm, key string) func(*objectstore.Options) {
	return func(o *objectstore.Options) {
		o.Encryption = objectstore.Encryption{Algorithm: algorithm, KMSKeyID: key}
	}
}

func TestBucketThatRequiresEncryption(t *testing.T) {
	t.Parallel()
	const header = "X-Amz-Server-Side-Encryption"
	cases := []struct{ algorithm, key, hint string }{
		{"", "", "if the bucket requires encryption, set --s3-sse"},
		{"AES256", "", "accepts --s3-sse AES256"},
		{"aws:kms", "", "--s3-sse-kms-key-id"},
		{"aws:kms", "alias/logs", "kms:GenerateDataKey"},
		{"aws:kms:dsse", "alias/logs", "--s3-sse aws:kms:dsse"},
	}
	for _, required := range cases {
		var mock mockS3
		policy := func(w http.ResponseWriter, r *http.Request) {
			algorithm, key := r.Header.Get(header), r.Header.Get(header+"-Aws-Kms-Key-Id")
			switch {
			case r.Method != http.MethodPut && algorithm != "":
				reject(w, 400, "InvalidArgument", "")
			case r.Method == http.MethodPut && (algorithm != required.algorithm || key != required.key):
				reject(w, 403, "AccessDenied", "")
			default:
				mock.ServeHTTP(w, r)
			}
		}
		for _, c := range cases {
			s := openMock(t, policy, encrypted(c.algorithm, c.key))
			_, probeErr := s.(objectstore.Prober).PutCorrupt(t.Context(), "probe")
			putErr := s.Put(t.Context(), "put", strings.NewReader("x"), 1)
			for _, err := range []error{probeErr, putErr, create(t.Context(), s, "k"+c.algorithm+c.key, "x")} {
				if c == required {
					must(t, err)
				} else {
					wantError(t, err, c.hint)
				}
			}
		}
	}
}

// MinIO responds with the status that otherwise means a lack of conditional writes.
func TestServerWithoutKMS(t *testing.T) {
	t.Parallel()
	s := openMock(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet {
			reject(w, 404, "NoSuchKey", "")
		} else {
			reject(w, 501, "NotImplemented", "<Message>KMS is not configured</Message>")
		}
	}, encrypted("AES256", ""))
	wantError(t, create(t.Context(), s, "key", "x"), "--s3-sse AES256")
}

func TestEncryptionOnRealServer(t *testing.T) {
	testenv.Long(t)
	if !s3test.UsesMinIO() {
		testenv.Elsewhere(t, "test-minio") // Only the MinIO server has a key.
	}
	server := s3test.Start(t)
	open := func(prefix, algorithm, key string) objectstore.Store {
		o := s3test.Options(s3test.Environment(server.Endpoint))
		encrypted(algorithm, key)(&o)
		s, err := objectstore.Open(server.URL(prefix), o)
		must(t, err)
		return s
	}
	testConformance(t, func(prefix string) objectstore.Store { return open(prefix, "aws:kms", s3test.KMSKey) })
	must(t, create(t.Context(), open("aes", "AES256", ""), "key", "x"))
	wantContent(t, server.Open(t, "aes"), "key", "x")
	wantError(t, create(t.Context(), open("absent", "aws:kms", "absent"), "key", "x"), "--s3-sse-kms-key-id")
}
