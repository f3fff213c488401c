package simulation

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing/iotest"
	"time"

	"troupe/partitions/tier"
	"troupe/simulation/internal/engine"
	"troupe/simulation/internal/fault"
	"troupe/simulation/oracle"
)

// simulatedBucket is the only bucket of the objectStore.
const simulatedBucket = "s3://simulated/tier"

const (
	// maxStoreHang is how long a request may hang. It exceeds the time after which readers of a download get errors.
	maxStoreHang = 12 * time.Second
	// maxStoreLateness is how long after its failure a request may still take effect.
	maxStoreLateness = 6 * time.Second
)

var (
	errStoreFailed  = errors.New("simulated store: internal error")
	errStoreDown    = errors.New("simulated store: connection refused")
	errStoreTimeout = errors.New("simulated store: no response")
	errStoreDenied  = errors.New("simulated store: access denied")
)

// objectStore is the bucket that all brokers share. It gives only the guarantees of actors.Store. A
// request that was sent takes effect even if its broker crashes.
type objectStore struct {
	world  *World
	random *rand.Rand
	scope  *engine.Life // never ends
	// written has the bytes of every Put, whether or not it took effect. objects has those that exist.
	written, objects map[string][]byte
	// listers has the broker instances that have listed each prefix, and listedAt when it was first empty.
	listers  map[string][]*engine.Life
	listedAt map[string]time.Duration
	created  map[string]time.Duration // when each Put took effect
	putAt    map[string]time.Duration // when each Put was sent
	// unsettled counts the Puts that may still take effect.
	unsettled int
	// Requests fail until downUntil, and deletes until deniedUntil.
	downUntil, deniedUntil time.Duration
}

func newObjectStore(w *World) *objectStore {
	return &objectStore{
		world: w, random: w.streams.Named("object store"), scope: &engine.Life{},
		written: map[string][]byte{}, objects: map[string][]byte{}, putAt: map[string]time.Duration{},
		listers: map[string][]*engine.Life{}, listedAt: map[string]time.Duration{}, created: map[string]time.Duration{},
	}
}

// trouble schedules the faults that last for a while.
func (s *objectStore) trouble() {
	w := s.world
	if !w.options.Tiering.enabled() {
		return
	}
	begin := func(kind Fault, until *time.Duration) {
		lasts := s.upTo(6 * time.Second)
		if w.plan.Strike(kind, fmt.Sprintf("for %v", lasts)) {
			w.trace.Event("store", kind.String(), "for %v", lasts)
			*until = max(*until, w.scheduler.Now()+lasts)
		}
	}
	w.cluster.repeat(w.options.Tiering.OutageEvery, func() { begin(fault.StoreDown, &s.downUntil) })
	w.cluster.repeat(w.options.Tiering.OutageEvery, func() { begin(fault.StoreDenies, &s.deniedUntil) })
}

// heal ends the faults that last for a while. Requests that hang or are late run their course.
func (s *objectStore) heal() { s.downUntil, s.deniedUntil = 0, 0 }

func (s *objectStore) upTo(limit time.Duration) time.Duration {
	return time.Duration(s.random.Int64N(int64(limit)))
}

// keys returns the keys of the objects with a prefix, in order.
func (s *objectStore) keys(prefix string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.objects)), func(key string) bool {
		return !strings.HasPrefix(key, prefix)
	})
}

// storeFate is what happens to one request. Its times count from when the request is sent.
type storeFate struct {
	acts              bool
	actsAt, respondAt time.Duration
	err               error // replaces the request's result
}

// strikes reports whether a request suffers a fault.
func (s *objectStore) strikes(kind Fault, what string) bool {
	w := s.world
	if !w.injecting || s.random.IntN(1000) >= w.options.Tiering.FaultRate || !w.plan.Strike(kind, what) {
		return false
	}
	w.trace.Event("store", kind.String(), "%s", what)
	return true
}

// drawFate draws the fate of a request. writes is set if it changes the bucket.
func (s *objectStore) drawFate(what string, writes bool) storeFate {
	latency := s.world.options.Tiering.Latency
	f := storeFate{acts: true, actsAt: s.upTo(latency)}
	f.respondAt = f.actsAt + s.upTo(latency)
	switch {
	case s.world.scheduler.Now() < s.downUntil:
		f.acts, f.err = false, errStoreDown
	case s.strikes(fault.StoreError, what):
		f.acts, f.err = false, errStoreFailed
	case s.strikes(fault.StoreHang, what):
		f.respondAt += s.upTo(maxStoreHang >> s.random.IntN(4))
		if f.actsAt = s.upTo(f.respondAt + 1); engine.Chance(s.random, 30) {
			f.acts, f.err = false, errStoreTimeout
		}
	case writes && s.strikes(fault.StoreLostResponse, what):
		f.err = errStoreTimeout
	case writes && s.strikes(fault.StoreLate, what):
		f.actsAt, f.err = f.respondAt+1+s.upTo(maxStoreLateness), errStoreTimeout
	}
	return f
}

// storeClient implements actors.Store for one instance of a broker.
type storeClient struct {
	*objectStore
	instance *engine.Life
	broker   string
}

// send runs a request, and reports whether it is going to act.
func (c storeClient) send(bucket, what string, writes bool, act func() error, done func(error)) bool {
	w := c.world
	if bucket != simulatedBucket {
		w.violate(oracle.NewViolation("wrong-bucket", "%s sent %s to the bucket %q", c.broker, what, bucket))
	}
	what = c.broker + ": " + what
	f := c.drawFate(what, writes)
	respond := func(after time.Duration, err error) {
		w.scheduler.At(c.instance, after, func() { done(err) })
	}
	if f.err != nil {
		respond(f.respondAt, f.err)
	}
	if f.acts {
		w.scheduler.At(c.scope, f.actsAt, func() {
			err := act()
			w.trace.Event("store", "request", "%s (error: %v)", what, err)
			if f.err == nil {
				respond(f.respondAt-f.actsAt, err)
			}
		})
	}
	return f.acts
}

// Put implements actors.Store.
func (c storeClient) Put(bucket, key string, data []byte, done func(error)) {
	// Several brokers may write the same claim or request.
	if before, twice := c.written[key]; twice && !(tier.IsOwnerKey(key) && bytes.Equal(before, data)) {
		c.world.violate(oracle.NewViolation("key-reused", "%s wrote %s, which had been written before", c.broker, key))
	}
	data = slices.Clone(data)
	c.written[key], c.putAt[key] = data, c.world.scheduler.Now()
	c.world.trace.MixBytes(data)
	put := func() error {
		c.objects[key], c.created[key] = data, c.world.scheduler.Now()
		c.unsettled--
		return nil
	}
	if c.send(bucket, "put "+key, true, put, done) {
		c.unsettled++
	}
}

// Get implements actors.Store.
func (c storeClient) Get(bucket, key string, offset, length int64, read func(io.Reader) error, done func(error)) {
	what := fmt.Sprintf("get %s from byte %d", key, offset)
	var body io.Reader
	c.send(bucket, what, false, func() error {
		data, found := c.objects[key]
		if !found {
			return fmt.Errorf("simulated store: %s: %w", key, fs.ErrNotExist)
		}
		size := int64(len(data))
		data = slices.Clone(data[min(offset, size):min(offset+length, size)])
		switch body = bytes.NewReader(data); {
		case len(data) == 0:
		case c.strikes(fault.StoreBitFlip, c.broker+": "+what):
			data[c.random.IntN(len(data))] ^= 1 << c.random.IntN(8)
		case c.strikes(fault.StoreError, c.broker+": the response to "+what):
			body = io.MultiReader(bytes.NewReader(data[:c.random.IntN(len(data))]), iotest.ErrReader(errStoreFailed))
		}
		return nil
	}, func(err error) {
		if err == nil {
			err = read(body)
		}
		done(err)
	})
}

// List implements actors.Store.
func (c storeClient) List(bucket, prefix string, done func([]tier.Object, error)) {
	var listed []tier.Object
	c.send(bucket, "list "+prefix, false, func() error {
		for _, key := range c.keys(prefix) {
			listed = append(listed, tier.Object{Key: key, Size: int64(len(c.objects[key]))})
		}
		c.listers[prefix] = append(c.listers[prefix], c.instance)
		if _, known := c.listedAt[prefix]; !known && len(listed) == 0 {
			c.listedAt[prefix] = c.world.scheduler.Now()
		}
		return nil
	}, func(err error) { done(listed, err) })
}

// Delete implements actors.Store.
func (c storeClient) Delete(bucket, key string, done func(error)) {
	c.send(bucket, "delete "+key, true, func() error {
		if c.world.scheduler.Now() < c.deniedUntil {
			return errStoreDenied
		}
		if _, found := c.objects[key]; found {
			delete(c.objects, key)
			c.world.tiering.deleted(c.broker, key)
		}
		return nil
	}, done)
}
