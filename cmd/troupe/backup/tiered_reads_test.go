package backup

import (
	"errors"
	"path"
	"slices"
	"testing"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
	"troupe/partitions/id"
	"troupe/simulation/testenv"
)

// tieredBroker has the tiered topic "orders" and the untiered topic "plain".
type tieredBroker struct {
	*troupetest.Broker
	t     *testing.T
	store *troupetest.Store
	c     *client.Client
	dir   string
	end   id.Offset // of orders
}

func startTiered(t *testing.T) *tieredBroker {
	testenv.Long(t)
	t.Parallel()
	b := &tieredBroker{t: t, store: new(troupetest.Store), dir: t.TempDir()}
	b.Broker = troupetest.Start(t, troupetest.WithStore(b.store), troupetest.WithSegmentBytes(16<<10))
	b.c = b.Client(t)
	must(b.c.CreateTopic(t.Context(), "orders", 1, map[string]string{
		tieringSetting: "true", "retention.ms": "-1", "local.retention.ms": "1", "segment.ms": "1",
	}))
	must(b.c.CreateTopic(t.Context(), "plain", 1, nil))
	b.upload()
	return b
}

// upload adds 100 tiered records, and empties the broker's cache.
func (b *tieredBroker) upload() {
	produce(b.t, b.c, "orders", 0, 10)
	b.end += 100
	awaitTierEnd(b.t, b.c, "orders", b.end)
	b.Restart(b.t)
	awaitTierEnd(b.t, b.c, "orders", b.end)
}

// backUpInOutage adds ten local records to each topic and takes a backup, while the store is down.
func (b *tieredBroker) backUpInOutage() (*Manifest, *recorder) {
	b.store.Fail(troupetest.StoreAll, errors.New("the store is on fire"))
	defer b.store.Fail(0, nil)
	produce(b.t, b.c, "orders", 0, 1)
	produce(b.t, b.c, "plain", 0, 1)
	return create(b.t, b.Client(b.t, client.WithRequestTimeout(3*time.Second)), b.dir)
}

func (b *tieredBroker) restored() []string {
	target := troupetest.Start(b.t).Client(b.t)
	must(restore(b.t.Context(), target, b.dir, RestoreOptions{NoTiering: true}))
	return contents(b.t, target, "orders", "plain")
}

func TestIdleBackupDownloadsNothing(t *testing.T) {
	b := startTiered(t)
	create(t, b.c, b.dir)
	b.store.Hold(troupetest.StoreGet) // a download would end in a warning
	defer b.store.Release()
	b.Restart(t)
	produce(t, b.c, "plain", 0, 1)
	m, r := create(t, b.c, b.dir)
	if len(r.warnings)+len(m.Omissions()) > 0 || TotalsOf(m.Topics).Records != 110 {
		t.Errorf("got %+v, with the warnings %q", m.Topics, r.warnings)
	}
}

func TestUnreadableRecordsAreOmittedAndCopiedLater(t *testing.T) {
	for name, first := range map[string]id.Offset{"first backup": 0, "later backup": 100} {
		t.Run(name, func(t *testing.T) {
			b := startTiered(t)
			if first > 0 {
				create(t, b.c, b.dir)
				b.upload()
			}
			m, r := b.backUpInOutage()
			wantEqual(t, m.Omissions(), []Omission{{"orders", 0, OmittedRange{first, b.end, OmittedObjectStore}}})
			if !r.warned("the store is on fire") {
				t.Errorf("the warnings lack the cause: %q", r.warnings)
			}
			all := contents(t, b.c, "orders", "plain")
			wantEqual(t, b.restored(), slices.Concat(all[:1+first], all[1+b.end:]))
			must(must(Open(b.dir)).Prune(1))

			m, r = create(t, b.c, b.dir)
			if len(m.Omissions()) > 0 || r.records["copying"] != 100 || m.Topics[0].Partitions[0].Unchecked != nil {
				t.Errorf("copied %v, and got %+v", r.records, m.Topics)
			}
			wantEqual(t, b.restored(), all)
			must(must(Open(b.dir)).Rotate(t.Context(), 1, r))
		})
	}
}

func TestBackupKeepsWhatItReadBeforeAnOutage(t *testing.T) {
	b := startTiered(t)
	b.upload()
	objects := slices.DeleteFunc(b.store.Objects(), func(url string) bool { return path.Ext(url) != ".segment" })
	b.store.Corrupt(objects[len(objects)-1])
	m := must(Create(t.Context(), b.Client(t, client.WithRequestTimeout(3*time.Second)), b.dir, CreateOptions{}))
	if o := m.Omissions(); len(o) != 1 || o[0].First < 100 || TotalsOf(m.Topics).Records != int64(o[0].First) {
		t.Errorf("got %+v", m.Topics)
	}
}

func TestOutageShortensTheWait(t *testing.T) {
	b := startTiered(t)
	b.store.Hold(troupetest.StoreGet)
	defer b.store.Release()
	p := &partitionCopy{
		creation:     &creation{client: b.Client(t, client.WithRequestTimeout(time.Minute))},
		partitionRef: partitionRef{topic: &Topic{Name: "orders"}}, tierEnd: b.end,
	}
	p.tier.failures[forCopy].Store(outageFailures)
	began := time.Now()
	if _, err := p.fetchFor(t.Context(), forCopy, 0, 1); !isStoreError(err) || time.Since(began) > time.Minute/2 {
		t.Errorf("got %v after %v", err, time.Since(began))
	}
}

func TestDivergedTieredPartitionIsDetected(t *testing.T) {
	for name, outage := range map[string]bool{"at once": false, "after an outage": true} {
		t.Run(name, func(t *testing.T) {
			b := startTiered(t)
			e := must(b.c.ExportMetadata(t.Context(), false))
			m := must((&creation{CreateOptions: CreateOptions{Observer: silent{}}}).describe(e))
			initialize(b.dir, m.Cluster)
			writeSegment(b.dir, &m.Topics[0], 0, b.end, batchAt(0, int(b.end)))
			if !outage {
				produce(t, b.c, "orders", 0, 1)
			} else if m, r := b.backUpInOutage(); len(m.Omissions()) > 0 || !r.warned("cannot compare") {
				t.Errorf("omitted %v, with the warnings %q", m.Omissions(), r.warnings)
			}
			_, err := Create(t.Context(), b.c, b.dir, CreateOptions{})
			wantError(t, err, "different records at offset 0")
		})
	}
}
