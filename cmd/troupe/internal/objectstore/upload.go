package objectstore

import (
	"context"
	"crypto/md5"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"sync"

	"github.com/minio/minio-go/v7"
)

// uploadIDHeader is the object metadata by which a retry recognizes its own earlier attempt.
const uploadIDHeader = "X-Amz-Meta-Troupe-Upload"

// upload is the content of one call of Create or Put.
type upload struct {
	key             string
	body            io.ReaderAt
	size            int64
	id, md5, sha256 string
}

func (b *bucket) newUpload(key string, body io.ReaderAt, size int64) (*upload, error) {
	md5Hash, shaHash := md5.New(), sha256.New()
	if _, err := io.CopyN(io.MultiWriter(md5Hash, shaHash), io.NewSectionReader(body, 0, size), size); err != nil {
		return nil, fmt.Errorf("read the content for %s: %w", b.url(key), err)
	}
	return &upload{key: key, body: body, size: size, id: rand.Text(),
		md5: base64.StdEncoding.EncodeToString(md5Hash.Sum(nil)), sha256: hex.EncodeToString(shaHash.Sum(nil))}, nil
}

// send makes one attempt at an upload.
func (b *bucket) send(ctx context.Context, u *upload, ifAbsent bool) error {
	// The request signs the whole body's hash. Not every server accepts the chunked signature that
	// DisableContentSha256 turns off.
	options := minio.PutObjectOptions{DisableContentSha256: true, UserMetadata: map[string]string{uploadIDHeader: u.id}}
	if e := b.options.Encryption; e.Algorithm != "" {
		options.ServerSideEncryption = encryptionHeaders{e}
	}
	if ifAbsent {
		options.SetMatchETagExcept("*")
	}
	body := &revocableReader{reader: io.NewSectionReader(u.body, 0, u.size)}
	defer body.revoke()
	_, err := b.client.PutObject(ctx, b.name, b.prefix+u.key, body, u.size, u.md5, u.sha256, options)
	return err
}

func (b *bucket) Put(ctx context.Context, key string, body io.ReaderAt, size int64) error {
	u, err := b.newUpload(key, body, size)
	if err != nil {
		return err
	}
	return b.retry(ctx, opWrite, key, func() error { return b.send(ctx, u, false) })
}

func (b *bucket) Create(ctx context.Context, key string, body io.ReaderAt, size int64) error {
	u, err := b.newUpload(key, body, size)
	if err != nil {
		return err
	}
	if b.conditional.Load() {
		return b.create(ctx, u)
	}
	// Some servers ignore If-None-Match. Until this one has shown otherwise, look before writing,
	// and then check that a second upload of the same bytes is rejected.
	if _, err := b.uploadID(ctx, key); err == nil {
		return b.explain(opCreate, key, fs.ErrExist)
	} else if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := b.create(ctx, u); err != nil {
		return err
	}
	switch err := b.retry(ctx, opCreate, key, func() error { return b.send(ctx, u, true) }); {
	case errors.Is(err, fs.ErrExist):
		b.conditional.Store(true)
		return nil
	case err == nil:
		_ = b.Delete(ctx, key) // the error below matters more than a leftover object
		return b.explain(opCreate, key, errUnconditional)
	default:
		return err
	}
}

func (b *bucket) create(ctx context.Context, u *upload) error {
	attempts := 0
	err := b.retry(ctx, opCreate, u.key, func() error {
		attempts++
		return b.send(ctx, u, true)
	})
	if attempts == 1 || !errors.Is(err, fs.ErrExist) {
		return err
	}
	switch id, readErr := b.uploadID(ctx, u.key); {
	case readErr == nil && id == u.id:
		return nil
	case readErr == nil, errors.Is(readErr, fs.ErrNotExist):
		return err
	default:
		return readErr
	}
}

// uploadID returns the ID of the upload that stored an object. It uses GET, because the response to
// a HEAD request has no body to explain an error.
func (b *bucket) uploadID(ctx context.Context, key string) (string, error) {
	var header http.Header
	err := b.retry(ctx, opRead, key, func() (err error) {
		var body io.ReadCloser
		if body, _, header, err = b.client.GetObject(ctx, b.name, b.prefix+key, minio.GetObjectOptions{}); err == nil {
			body.Close()
		}
		return err
	})
	return header.Get(uploadIDHeader), err
}

// revocableReader keeps net/http from reading the caller's buffer after a request has returned.
type revocableReader struct {
	mu     sync.Mutex
	reader io.Reader // nil once revoked
}

func (r *revocableReader) Read(p []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.reader == nil {
		return 0, fs.ErrClosed
	}
	return r.reader.Read(p)
}

func (r *revocableReader) revoke() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.reader = nil
}
