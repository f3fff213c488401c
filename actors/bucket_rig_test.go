package actors

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"troupe/actors/admin"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/tier"
)

const firstBucket, secondBucket = "s3://records", "s3://second"

// endpoint is the buckets of one store, by URL.
type endpoint map[string]*purgeBucket

// siteStore is a broker's client of the endpoint that its site has for it at each call.
type siteStore struct {
	site     *site
	instance *testInstance
}

func (s siteStore) of(url string) purgeStore {
	buckets, own := s.site.endpoints[s.instance.id]
	if !own {
		buckets = s.site.endpoint
	}
	if buckets[url] == nil {
		return purgeStore{&purgeBucket{down: true}, s.instance}
	}
	return purgeStore{buckets[url], s.instance}
}

func (s siteStore) Put(url, key string, data []byte, done func(error)) {
	s.site.changed = append(s.site.changed, key)
	if s.site.readOnly {
		s.of(url).call(0, func() error { return errors.New("access denied") }, done)
		return
	}
	s.of(url).Put(url, key, data, done)
}

func (s siteStore) Delete(url, key string, done func(error)) {
	s.site.changed = append(s.site.changed, key)
	s.of(url).Delete(url, key, done)
}

func (s siteStore) Get(url, key string, offset, length int64, read func(io.Reader) error, done func(error)) {
	if delay, respond := s.site.claimDelay, done; delay > 0 && strings.HasSuffix(key, ".claim") {
		done = func(err error) { s.instance.After(delay, func() { respond(err) }) }
	}
	s.of(url).Get(url, key, offset, length, read, done)
}

func (s siteStore) List(url, prefix string, done func([]tier.Object, error)) {
	s.of(url).List(url, prefix, done)
}

// site is a cluster, or a copy of one, with a tiered topic whose first partition is used.
type site struct {
	*purgeRig
	endpoint  endpoint
	endpoints map[id.Node]endpoint // of the brokers that have another
	changed   []string             // the keys of its puts and deletes
	values    []string             // the records that it must serve

	readOnly   bool          // its puts fail
	claimDelay time.Duration // of the responses to its reads of a claim
}

func emptyBucket() *purgeBucket { return &purgeBucket{objects: map[string][]byte{}} }

func newSite(t *testing.T, brokers int) *site { return newSiteAt(t, brokers, catalog.NewestLevel) }

func newSiteAt(t *testing.T, brokers int, level id.Level) *site {
	limits := Limits{TierSweepAfter: 3 * time.Second, TierClaimWait: 3 * time.Second}
	c := newStoppedCluster(t, limits, slices.Repeat([]id.Level{level}, brokers)...)
	s := &site{purgeRig: &purgeRig{testCluster: c, bucket: emptyBucket()}}
	s.endpoint = endpoint{firstBucket: s.bucket}
	s.connect()
	s.startAll()
	s.until("a replicated catalog", func() bool {
		a, _ := s.state().Assignment(catalog.Partition())
		return len(a.Replicas) == brokers && !a.Moving()
	})
	s.wantError(s.setBucket(firstBucket), "")
	s.topic = s.createTiered("orders")
	s.prefix = tier.TopicPrefix(0xc, s.topic.ID)
	return s
}

func (s *site) connect() {
	s.configure = func(b *testBroker, o *Options) {
		o.Level, o.Seams.Store, o.Site = b.program, siteStore{s, b.instance}, tier.NewSite(b.id, "", "")
	}
}

// snapshot returns a stopped cluster with copies of the disks.
func (s *site) snapshot() *site {
	c := &testCluster{testWorld: s.testWorld, cut: map[[2]id.Node]bool{}, limits: s.limits}
	for _, b := range s.brokers {
		disk := newMemoryDisk()
		for r, m := range b.disk.replicas {
			copied := *m
			copied.disk, copied.entries = disk, slices.Clone(m.entries)
			disk.replicas[r] = &copied
		}
		disk.powerLoss()
		c.brokers = append(c.brokers, &testBroker{cluster: c, id: b.id, disk: disk, incarnations: b.incarnations, program: b.program})
	}
	rig := &purgeRig{testCluster: c, bucket: s.bucket, topic: s.topic, prefix: s.prefix}
	copied := &site{purgeRig: rig, endpoint: s.endpoint, values: slices.Clone(s.values)}
	copied.connect()
	return copied
}

func (s *site) boot() {
	for _, b := range s.brokers {
		b.start()
	}
	s.leader(catalog.Partition())
	s.leader(s.partition())
}

func (s *site) crash() {
	for _, b := range s.brokers {
		b.kill()
	}
}

func (s *site) partition() id.Partition { return at(s.topic, 0) }

// settle passes more time than any wait for an owner.
func (s *site) settle() { s.pass(4 * s.limits.TierClaimWait) }

// result waits for the completion of a call.
func result[T any](s *site, call func(func(T))) T {
	s.t.Helper()
	var got responses[T]
	call(got.take)
	s.until("answered", func() bool { return len(got.all) > 0 })
	return got.only(s.t)
}

func (s *site) setBucket(url string) error {
	set := catalog.AlterSettings{Scope: catalog.ScopeCluster, Set: map[string]string{catalog.RemoteStorageURL: url}}
	return result(s, func(done func(error)) { admin.New(s.router()).AlterSettings(set, done) })
}

func (s *site) takeOver(url string, acceptLoss bool) error {
	change := partitions.BucketChange{URL: url, Takeover: true, AcceptLoss: acceptLoss}
	return result(s, func(done func(error)) { admin.New(s.router()).ChangeBucket(change, done) })
}

// repair returns the problem that is left.
func (s *site) repair(action partitions.TierAction) error {
	s.t.Helper()
	s.pass(time.Millisecond)
	req := partitions.TierRepair{ID: uint64(s.now), Action: action}
	var a partitions.TierRepairAnswer
	s.until("repaired", func() bool {
		a = result(s, func(done func(partitions.TierRepairAnswer)) { s.router().RepairTier(s.partition(), req, done) })
		return a.Done
	})
	if a.Problem == "" {
		return nil
	}
	return errors.New(a.Problem)
}

func (s *site) wantError(err error, text string) {
	s.t.Helper()
	if (err == nil) != (text == "") || err != nil && !strings.Contains(err.Error(), text) {
		s.t.Fatalf("got the error %v, want %q", err, text)
	}
}

// wantProblem checks for a problem of tiered storage, or for none if text is empty.
func (s *site) wantProblem(text string) {
	s.t.Helper()
	if got := s.problems(); !strings.Contains(got, text) || text == "" && strings.Contains(got, "tiered") {
		s.t.Fatalf("got the problems %q, want %q", got, text)
	}
}

func (s *site) status() partitions.Status {
	return result(s, func(done func(partitions.Status)) {
		s.leader(s.partition()).node.Router().Describe(s.partition(), done)
	})
}

// write appends a record that no other site has.
func (s *site) write() {
	s.t.Helper()
	value := fmt.Sprintf("%p-%d", s, len(s.values))
	s.wantError(s.leader(s.partition()).produce(s.partition(), value).Err, "")
	s.values = append(s.values, value)
}

// upload writes n records, each into a segment of its own.
func (s *site) upload(n int) {
	s.t.Helper()
	for range n {
		s.write()
		s.until("uploaded", func() bool { got := s.status(); return got.Tier.End == got.HighWatermark })
	}
	s.pass(200 * time.Millisecond) // for the deletion of the previous manifest
}

func (s *site) trim(before id.Offset) {
	s.t.Helper()
	s.wantError(result(s, func(done func(partitions.DeleteAnswer)) {
		s.router().DeleteRecords(s.partition(), partitions.DeleteRecords{Before: before}, done)
	}).Err, "")
}

// wantRecords reads the partition as a consumer does, which retries after an error.
func (s *site) wantRecords() {
	s.t.Helper()
	var got []string
	next := s.status().LogStart
	s.until("read", func() bool {
		a := s.leader(s.partition()).fetch(s.partition(), next)
		next = max(next, a.Skip)
		for _, b := range a.Batches {
			records, err := batch.Decode(nil, b, 1<<20)
			s.wantError(err, "")
			for _, r := range records {
				got, next = append(got, string(r.Value)), r.Offset+1
			}
		}
		return a.Err == nil && next == a.HighWatermark
	})
	if !slices.Equal(got, s.values) {
		s.t.Fatalf("read %q, want %q", got, s.values)
	}
}

// wantReadOnly checks that the site has changed nothing in the bucket, except to ask for its owner.
func (s *site) wantReadOnly() {
	s.t.Helper()
	if slices.ContainsFunc(s.changed, func(key string) bool { return !strings.HasSuffix(key, ".request") }) {
		s.t.Fatalf("it has changed %q", s.changed)
	}
}

func (s *site) objects(suffix string) []string {
	return slices.DeleteFunc(s.bucket.keys(s.prefix), func(key string) bool { return !strings.HasSuffix(key, suffix) })
}

func (s *site) copyOfBucket() *purgeBucket {
	return &purgeBucket{objects: maps.Clone(s.bucket.objects)}
}
