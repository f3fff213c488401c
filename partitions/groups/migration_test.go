package groups

import (
	"slices"
	"testing"
	"time"

	"troupe/partitions"
)

// classicConsumer sends the requests of a classic member that reads topic t.
type classicConsumer struct {
	*host
	member, instance string
	generation       int32
}

func (c *classicConsumer) sendJoin(owned ...int32) partitions.Request {
	return c.send(&ClassicJoin{
		Group: "g", Member: c.member, Instance: c.instance, Session: 10_000, Rebalance: 60_000, Type: consumerType,
		Protocols: []Protocol{{"sticky", subscriptionOf(topicsNamed("t:4"), "t", parts(owned...), c.generation)}},
	})
}

func (c *classicConsumer) joined(n partitions.Request) *ClassicJoined {
	c.t.Helper()
	a := answer[*ClassicJoined](c.host, n)
	if a.Err != nil {
		c.t.Fatal(a.Err)
	}
	c.member, c.generation = a.Member, a.Epoch
	return a
}

// sync expects partitions. If the member leads, it assigns them to itself.
func (c *classicConsumer) sync(want ...int32) {
	c.t.Helper()
	a := ask[*ClassicSynced](c.host, &ClassicSync{
		Group: "g", Member: c.member, Epoch: c.generation,
		Assignments: []Assigned{{c.member, encodeAssignment(0, parts(want...), c.c.topics)}},
	})
	if got, _, _ := decodeAssignment(a.Assignment, c.c.topics); a.Err != nil || !slices.Equal(got, parts(want...)) {
		c.t.Fatalf("%s gets %v (%v), want %v", c.member, got, a.Err, want)
	}
}

func (c *classicConsumer) commit(number int32) error {
	return ask[*Committed](c.host, &CommitOffsets{
		Group: "g", Member: c.member, Epoch: c.generation, Offsets: []Commit{{Partition: parts(number)[0], Offset: 1}},
	}).Err
}

// classicGroup returns the only member of a classic group, which reads all four partitions.
func classicGroup(t *testing.T, instance string) *classicConsumer {
	c := &classicConsumer{host: newHost(t, Limits{}), instance: instance}
	c.c.Know(atNewestLevel("t:4"))
	n := c.sendJoin()
	c.pass(time.Second)
	c.joined(n)
	c.sync(0, 1, 2, 3)
	return c
}

func TestUpgradeAndDowngrade(t *testing.T) {
	c := classicGroup(t, "")
	h := c.host
	failOver := func() {
		h.failOver()
		h.c.Know(atNewestLevel("t:4"))
		h.run()
	}
	h.expectAssignment(h.send(joinBeat("new")), 2)
	failOver()
	expect(t, "a heartbeat after the upgrade", h.beat(c.member, c.generation), ErrRebalancing)
	expect(t, "a sync of the old generation", ask[*ClassicSynced](h, &ClassicSync{Group: "g", Member: c.member, Epoch: c.generation}).Err, ErrRebalancing)
	expect(t, "a commit for a revoked partition", c.commit(3), nil)
	if a := c.joined(c.sendJoin(0, 1, 2, 3)); a.Leader != "" || a.Protocol != "sticky" {
		t.Errorf("%+v", a)
	}
	c.sync(0, 1)
	h.expectAssignment(h.send(emptyBeat("new", 2)), 2) // the cooperative member still reads them
	c.joined(c.sendJoin(0, 1))
	c.sync(0, 1)
	h.expectAssignment(h.send(emptyBeat("new", 2)), 3, 2, 3)
	expect(t, "a heartbeat in the mixed group", h.beat(c.member, c.generation), nil)
	expect(t, "a later generation", h.beat(c.member, c.generation+1), ErrStaleEpoch)

	// The group's epoch moves on, and the member's does not.
	idle := joinBeat("idle")
	idle.Topics = nil
	h.send(idle)
	h.leave("idle")
	expect(t, "a change of other members", h.beat(c.member, c.generation), nil)

	h.leave("new")
	failOver()
	expect(t, "a heartbeat after the downgrade", h.beat(c.member, c.generation), ErrRebalancing)
	expect(t, "a commit after the downgrade", c.commit(0), nil)
	before := c.generation
	if a := c.joined(c.sendJoin(0, 1)); a.Leader != c.member || len(a.Members) != 1 {
		t.Errorf("%+v", a)
	}
	c.sync(0, 1, 2, 3)
	c.generation = before
	expect(t, "a commit of the mixed group's generation", c.commit(0), ErrStaleEpoch)
}

func TestStaticMemberChangesProtocol(t *testing.T) {
	c := classicGroup(t, "one")
	q := joinBeat("new")
	q.Instance = "one"
	c.expectAssignment(c.send(q), 2, 0, 1, 2, 3)
	expect(t, "the replaced member", ask[*Done](c.host, &ClassicBeat{Group: "g", Member: c.member, Instance: "one", Epoch: 1}).Err, ErrFencedInstance)
	c.member = ""
	c.joined(c.sendJoin())
	if g := c.machine.Group("g"); g.Kind != Classic || len(g.Members) != 1 {
		t.Errorf("%+v", g)
	}
}

func TestGroupsThatCannotMigrate(t *testing.T) {
	for name, change := range map[string]func(c *classicConsumer, m *Member){
		"another type":           func(c *classicConsumer, _ *Member) { c.c.groups["g"].classic.protocolType = "connect" },
		"a malformed assignment": func(_ *classicConsumer, m *Member) { m.Assignment = []byte{1} },
		"user data":              func(_ *classicConsumer, m *Member) { m.Assignment = []byte{0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 9} },
	} {
		c := classicGroup(t, "")
		change(c, c.machine.Group("g").Member(c.member))
		expect(t, name, ask[*Beaten](c.host, joinBeat("new")).Err, ErrOtherProtocol)
		expect(t, name+": the member", c.beat(c.member, c.generation), nil)
	}
	c := classicGroup(t, "")
	expect(t, "a native client", ask[*Beaten](c.host, beats("new", 0)).Err, ErrOtherProtocol)
	c.send(joinBeat("new"))
	other := joinRequest("", "range")
	other.Type, other.Named, other.Protocols[0].Metadata = consumerType, false, subscriptionOf(c.c.topics, "t", nil, -1)
	expect(t, "no common protocol", ask[*ClassicJoined](c.host, other).Err, ErrOtherProtocol)

}
