package tierstore

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"sync"
	"time"

	"troupe/cmd/troupe/internal/objectstore"
	"troupe/partitions/tier"
)

const (
	// stallTimeout is shorter than a backup's, because clients wait for downloads.
	stallTimeout = 10 * time.Second
	// smallObjectBytes is the size up to which a Put goes through a lane.
	smallObjectBytes = 1 << 20
	// A store that sends or takes a few bytes at a time never stalls. So a call also has a deadline:
	// baseTimeout, plus the time for its bytes at minBytesPerSecond.
	baseTimeout       = time.Minute
	minBytesPerSecond = 64 << 10
	// listingBytes is about the size of the listing of a full partition.
	listingBytes = tier.MaxSegments * 512
)

var errClosed = errors.New("the broker is stopping")

// Store implements actors.Store.
type Store struct {
	options objectstore.Options
	open    func(url string, o objectstore.Options) (objectstore.Store, error)
	ctx     context.Context
	cancel  context.CancelFunc

	lists, deletes, smallPuts *lane
	counters                  counters

	mu      sync.Mutex
	buckets map[string]objectstore.Store // by URL
}

// New returns a store. It does no I/O.
func New(o objectstore.Options) *Store {
	o.StallTimeout = cmp.Or(o.StallTimeout, stallTimeout)
	s := &Store{
		options: o, open: objectstore.Open, buckets: map[string]objectstore.Store{},
		lists: newLane(o.StallTimeout), deletes: newLane(o.StallTimeout), smallPuts: newLane(o.StallTimeout),
	}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	return s
}

// Close makes running and later calls fail.
func (s *Store) Close() { s.cancel() }

// bucket opens a bucket once. A failure is not remembered, because the operator may fix the files.
func (s *Store) bucket(url string) (objectstore.Store, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if b := s.buckets[url]; b != nil {
		return b, nil
	}
	b, err := s.open(url, s.options)
	if err != nil {
		return nil, fmt.Errorf("this broker cannot use %s: %w", url, err)
	}
	s.buckets[url] = b
	return b, nil
}

// call is one request to a bucket.
type call struct {
	counters *callCounters
	lane     *lane // nil if the caller limits these calls
	url, key string
	bytes    int64 // to transfer
}

// attempt runs a call within its deadline.
func (s *Store) attempt(c call, request func(context.Context, objectstore.Store) error) error {
	if err := s.ctx.Err(); err != nil {
		return err
	}
	b, err := s.bucket(c.url)
	if err != nil {
		return err
	}
	timeout := baseTimeout + time.Duration(c.bytes/minBytesPerSecond)*time.Second
	ctx, cancel := context.WithTimeout(s.ctx, timeout)
	defer cancel()
	if err = request(ctx, b); err != nil && ctx.Err() == context.DeadlineExceeded {
		return fmt.Errorf("the request for %v/%s did not finish within %v; check the store and the network", b, c.key, timeout)
	}
	return err
}

// start runs a call on a new goroutine.
func (s *Store) start(c call, request func(context.Context, objectstore.Store) error, done func(error)) {
	run := func() error { return s.attempt(c, request) }
	go func() {
		var err error
		// The owner of the bucket must respond in time, however many partitions use the store.
		claims := tier.IsOwnerKey(c.key)
		if c.lane != nil && !claims {
			err = c.lane.run(s.ctx, run)
		} else {
			err = run()
		}
		if err != nil && s.ctx.Err() != nil {
			err = errClosed
		}
		if claims && errors.Is(err, fs.ErrNotExist) { // the usual result of a poll
			c.counters.count(nil)
		} else {
			c.counters.count(err)
		}
		done(err)
	}()
}

// Put implements actors.Store.
func (s *Store) Put(bucket, key string, data []byte, done func(error)) {
	c := call{counters: &s.counters.put, url: bucket, key: key, bytes: int64(len(data))}
	if len(data) <= smallObjectBytes {
		c.lane = s.smallPuts
	}
	s.start(c, func(ctx context.Context, b objectstore.Store) error {
		err := b.Put(ctx, key, bytes.NewReader(data), int64(len(data)))
		if err == nil {
			s.counters.sent.Add(int64(len(data)))
		}
		return err
	}, done)
}

// Get implements actors.Store.
func (s *Store) Get(bucket, key string, offset, length int64, read func(io.Reader) error, done func(error)) {
	c := call{counters: &s.counters.get, url: bucket, key: key, bytes: length}
	s.start(c, func(ctx context.Context, b objectstore.Store) error {
		body, err := b.ReadRange(ctx, key, offset, length)
		if err != nil {
			return err
		}
		defer body.Close()
		if err = read(countingReader{body, &s.counters.received}); err == io.EOF || err == io.ErrUnexpectedEOF {
			return fmt.Errorf("%v/%s is truncated: it must have at least %d bytes", b, key, offset+length)
		}
		return err
	}, done)
}

// List implements actors.Store.
func (s *Store) List(bucket, prefix string, done func([]tier.Object, error)) {
	var objects []tier.Object
	c := call{counters: &s.counters.list, lane: s.lists, url: bucket, key: prefix, bytes: listingBytes}
	s.start(c, func(ctx context.Context, b objectstore.Store) error {
		listed, err := b.List(ctx, prefix)
		for _, o := range listed {
			objects = append(objects, tier.Object{Key: o.Key, Size: o.Size})
		}
		return err
	}, func(err error) { done(objects, err) })
}

// Delete implements actors.Store.
func (s *Store) Delete(bucket, key string, done func(error)) {
	c := call{counters: &s.counters.delete, lane: s.deletes, url: bucket, key: key}
	s.start(c, func(ctx context.Context, b objectstore.Store) error { return b.Delete(ctx, key) }, done)
}
