package main

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/client"
	"troupe/partitions/catalog"
	"troupe/simulation/testenv"
)

// snapshotDrill is a cluster of three brokers that is restored from snapshots.
type snapshotDrill struct {
	t       *testing.T
	members []*member
	brokers string
	written atomic.Int64

	mu           sync.Mutex
	acknowledged []string
}

func newSnapshotDrill(t *testing.T) *snapshotDrill {
	d := &snapshotDrill{t: t, members: cluster(t, 3)}
	d.brokers = d.members[0].Gateway + "," + d.members[1].Gateway + "," + d.members[2].Gateway
	d.run("", "topic", "create", "orders", "--partitions", "12", "--replicas", "3")
	awaitGrownCatalog(t, d.members)
	d.awaitHealthy()
	return d
}

// awaitGrownCatalog waits until the disks of any two brokers can elect the catalog's leader. The partition
// counts as settled slightly earlier, while its followers may still need the first broker's vote.
func awaitGrownCatalog(t *testing.T, members []*member) {
	t.Helper()
	awaitTopic(t, members[0].Gateway, string(catalog.Name), "on all three", fullyInSync)
	await(t, members[0].Gateway, "reassigned", func(*client.Client) (bool, error) {
		return slices.ContainsFunc(members, func(m *member) bool {
			log, _ := os.ReadFile(filepath.Join(m.directory, "broker.log"))
			return strings.Contains(string(log), `reassignment completed","partition":"__catalog/0"`)
		}), nil
	})
}

func (d *snapshotDrill) run(in string, arguments ...string) string {
	d.t.Helper()
	return must(d.t, in, append(arguments, "--broker", d.brokers)...)
}

func (d *snapshotDrill) awaitHealthy() {
	d.t.Helper()
	d.run("", "cluster", "status", "--exit-when-healthy", "--brokers", "3", "--interval", "50ms", "--timeout", "1m")
}

// write produces 100 records, whose keys cover all partitions.
func (d *snapshotDrill) write() {
	var in strings.Builder
	var values []string
	for key := range 100 {
		values = append(values, fmt.Sprint("record-", d.written.Add(1)))
		fmt.Fprintf(&in, "%d:%s\n", key, values[key])
	}
	if r := troupe(d.t, in.String(), "produce", "orders", "--key-delimiter", ":", "--broker", d.brokers); r.code != cli.ExitOK {
		d.t.Errorf("produce: %+v", r)
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.acknowledged = append(d.acknowledged, values...)
}

// load writes until stop is called.
func (d *snapshotDrill) load() (stop func()) {
	var stopped atomic.Bool
	var writing sync.WaitGroup
	writing.Go(func() {
		for !stopped.Load() && !d.t.Failed() {
			d.write()
		}
	})
	return func() {
		stopped.Store(true)
		writing.Wait()
	}
}

// restore kills all brokers, and readmits a snapshot in place of each.
func (d *snapshotDrill) restore(snapshots []*member, flags ...string) {
	for i, m := range d.members {
		m.Kill()
		snapshots[i].Process = m.Process
		must(d.t, "", append([]string{"cluster", "readmit", snapshots[i].data(), "--accept-loss"}, flags...)...)
	}
	d.members = snapshots
}

// loseBroker writes before and after it kills a broker, and checks that each acknowledged record is stored once.
func (d *snapshotDrill) loseBroker(i int) {
	d.write()
	d.run("", "cluster", "verify")
	d.members[i].Kill()
	d.write()
	copies := map[string]int{}
	for _, value := range strings.Fields(d.run("", "consume", "orders", "--until", "end")) {
		copies[value]++
	}
	for _, value := range d.acknowledged {
		if copies[value] != 1 {
			d.t.Fatalf("%s is stored %d times", value, copies[value])
		}
	}
}

// TestRestoreFromSnapshots follows the manual's procedure, TEST_RESTORES times.
func TestRestoreFromSnapshots(t *testing.T) {
	testenv.Long(t)
	if !besideOthers(t) {
		return
	}
	restores, err := strconv.Atoi(cmp.Or(os.Getenv("TEST_RESTORES"), "1"))
	if err != nil {
		t.Fatal(err)
	}
	for n := range restores {
		t.Run(strconv.Itoa(n), func(t *testing.T) { restoreFromSnapshots(t, rand.New(rand.NewPCG(uint64(n), 0))) })
	}
}

func restoreFromSnapshots(t *testing.T, random *rand.Rand) {
	d := newSnapshotDrill(t)
	random.Shuffle(3, func(i, j int) { d.members[i], d.members[j] = d.members[j], d.members[i] })
	stop := d.load()
	defer stop()
	var snapshots []*member
	for _, m := range d.members[:2] {
		for range 1 + random.IntN(5) {
			d.write()
		}
		snapshots = append(snapshots, m.snapshot(t))
	}

	// With one of the others stopped, whatever is acknowledged is on the last broker's disk.
	if err := d.members[random.IntN(2)].Drain(); err != nil {
		t.Fatal(err)
	}
	d.write()
	d.run("", "acl", "deny", "ann", "read", "topic:orders")
	d.run("", "topic", "create", "late", "--partitions", "1", "--replicas", "3")
	d.run("x\n", "produce", "late")
	d.mu.Lock()
	kept := slices.Clone(d.acknowledged)
	d.mu.Unlock()
	snapshots = append(snapshots, d.members[2].snapshot(t))
	stop()
	d.acknowledged = kept

	d.restore(snapshots, "--all-brokers")
	restartTogether(t, d.members...)
	d.awaitHealthy()
	d.loseBroker(random.IntN(3))
	if acls := d.run("", "acl", "list"); !strings.Contains(acls, "ann") {
		t.Errorf("the newest ACL is lost:\n%s", acls)
	}
	if late := d.run("", "consume", "late", "--until", "end"); late != "x\n" {
		t.Errorf("the newest topic has %q", late)
	}
}

// Two older snapshots continue without the newest, whose catalog and partitions then conflict with theirs.
func TestNewestSnapshotReturnsTooLate(t *testing.T) {
	testenv.Long(t)
	if !besideOthers(t) {
		return
	}
	d := newSnapshotDrill(t)
	snapshots := []*member{d.members[0].snapshot(t), d.members[1].snapshot(t)}
	d.members[0].Kill()
	d.write()
	d.run("", "topic", "create", "lost", "--partitions", "1", "--replicas", "3")
	d.run("x\n", "produce", "lost")
	d.write()
	if err := d.members[2].Drain(); err != nil {
		t.Fatal(err)
	}
	forgotten := d.acknowledged[:100]
	d.acknowledged = nil
	d.restore(append(snapshots, d.members[2]))
	restartTogether(t, d.members[:2]...)
	d.write()

	late := d.members[2]
	restartTogether(t, late)
	await(t, d.members[0].Gateway, "14 logs named in the status", func(*client.Client) (bool, error) {
		r := troupe(t, "", "cluster", "status", "--broker", d.brokers)
		if !strings.Contains(r.out+r.problems, "diverged logs are set aside (14,") {
			return false, fmt.Errorf("%+v", r)
		}
		return true, nil
	})
	if topics := must(t, "", "topic", "list", "--broker", late.Gateway); strings.Contains(topics, "lost") {
		t.Errorf("the broker still uses its own catalog:\n%s", topics)
	}
	var dumped string
	for _, e := range asideEntries(t, late.data()) {
		if e.Kind == "diverged" {
			dumped += troupe(t, "", "log", "dump", e.Log, "--values").out
			must(t, "", "log", "aside", "delete", late.data(), e.Name, "--accept-loss")
		}
	}
	for _, value := range forgotten {
		if !strings.Contains(dumped, strconv.Quote(value)) {
			t.Fatalf("%s is not in the logs that were set aside", value)
		}
	}
	d.awaitHealthy()
	d.loseBroker(0)
}
