package objectstore

import (
	"bytes"
	"context"
	"slices"

	"github.com/minio/minio-go/v7"
)

// Prober is a Store that can also test its bucket.
type Prober interface {
	Store
	// PutCorrupt uploads an object whose bytes change after its checksums were computed. It reports
	// whether the server rejected it for that reason.
	PutCorrupt(ctx context.Context, key string) (rejected bool, err error)
	// Versioned reports whether the bucket keeps the versions of deleted objects.
	Versioned(ctx context.Context) (bool, error)
	// LifecycleRules returns the enabled rules that may apply to objects below the prefix. If it
	// cannot interpret one, it returns an error too.
	LifecycleRules(ctx context.Context) ([]LifecycleRule, error)
}

// LifecycleRule is what one rule of a bucket does to objects.
type LifecycleRule struct {
	ID string // safe to print
	// Expires is set if it deletes current objects, and Archives if it moves them to a storage class
	// that cannot be read directly.
	Expires, Archives bool
	// ExpiresVersions is set if it deletes noncurrent versions.
	ExpiresVersions bool
}

var checksumCodes = []string{"BadDigest", "InvalidDigest", "XAmzContentSHA256Mismatch"}

func (b *bucket) PutCorrupt(ctx context.Context, key string) (rejected bool, err error) {
	content := bytes.Repeat([]byte("checksum"), 128)
	u, err := b.newUpload(key, bytes.NewReader(content), int64(len(content)))
	if err != nil {
		return false, err
	}
	content[len(content)/2] ^= 1
	err = b.retry(ctx, opWrite, key, func() error {
		err := b.send(ctx, u, false)
		if rejected = slices.Contains(checksumCodes, response(err).Code); rejected {
			return nil
		}
		return err
	})
	return rejected, err
}

func (b *bucket) Versioned(ctx context.Context) (bool, error) {
	var c minio.BucketVersioningConfiguration
	err := b.retry(ctx, opVersioning, "", func() (err error) {
		c, err = b.client.GetBucketVersioning(ctx, b.name)
		return err
	})
	return c.Enabled(), err
}
