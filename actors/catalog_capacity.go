package actors

import (
	"maps"
	"slices"
	"time"

	"troupe/actors/internal/capacity"
	"troupe/actors/internal/delta"
	"troupe/actors/internal/scrub"
	"troupe/actors/planner"
	"troupe/membership"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// These bound the cost of reports for each measurement of the disk, whatever the cluster's size.
const (
	// leaderReplicas is about how many replicas are sampled, and reported to the catalog's leader.
	leaderReplicas = 250
	// otherReplicas is about how many are reported to the other brokers, in at most otherReports.
	otherReplicas = 4000
	otherReports  = 4
)

// openingWait is how long a replica that does not open after a start may hold back balancing.
const openingWait = 2 * time.Minute

// reportPeriod returns how many measurements of its disk a broker takes for each new report.
func reportPeriod(replicas int) int { return 1 + replicas/leaderReplicas }

// capacityReporter is the catalog actor's state for this broker's capacity reports. The catalog's
// leader gets each one. The other brokers take turns, so that any of them can place a topic and
// show the plan.
type capacityReporter struct {
	sampler capacity.Sampler
	report  *capacity.Report // the newest, or nil
	wait    int              // measurements until the next one
	leader  id.Node          // the catalog's leader that it was sent to
	turn    int              // counts the reports to other brokers

	replicas delta.List[capacity.Replica] // those of report
}

// diskMeasured tells the catalog actor that the disk monitor has just measured, or failed to. A
// report is made only then, so that its free space agrees with its list of replicas.
type diskMeasured struct {
	unlogged
	failed bool
}

func (r *capacityReporter) diskMeasured(c *catalogActor, m diskMeasured) {
	if c.state == nil || c.halting != nil || c.broken != nil {
		return
	}
	if r.wait--; r.wait <= 0 {
		r.renew(c, m)
	}
	if r.wait == 1 {
		for _, a := range c.routing.published.Load().addresses() {
			if a.resized.Swap(false) {
				c.send(a.pid, scrub.Measure{})
			}
		}
	}
	if c.seams.Peers != nil {
		r.send(c)
	}
	disks := c.capacities.reports(c.state).Disks()
	c.capacities.disks.Store(&planner.Usage{Disks: disks})
	c.previews.watchDisks(c, disks)
}

// renew makes a new report.
func (r *capacityReporter) renew(c *catalogActor, m diskMeasured) {
	space, reserve := c.space.space()
	samples := make([]capacity.Sample, 0, len(c.hosted))
	for _, replica := range slices.Sorted(maps.Keys(c.hosted)) {
		a := c.hosted[replica].address
		assignment, _ := c.state.Assignment(a.partition)
		samples = append(samples, capacity.Sample{
			ID: replica, Partition: a.partition, Bytes: a.usedSpace(space.PerInode), Written: a.appendedBytes.Load(),
			Incoming: capacity.IsIncoming(assignment, replica),
		})
	}
	now := c.seams.Clock.Now().Elapsed
	opening := (r.report == nil || r.report.Opening) &&
		slices.ContainsFunc(c.routing.published.Load().addresses(), func(a *address) bool {
			since := time.Duration(a.opens.Load())
			return since != 0 && now-since < openingWait
		})
	r.report, r.wait, r.leader = r.sampler.Report(now, samples), reportPeriod(len(samples)), 0
	r.replicas = capacityFormat.Next(r.replicas, r.report.Replicas)
	r.report.Opening, r.report.Replicas = opening, r.replicas.Items
	if !m.failed && space.Total > 0 {
		r.report.Measured, r.report.Free, r.report.FileSystem = true, max(0, space.Free-reserve), space.FileSystem
	}
	c.capacities.put(c.shared.node, r.report, now)
}

// send sends the report to the catalog's leader, unless it has it, to the brokers whose turn it is,
// and to those that could not use the last changes.
func (r *capacityReporter) send(c *catalogActor) {
	leader, _ := c.leaders.leader(catalog.Partition())
	var others []membership.Member
	for _, m := range c.router.members.View().Members() {
		switch {
		case m.Node == c.shared.node || !c.linked(m.Node):
		case m.Node == leader && leader != r.leader:
			r.leader = leader
			r.sendTo(c, m)
		case c.peers.to(m.Node).lists.ownReplicas.Requested():
			r.sendTo(c, m)
		case m.Node != leader:
			others = append(others, m)
		}
	}
	for range min(len(others), otherReports, max(1, otherReplicas/max(1, len(r.report.Replicas)))) {
		r.turn++
		r.sendTo(c, others[r.turn%len(others)])
	}
}

func (r *capacityReporter) sendTo(c *catalogActor, m membership.Member) {
	p := c.peers.to(m.Node)
	p.post(encodedFrame(capacityChangesFrame(r.report, p.lists.ownReplicas.Send(capacityFormat, r.replicas))))
}

// replicaInodes is about how many inodes a replica needs besides its segments: for its directory, its hard
// state and two checkpoints.
const replicaInodes = 4

// usedSpace returns how much of partitions.Space.Free the replica takes, or 0 if its log has not been opened.
func (a *address) usedSpace(perInode int64) int64 {
	bytes := a.logBytes.Load()
	if bytes == 0 {
		return bytes
	}
	return max(bytes, (replicaInodes+a.segments.Load())*perInode)
}

// countAppended adds to address.appendedBytes.
func (a *address) countAppended(writes []partitions.Write) {
	bytes := 0
	for i := range writes {
		for k := range writes[i].Entries {
			bytes += len(writes[i].Entries[k].Payload)
		}
	}
	a.appendedBytes.Add(int64(bytes))
}
