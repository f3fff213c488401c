package actors

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"troupe/actors/admin"

	"troupe/actors/internal/bucket"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/tier"
)

// purgeBucket is a bucket in memory. Its calls take 10 ms.
type purgeBucket struct {
	objects      map[string][]byte
	down, denied bool
	putTime      time.Duration // added to a Put
	putting      int

	lists, longestList    int
	deleting, peakDeletes int
}

// purgeStore is one broker's client of a purgeBucket.
type purgeStore struct {
	*purgeBucket
	clock Clock
}

func (s purgeStore) call(extra time.Duration, work func() error, done func(error)) {
	s.clock.After(10*time.Millisecond+extra, func() {
		if s.down {
			done(errors.New("connection refused"))
		} else {
			done(work())
		}
	})
}

func (s purgeStore) Put(_, key string, data []byte, done func(error)) {
	s.putting++
	s.call(s.putTime, func() error {
		s.putting--
		s.objects[key] = slices.Clone(data)
		return nil
	}, done)
}

func (s purgeStore) Get(_, key string, offset, length int64, read func(io.Reader) error, done func(error)) {
	s.call(0, func() error {
		data, found := s.objects[key]
		if !found {
			return fs.ErrNotExist
		}
		return read(bytes.NewReader(data[offset : offset+length]))
	}, done)
}

func (s purgeStore) List(_, prefix string, done func([]tier.Object, error)) {
	var listed []tier.Object
	s.lists++
	s.call(0, func() error {
		for _, key := range s.keys(prefix) {
			listed = append(listed, tier.Object{Key: key, Size: int64(len(s.objects[key]))})
		}
		s.longestList = max(s.longestList, len(listed))
		return nil
	}, func(err error) { done(listed, err) })
}

func (s purgeStore) Delete(_, key string, done func(error)) {
	s.deleting++
	s.peakDeletes = max(s.peakDeletes, s.deleting)
	s.call(0, func() error {
		if s.denied {
			return errors.New("access denied")
		}
		delete(s.objects, key)
		return nil
	}, func(err error) {
		s.deleting--
		done(err)
	})
}

func (b *purgeBucket) keys(prefix string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(b.objects)), func(k string) bool { return !strings.HasPrefix(k, prefix) })
}

// purgeRig is a cluster of three brokers with a tiered topic, whose three partitions have objects.
type purgeRig struct {
	*testCluster
	bucket *purgeBucket
	topic  *catalog.Topic
	prefix string
}

const purgeObjects = 100 // in each partition

func newPurgeRig(t *testing.T) *purgeRig {
	newest := catalog.NewestLevel
	r := &purgeRig{
		testCluster: newStoppedCluster(t, Limits{TierSweepAfter: 5 * time.Second}, newest, newest, newest),
		bucket:      &purgeBucket{objects: map[string][]byte{}},
	}
	r.configure = func(b *testBroker, o *Options) { o.Level, o.Seams.Store = newest, purgeStore{r.bucket, b.instance} }
	r.startAll()
	r.until("a catalog with three replicas", func() bool {
		a, _ := r.state().Assignment(catalog.Partition())
		return len(a.Replicas) == 3 && !a.Moving()
	})
	r.do(func(router *Router, done func(error)) {
		admin.New(router).AlterSettings(catalog.AlterSettings{
			Scope: catalog.ScopeCluster, Set: map[string]string{catalog.RemoteStorageURL: "s3://records"},
		}, done)
	})
	r.topic = r.createTiered("orders")
	r.prefix = tier.TopicPrefix(0xc, r.topic.ID)
	for i := range 3 * purgeObjects {
		r.bucket.objects[fmt.Sprintf("%s%d/other-%d", r.prefix, i%3, i)] = nil
	}
	return r
}

func (r *purgeRig) router() *Router {
	return r.brokers[slices.IndexFunc(r.brokers, func(b *testBroker) bool { return b.instance != nil })].node.Router()
}

func (r *purgeRig) state() *catalog.State { return r.router().Catalog() }

func (r *purgeRig) do(call func(*Router, func(error))) {
	r.t.Helper()
	var got responses[error]
	call(r.router(), got.take)
	r.until("answered", func() bool { return len(got.all) > 0 })
	if err := got.only(r.t); err != nil {
		r.t.Fatal(err)
	}
}

func (r *purgeRig) createTiered(name id.Topic) *catalog.Topic {
	topic := r.create(r.brokers[0], name, 3, r.brokers...)
	r.do(func(router *Router, done func(error)) {
		router.AlterTopic(catalog.AlterTopic{Topic: topic.ID, Set: map[string]string{
			catalog.RemoteStorageEnable: "true", "local.retention.ms": "1", "segment.ms": "1",
		}}, func(_ *catalog.Topic, err error) { done(err) })
	})
	return topic
}

func (r *purgeRig) deleteTopic() {
	r.do(func(router *Router, done func(error)) { admin.New(router).DeleteTopic(r.topic.ID, done) })
}

func (r *purgeRig) empty() bool { return len(r.bucket.keys(r.prefix)) == 0 }

func (r *purgeRig) problems() string {
	var all []string
	for _, b := range r.brokers {
		if b.instance != nil {
			all = append(all, b.node.Problems()...)
		}
	}
	return strings.Join(all, "\n")
}

// wantStuck checks that the topic is still listed, and that health says why.
func (r *purgeRig) wantStuck(reason string) {
	r.t.Helper()
	if got := r.problems(); len(r.state().Purging) != 1 || !strings.Contains(got, reason) ||
		!strings.Contains(got, "s3://records/"+r.prefix) {
		r.t.Fatalf("purging %v with problems %q, want %q", r.state().Purging, got, reason)
	}
}

// finish waits for the end of the purge, and checks that nothing is or will be left.
func (r *purgeRig) finish() {
	r.t.Helper()
	for waited := time.Duration(0); len(r.state().Purging) > 0; waited += time.Second {
		if waited > 2*bucket.MaxDeleteRetry {
			r.t.Fatalf("the purge has not ended: %q", r.problems())
		}
		r.pass(time.Second)
	}
	r.pass(2 * time.Second)
	if !r.empty() || r.bucket.putting > 0 || strings.Contains(r.problems(), "tiered") {
		r.t.Fatalf("left %q, with %d uploads and problems %q", r.bucket.keys(r.prefix), r.bucket.putting, r.problems())
	}
}

func TestPurgeEmptiesOnlyTheTopicsPrefix(t *testing.T) {
	r := newPurgeRig(t)
	kept := r.createTiered("kept")
	for _, topic := range []*catalog.Topic{r.topic, kept} {
		r.brokers[0].produce(at(topic, 0), "x")
		r.until("uploaded", func() bool { return len(r.bucket.keys(tier.TopicPrefix(0xc, topic.ID)+"0/0")) == 2 })
	}
	r.bucket.objects[tier.TopicPrefix(0xd, r.topic.ID)+"0/another cluster"] = nil
	r.bucket.objects[tier.TopicPrefix(0xc, 10*r.topic.ID)+"0/longer ID"] = nil
	want := slices.DeleteFunc(r.bucket.keys(""), func(k string) bool { return strings.HasPrefix(k, r.prefix) })
	r.bucket.objects[r.prefix+"9/unknown partition"] = nil
	r.deleteTopic()
	r.finish()
	if got := r.bucket.keys(""); !slices.Equal(got, want) {
		t.Errorf("the bucket has %q, want %q", got, want)
	}
	if b := r.bucket; b.longestList > purgeObjects+2 || b.peakDeletes != 8 {
		t.Errorf("a listing had %d objects, and %d deletes ran at once", b.longestList, b.peakDeletes)
	}
}

func TestPurgeSurvivesAnOutageAndDeniedDeletes(t *testing.T) {
	r := newPurgeRig(t)
	r.bucket.down = true
	r.deleteTopic()
	r.pass(30 * time.Second)
	r.wantStuck("connection refused")
	r.bucket.down, r.bucket.denied, r.bucket.lists = false, true, 0
	r.pass(3 * time.Minute)
	r.wantStuck("access denied")
	if r.bucket.lists > 12 {
		t.Errorf("%d listings in three minutes", r.bucket.lists)
	}
	r.bucket.denied = false
	r.finish()
}

func TestPurgeSurvivesItsLeader(t *testing.T) {
	r := newPurgeRig(t)
	leader := r.leader(catalog.Partition())
	r.deleteTopic()
	r.until("half done", func() bool { return len(r.bucket.keys(r.prefix)) < 2*purgeObjects })
	leader.kill()
	if r.empty() {
		t.Fatal("the first leader has deleted everything")
	}
	r.finish()
}

// A broker that is out of reach may still upload, so the purge ends only after its return.
func TestPurgeWaitsForDoomedReplicas(t *testing.T) {
	r := newPurgeRig(t)
	away := r.brokers[2]
	away.kill()
	r.leader(catalog.Partition())
	r.deleteTopic()
	r.until("emptied", r.empty)
	r.pass(time.Minute)
	r.bucket.objects[r.prefix+"1/late"] = nil
	r.pass(5 * time.Minute)
	r.wantStuck(fmt.Sprintf("until broker %v", away.id))
	away.start()
	r.finish()
}

func TestPurgeWaitsForARunningUpload(t *testing.T) {
	r := newPurgeRig(t)
	r.bucket.putTime = time.Minute
	r.brokers[0].produce(at(r.topic, 0), "x")
	r.until("uploading", func() bool { return r.bucket.putting > 0 })
	r.deleteTopic()
	r.finish()
}

// An upload that has failed may still take effect.
func TestPurgeListsAgainAfterAnEmptyListing(t *testing.T) {
	r := newPurgeRig(t)
	r.deleteTopic()
	r.until("emptied", r.empty)
	r.pass(3 * time.Second)
	r.bucket.objects[r.prefix+"1/late"] = nil
	r.finish()
}
