package troupetest

import (
	"bytes"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"sync"

	"troupe/partitions/tier"
)

// StoreCalls is a set of kinds of calls to a [Store].
type StoreCalls uint8

// The kinds of calls. Combine them with |.
const (
	StorePut StoreCalls = 1 << iota
	StoreGet
	StoreList
	StoreDelete
	StoreAll = StorePut | StoreGet | StoreList | StoreDelete
)

// A Store is an in-memory object store for [WithStore]. The zero value is an empty store that works.
// It is safe for concurrent use, and outlives restarts of the brokers. Tests name an object by its
// URL, which is the bucket's URL, a slash and the key.
//
// The objects with which a cluster claims the bucket are hidden: [Store.Objects] omits them, and their
// calls are not counted, held or failed.
type Store struct {
	mu      sync.Mutex
	objects map[string][]byte // by URL
	counts  map[StoreCalls]int
	failing StoreCalls
	failure error
	holding StoreCalls
	held    []storeCall
}

// storeCall is a call that has not taken effect yet.
type storeCall struct {
	kind   StoreCalls
	url    string
	effect func() error // runs with the lock held
	done   func(error)
}

// Fail makes the given kinds of calls fail with err and have no effect. It replaces the previous
// failure, so Fail(0, nil) ends an outage.
func (s *Store) Fail(calls StoreCalls, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.failing, s.failure = calls, err
}

// Hold makes the given kinds of calls hang until [Store.Release].
func (s *Store) Hold(calls StoreCalls) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.holding |= calls
}

// Held returns how many calls are hanging.
func (s *Store) Held() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.held)
}

// Release ends [Store.Hold], and completes the hanging calls before it returns. Call [Store.Fail]
// first to have them fail, as after a timeout.
func (s *Store) Release() {
	s.mu.Lock()
	held := s.held
	s.holding, s.held = 0, nil
	s.mu.Unlock()
	for _, c := range held {
		s.complete(c)
	}
}

// Calls returns how many calls of the given kinds have started.
func (s *Store) Calls(calls StoreCalls) (n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for kind, count := range s.counts {
		if calls&kind != 0 {
			n += count
		}
	}
	return n
}

// Objects returns the URLs of all objects, sorted.
func (s *Store) Objects() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.objects)), tier.IsOwnerKey)
}

// Corrupt inverts every byte of an object, so a second call repairs it. It reports whether the object
// exists. Brokers may still serve what they have cached, until they restart.
func (s *Store) Corrupt(url string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	data, ok := s.objects[url]
	for i := range data {
		data[i] ^= 0xff
	}
	return ok
}

// Put implements actors.Store for the brokers, as do Get, List and Delete.
func (s *Store) Put(bucket, key string, data []byte, done func(error)) {
	url := objectURL(bucket, key)
	s.start(storeCall{StorePut, url, func() error {
		s.objects[url] = bytes.Clone(data)
		return nil
	}, done})
}

// Get calls read with a range of an object.
func (s *Store) Get(bucket, key string, offset, length int64, read func(io.Reader) error, done func(error)) {
	url := objectURL(bucket, key)
	var data []byte
	s.start(storeCall{StoreGet, url, func() (err error) {
		object, ok := s.objects[url]
		if !ok {
			return fs.ErrNotExist
		}
		data, err = io.ReadAll(io.NewSectionReader(bytes.NewReader(object), offset, length))
		return err
	}, func(err error) {
		if err == nil {
			err = read(bytes.NewReader(data))
		}
		done(err)
	}})
}

// List returns the objects whose keys start with prefix, sorted by key.
func (s *Store) List(bucket, prefix string, done func([]tier.Object, error)) {
	var listed []tier.Object
	root := objectURL(bucket, "")
	s.start(storeCall{StoreList, root + prefix, func() error {
		for _, url := range slices.Sorted(maps.Keys(s.objects)) {
			if strings.HasPrefix(url, root+prefix) {
				listed = append(listed, tier.Object{Key: url[len(root):], Size: int64(len(s.objects[url]))})
			}
		}
		return nil
	}, func(err error) { done(listed, err) }})
}

// Delete removes an object, if it exists.
func (s *Store) Delete(bucket, key string, done func(error)) {
	url := objectURL(bucket, key)
	s.start(storeCall{StoreDelete, url, func() error {
		delete(s.objects, url)
		return nil
	}, done})
}

func objectURL(bucket, key string) string { return tier.Location{Bucket: bucket}.URL(key) }

func (s *Store) start(c storeCall) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.objects == nil {
		s.objects, s.counts = map[string][]byte{}, map[StoreCalls]int{}
	}
	if tier.IsOwnerKey(c.url) {
		c.kind = 0
	}
	s.counts[c.kind]++
	if s.holding&c.kind != 0 {
		s.held = append(s.held, c)
	} else {
		go s.complete(c)
	}
}

func (s *Store) complete(c storeCall) {
	s.mu.Lock()
	err := s.failure
	if s.failing&c.kind == 0 || err == nil {
		err = c.effect()
	}
	s.mu.Unlock()
	if err != nil {
		err = fmt.Errorf("%s: %w", c.url, err)
	}
	c.done(err)
}
