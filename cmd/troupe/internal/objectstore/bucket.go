package objectstore

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"

	"troupe/gateway/tools/task"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
)

// A call fails after maxAttempts attempts, or after maxStalls attempts that timed out.
const (
	maxAttempts = 5
	maxStalls   = 2
)

// bucket implements Store with the S3 API.
type bucket struct {
	name, prefix string
	options      Options
	server       server
	keys         *keys
	client       minio.Core
	// conditional is set once the server is known to honor If-None-Match.
	conditional atomic.Bool
}

// Open returns the store at s3://BUCKET/PREFIX. It does not use the network, so an error means that
// the URL or the configuration is invalid.
func Open(url string, o Options) (Store, error) { return OpenProber(url, o) }

// OpenProber is Open for a test of the bucket.
func OpenProber(url string, o Options) (Prober, error) {
	b := &bucket{options: o.withDefaults()}
	var err error
	if b.name, b.prefix, err = parseURL(url); err != nil {
		return nil, err
	}
	if err := o.Encryption.Validate(); err != nil {
		return nil, err
	}
	p, err := loadProfile(b.options)
	if err != nil {
		return nil, err
	}
	if b.server, err = resolveServer(b.options, p); err != nil {
		return nil, err
	}
	if b.keys, err = newKeys(b.options, b.server.region); err != nil {
		return nil, err
	}
	b.client.Client, err = minio.New(b.server.endpoint.Host, &minio.Options{
		Creds:        credentials.New(b.keys),
		Secure:       b.server.endpoint.Scheme == "https",
		Transport:    newTransport(b.options, b.server),
		Region:       b.server.region,
		BucketLookup: b.server.lookup,
		MaxRetries:   1, // one attempt: Create must know whether there was an earlier one
	})
	if err != nil {
		return nil, errors.New("invalid endpoint " + b.server.endpoint.String() + ": " + err.Error())
	}
	b.client.SetS3EnableDualstack(false) // as in the AWS CLI
	return b, nil
}

func (b *bucket) String() string { return strings.TrimSuffix(b.url(""), "/") }

func (b *bucket) url(key string) string { return scheme + b.name + "/" + b.prefix + key }

// retry calls attempt until it succeeds, fails permanently or has failed too often. It returns the
// context's error or an *Error.
func (b *bucket) retry(ctx context.Context, op operation, key string, attempt func() error) error {
	delay, stalls := b.options.RetryDelay, 0
	for n := 1; ; n++ {
		err := attempt()
		if err == nil {
			return nil
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if errors.Is(err, errStalled) {
			stalls++
		}
		if !transient(err) || n == maxAttempts || stalls == maxStalls {
			return b.explain(op, key, err)
		}
		if task.Sleep(ctx, delay/2+rand.N(delay)) != nil {
			return ctx.Err()
		}
		delay *= 2
	}
}

func (b *bucket) List(ctx context.Context, prefix string) ([]Object, error) {
	var all []Object
	options := minio.ListObjectsOptions{Prefix: b.prefix + prefix, Recursive: true, FetchOwner: new(false)}
	err := b.retry(ctx, opList, prefix, func() error {
		all = nil
		for o := range b.client.ListObjectsIter(ctx, b.name, options) {
			if o.Err != nil {
				return o.Err
			}
			// Consoles and some servers represent a folder by an empty object.
			if strings.HasPrefix(o.Key, options.Prefix) && !strings.HasSuffix(o.Key, "/") {
				all = append(all, Object{Key: o.Key[len(b.prefix):], Size: o.Size, Modified: o.LastModified})
			}
		}
		return ctx.Err() // the iterator ends silently when it is canceled
	})
	if err != nil {
		return nil, err
	}
	// SeaweedFS lists a/1 before a-1.
	slices.SortFunc(all, func(a, b Object) int { return strings.Compare(a.Key, b.Key) })
	return all, nil
}

func (b *bucket) Delete(ctx context.Context, key string) error {
	return b.retry(ctx, opDelete, key, func() error {
		err := b.client.RemoveObject(ctx, b.name, b.prefix+key, minio.RemoveObjectOptions{})
		if response(err).Code == minio.NoSuchKey {
			return nil
		}
		return err
	})
}
