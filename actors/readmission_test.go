package actors

import (
	"slices"
	"strings"
	"testing"
	"time"

	"troupe/actors/admin"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// copiedDisk is a snapshot of a memoryDisk that stores quarantines.
type copiedDisk struct {
	*memoryDisk
	quarantines map[id.Replica]partitions.StoredQuarantine
	kept        []string
	readmission Readmission
	restarts    int // that its broker has asked for
}

func (b *testBroker) copyDisk() *copiedDisk {
	d := &copiedDisk{memoryDisk: newMemoryDisk(), quarantines: map[id.Replica]partitions.StoredQuarantine{}}
	for r, m := range b.disk.replicas {
		d.replicas[r] = new(*m)
		d.replicas[r].disk = d.memoryDisk
	}
	d.removed = slices.Clone(b.disk.removed)
	d.powerLoss()
	return d
}

func (d *copiedDisk) Open(p id.Partition, r id.Replica) (partitions.Log, error) {
	if m := d.replicas[r]; m != nil && m.partition != p {
		return nil, partitions.ErrMisplaced
	}
	return d.memoryDisk.Open(p, r)
}

func (d *copiedDisk) SaveQuarantine(_ id.Partition, r id.Replica, q partitions.StoredQuarantine) error {
	d.quarantines[r] = q
	return nil
}

func (d *copiedDisk) LoadQuarantine(_ id.Partition, r id.Replica) (partitions.StoredQuarantine, error) {
	return d.quarantines[r], nil
}

func (d *copiedDisk) KeepDiverged(p id.Partition, r id.Replica, _ id.Timestamp) (string, error) {
	d.kept = append(d.kept, p.String())
	return p.String(), d.Remove(p, r)
}

func (d *copiedDisk) Diverged() ([]string, error) { return slices.Clone(d.kept), nil }

// restoreDisks kills all brokers, and gives each its copy.
func (c *testCluster) restoreDisks(how Readmission, disks ...*copiedDisk) {
	for i, b := range c.brokers {
		b.kill()
		b.disk, disks[i].readmission = disks[i].memoryDisk, how
	}
	c.configure = func(b *testBroker, o *Options) {
		d := disks[b.id-1]
		o.Seams.Disk, o.Readmission = d, d.readmission
		o.Rejoined, o.Restart = func() { d.readmission = NotReadmitted }, func(error) { d.restarts++ }
	}
}

func (b *testBroker) hasProblem(text string) bool {
	return strings.Contains(strings.Join(b.node.Problems(), "\n"), text)
}

// withNewerThird restores three stopped brokers. Only the third has the record "between", and what change did.
func withNewerThird(t *testing.T, how Readmission, change func(*testCluster)) (*testCluster, id.Partition, *copiedDisk) {
	c, p := recoverable(t)
	first, second := c.brokers[0].copyDisk(), c.brokers[1].copyDisk()
	c.leader(p).produce(p, "between")
	change(c)
	c.pass(3 * time.Second)
	third := c.brokers[2].copyDisk()
	c.restoreDisks(how, first, second, third)
	c.brokers[0].start()
	c.brokers[1].start()
	return c, p, third
}

func (c *testCluster) wantLastRecord(p id.Partition, value string) {
	c.t.Helper()
	if got, want := c.leader(p).everything(p), []string{"a", "b", "c", "d", value}; !slices.Equal(got, want) {
		c.t.Errorf("records %q, want %q", got, want)
	}
}

func TestDivergedLogWaitsForRoomAndIsKept(t *testing.T) {
	c, p, disk := withNewerThird(t, NotReadmitted, func(*testCluster) {})
	c.leader(p).produce(p, "after")
	b, roomy := c.brokers[2], disk.space
	disk.space.Free = 1
	b.start()
	c.until("quarantined", func() bool { return b.hasProblem("the rebuild waits for disk space") })

	// After a restart, no leader is needed to show the conflict again.
	c.brokers[0].kill()
	b.kill()
	c.pass(5 * time.Second)
	b.start()
	c.pass(10 * time.Second)
	if a := b.fetch(p, 0); !b.hasProblem("diverged from the leader's") || len(a.Batches) > 0 || len(disk.kept) > 0 {
		t.Fatalf("fetched %+v; problems %q", a, b.node.Problems())
	}

	c.brokers[0].start()
	disk.space = roomy
	c.until("set aside", func() bool { return b.hasProblem("diverged logs are set aside (1,") })
	c.brokers[1].kill()
	c.wantLastRecord(p, "after")
	b.kill()
	b.start()
	c.until("reported again", func() bool { return b.hasProblem("diverged logs") })
	disk.kept = nil
	c.until("no longer reported", func() bool { return !b.hasProblem("diverged") })
}

func TestDivergedCatalogRestartsItsBroker(t *testing.T) {
	// Without a readmission, the catalog issues the lost topics' IDs again.
	for _, how := range []Readmission{ReadmittedAlone, NotReadmitted} {
		var lost *catalog.Topic
		c, p, disk := withNewerThird(t, how, func(c *testCluster) {
			c.create(c.brokers[0], "lost", 1, c.brokers...)
			lost = c.create(c.brokers[0], "lost-too", 4, c.brokers...)
		})
		c.leader(p).produce(p, "after")
		c.pass(3 * time.Second)
		created := c.create(c.brokers[0], "new", 2, c.brokers...)
		if how == ReadmittedAlone && created.ID <= lost.ID {
			t.Errorf("topic ID %d was issued twice", created.ID)
		}
		b := c.brokers[2]
		b.start()
		c.until("asked to restart", func() bool { return disk.restarts > 0 })
		b.kill()
		b.start()
		c.until("only logs are left", func() bool {
			return len(disk.kept) >= 6 && len(b.node.Problems()) == 1 && disk.readmission == NotReadmitted
		})
		c.settled("one catalog", func(s *catalog.State) bool { return s.Topic("lost") == nil && s.Topic("new") != nil })
		c.brokers[0].kill()
		c.wantLastRecord(p, "after")
		c.leader(id.Partition{Topic: created.ID, Number: 1})
		if c.leader(catalog.Partition()); disk.restarts != 1 {
			t.Errorf("%d restarts", disk.restarts)
		}
	}
}

func TestRestoreOfAllBrokersKeepsTheNewest(t *testing.T) {
	t.Parallel()
	var late id.Partition
	c, p, disk := withNewerThird(t, ReadmittedWithAll, func(c *testCluster) {
		late.Topic = c.create(c.brokers[0], "late", 1, c.brokers...).ID
		c.leader(late).produce(late, "x")
	})
	c.pass(150 * time.Second) // no time limit ends the wait for a broker
	if !c.brokers[0].hasProblem("start all brokers") {
		t.Errorf("problems: %q", c.brokers[0].node.Problems())
	}
	c.brokers[2].start()
	c.until("healthy", func() bool {
		return !slices.ContainsFunc(c.brokers, func(b *testBroker) bool { return len(b.node.Problems()) > 0 })
	})
	c.brokers[2].kill()
	c.wantLastRecord(p, "between")
	if got := c.leader(late).everything(late); len(got) != 1 || disk.readmission != NotReadmitted {
		t.Errorf("records %q; readmission %v", got, disk.readmission)
	}
}

func TestRestoreStopsWaitingForADamagedReplica(t *testing.T) {
	c, p, disk := withNewerThird(t, ReadmittedWithAll, func(*testCluster) {})
	disk.quarantines[disk.Replicas(p)[0]] = partitions.StoredQuarantine{Reason: "outdated"}
	c.brokers[2].start()
	c.pass(2 * time.Minute)
	c.leader(p).produce(p, "after")
	c.wantLastRecord(p, "after")
}

// The oldest snapshot has the partition's only voter, which needs no other's vote.
func TestRestoredSoleVoterWaitsForLaterReplicas(t *testing.T) {
	c, _ := recoverable(t)
	var created responses[error]
	c.brokers[0].node.Router().CreateTopic(
		catalog.CreateTopic{Name: "grows", Partitions: 1, Placements: catalog.PlaceOn(1, 1)},
		func(_ *catalog.Topic, err error) { created.take(err) })
	c.until("created", func() bool { return len(created.all) > 0 })
	first := c.brokers[0].copyDisk()
	p := id.Partition{Topic: c.brokers[0].node.Router().Catalog().Topic("grows").ID}
	c.settled("grown", everywhere(3))
	c.leader(p).produce(p, "x")
	c.pass(3 * time.Second)
	c.restoreDisks(ReadmittedWithAll, first, c.brokers[1].copyDisk(), c.brokers[2].copyDisk())
	for _, b := range c.brokers {
		b.start()
	}
	c.pass(10 * time.Second)
	if got := c.leader(p).everything(p); len(got) != 1 || c.brokers[0].hasProblem("diverged") {
		t.Errorf("records %q; problems %q", got, c.brokers[0].node.Problems())
	}
}

// The catalog has moved two of three replicas, and the logs of all three new ones are from before that.
func TestRestoredLogsThatMissAMoveNameTheirRecovery(t *testing.T) {
	for _, how := range []Readmission{ReadmittedAlone, ReadmittedWithAll} {
		r := newAwakeRig(t, sleepSetup{})
		r.pass(time.Second)
		var disks []*copiedDisk
		for _, b := range r.brokers {
			disks = append(disks, b.copyDisk())
		}
		move := catalog.Assign{Partition: r.p, Nodes: []id.Node{4, 1, 5}, If: catalog.AnyVersion, Pinned: true}
		admin.New(r.lead.node.Router()).Assign(move, func(*catalog.Topic, error) {})
		r.pass(5 * time.Second)
		disks[1], disks[2] = r.lead.copyDisk(), r.second.copyDisk()
		r.restoreDisks(how, disks...)
		for i, b := range r.brokers {
			if i == 3 { // or the three older copies could elect a catalog without the move
				r.pass(5 * time.Second)
			}
			b.start()
		}
		const advice = "`troupe partition recover t/0 --accept-loss`"
		if r.pass(10 * time.Second); how == ReadmittedWithAll {
			if r.last.hasProblem(advice) {
				t.Fatal("a recovery is advised while the replicas wait for each other")
			}
			r.pass(2 * time.Minute)
		}
		if !r.last.hasProblem(advice) {
			t.Fatalf("readmission %d: problems %q", how, r.last.node.Problems())
		}

		r.brokers[4].kill()
		if r.pass(5 * time.Second); r.last.hasProblem(advice) {
			t.Fatal("a recovery is advised while a replica's broker is down")
		}
		r.brokers[4].start()
		r.pass(5 * time.Second)
		r.until("advised again", func() bool { return r.last.hasProblem(advice) })

		if err := r.last.recover(r.p, 0); err != nil {
			t.Fatal(err)
		}
		r.write(r.leader(r.p))
		if got := r.last.everything(r.p); len(got) != 2 || r.last.hasProblem(advice) {
			t.Errorf("records %q; problems %q", got, r.last.node.Problems())
		}
	}
}

func TestElectorateNeedsEachMajorityInTheAssignment(t *testing.T) {
	on := func(replicas ...id.Replica) (all []partitions.Placed) {
		for _, r := range replicas {
			all = append(all, partitions.Placed{Replica: r, Node: id.Node(r)})
		}
		return all
	}
	moved := catalog.Assignment{Replicas: on(3, 4, 5)}
	moving := catalog.Assignment{Replicas: on(3, 4, 5), Leaving: on(1, 2), Version: 1}
	joint := partitions.Status{Joint: true, Voters: on(1, 2, 3, 4, 5), Incoming: on(3, 4, 5), Outgoing: on(1, 2, 3)}
	for name, c := range map[string]struct {
		log      partitions.Status
		outlived bool
	}{
		"one of three": {partitions.Status{Voters: on(1, 2, 3)}, true},
		"one of two":   {partitions.Status{Voters: on(2, 3)}, true},
		"two of three": {partitions.Status{Voters: on(2, 3, 4)}, false},
		"joint":        {joint, true},
		"empty":        {partitions.Status{}, true},
	} {
		if e := electorateOf(c.log); e.outlivedBy(moved) != c.outlived || e.outlivedBy(moving) {
			t.Errorf("%s: %t after the move, %t during it", name, e.outlivedBy(moved), e.outlivedBy(moving))
		}
	}
}

// A broker without a replica of the catalog keeps running while all replicas go back in time.
func TestCatalogFollowerDropsALostState(t *testing.T) {
	for _, overtaken := range []bool{false, true} {
		c := newStoppedCluster(t, Limits{}, slices.Repeat([]id.Level{catalog.NewestLevel}, 4)...)
		restarts := 0
		c.configure = func(_ *testBroker, o *Options) {
			o.Level, o.Restart = catalog.NewestLevel, func(error) { restarts++ }
		}
		c.startAll()
		c.settled("grown", everywhere(3))
		follower := c.brokers[slices.IndexFunc(c.brokers, func(b *testBroker) bool { return !b.node.HoldsCatalog() })]
		voters := slices.DeleteFunc(slices.Clone(c.brokers), func(b *testBroker) bool { return b == follower })
		disks := []*copiedDisk{voters[0].copyDisk(), voters[1].copyDisk(), voters[2].copyDisk()}
		c.create(voters[0], "lost", 1, voters...)
		for i, b := range voters {
			b.kill()
			b.disk = disks[i].memoryDisk
		}
		for _, b := range voters {
			b.start()
		}
		leader := c.leader(catalog.Partition())
		if !overtaken {
			c.until("asked to restart", func() bool { return restarts == 1 })
			continue
		}
		for _, name := range []id.Topic{"a", "b", "c"} {
			command := catalog.CreateTopic{Name: name, Partitions: 1, Placements: catalog.PlaceOn(1, leader.id)}
			leader.node.Router().CreateTopic(command, func(*catalog.Topic, error) {})
		}
		c.settled("one catalog", func(s *catalog.State) bool { return s.Topic("lost") == nil && s.Topic("a") != nil })
	}
}
