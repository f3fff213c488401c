package groups

import (
	"cmp"
	"slices"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Unless offsets.retention.minutes is set, a group that has been idle for Limits.Kept stays while it has offsets. If
// each is below its partition's log start, the group is overtaken: it would still resume at the retained records, but
// stays only within half of the limits below. The coordinator looks the log starts up in rounds, one partition at a time.
//
// The other idle groups are bounded by Limits.IdleGroups and Limits.IdleBytes, and leave a quarter of the
// limits on all groups free. Beyond that the longest idle ones expire, but never unannounced: a group counts
// in the usage a little before it can expire, and the usage must have been near its limit for the time between
// two rounds.

// These divide Limits.Kept. By default they give an hour between two rounds, and a day of notice.
const (
	roundsPerKept  = 7 * 24
	noticesPerKept = 7
)

// idleGroups is the coordinator's state for these rules.
type idleGroups struct {
	nextRound time.Duration // monotonic
	// A round is in progress while unprobed is not empty. Its first partition is in the next Outbox if
	// ask is set, and was in an earlier one otherwise.
	unprobed  []id.Partition
	ask       bool
	logStarts map[id.Partition]id.Offset // that the round has found

	usage []partitions.LimitUsage // as of the last decision; empty without idle groups
	// noticeEnds is the monotonic time from which groups may expire at a limit. It is 0 unless a usage is near.
	noticeEnds time.Duration
}

// sweepIdle starts a round if one is due, and otherwise decides without log starts.
func (c *Coordinator) sweepIdle() {
	idle := &c.sweep.idle
	if c.now.Elapsed >= idle.nextRound {
		if len(idle.unprobed) > 0 { // it takes too long
			c.expireIdle()
		}
		c.startRound()
	}
	if len(idle.unprobed) == 0 {
		c.expireIdle()
	}
}

func (c *Coordinator) startRound() {
	var all []id.Partition
	seen := map[id.Partition]bool{}
	for _, g := range c.expirable(c.limits.Kept) {
		for _, o := range g.Commits {
			if !seen[o.Partition] && c.exists(o.Partition) {
				seen[o.Partition], all = true, append(all, o.Partition)
			}
		}
	}
	if idle := &c.sweep.idle; len(all) > 0 {
		idle.unprobed, idle.ask, idle.logStarts = all, true, map[id.Partition]id.Offset{}
		idle.nextRound = c.now.Elapsed + c.limits.Kept/roundsPerKept
	}
}

// takeProbes returns Outbox.Probes.
func (idle *idleGroups) takeProbes() []id.Partition {
	if !idle.ask {
		return nil
	}
	idle.ask = false
	return idle.unprobed[:1:1]
}

// Probed passes the log start of a partition from Outbox.Probes, or 0 if it is unknown.
func (c *Coordinator) Probed(p id.Partition, logStart id.Offset) {
	idle := &c.sweep.idle
	if len(idle.unprobed) == 0 || idle.unprobed[0] != p {
		return // from an earlier round
	}
	idle.logStarts[p], idle.unprobed = logStart, idle.unprobed[1:]
	if idle.ask = len(idle.unprobed) > 0; !idle.ask && !c.sweep.clockSuspect {
		c.expireIdle()
	}
}

// expireIdle ends the round, if there is one, and expires the idle groups that need not or cannot be kept.
func (c *Coordinator) expireIdle() {
	idle, l := &c.sweep.idle, &c.limits
	logStarts := idle.logStarts
	idle.unprobed, idle.ask, idle.logStarts = nil, false, nil
	var kept, overtaken []*Group
	others := groupTotal{len(c.machine.groups) - len(c.removing), c.measured.bytes}
	for _, g := range c.expirable(l.Kept - l.Kept/noticesPerKept) {
		others.remove(c.machine.sizeOf(g))
		switch {
		case !c.emptyFor(g, l.Kept) || mayResume(g, logStarts):
			kept = append(kept, g)
		case len(g.Commits) == 0 || isMirrorGroup(g.Name):
			c.expireGroup(g)
		default:
			overtaken = append(overtaken, g)
		}
	}
	room := groupTotal{l.Groups - l.Groups/4 - others.groups, l.Bytes - l.Bytes/4 - others.bytes}
	kept = append(kept, c.limitOvertaken(overtaken, kept, room)...)
	slices.SortStableFunc(kept, longestIdleFirst)
	c.limitIdle(kept, room)
}

func longestIdleFirst(a, b *Group) int { return cmp.Compare(a.Emptied, b.Emptied) }

// limitOvertaken expires the longest idle of the overtaken groups, until they and the kept ones use at most half of
// each limit, and returns the rest. So overtaken groups cause no notice.
func (c *Coordinator) limitOvertaken(overtaken, kept []*Group, room groupTotal) []*Group {
	half := groupTotal{min(c.limits.IdleGroups, room.groups) / 2, min(c.limits.IdleBytes, room.bytes) / 2}
	var all groupTotal
	for _, g := range slices.Concat(overtaken, kept) {
		all.add(c.machine.sizeOf(g))
	}
	slices.SortStableFunc(overtaken, longestIdleFirst)
	for ; len(overtaken) > 0 && all.exceeds(half); overtaken = overtaken[1:] {
		all.remove(c.machine.sizeOf(overtaken[0]))
		c.expireGroup(overtaken[0])
	}
	return overtaken
}

// limitIdle applies the limits to the idle groups, which are ordered longest idle first. room is what the
// other groups leave for them.
func (c *Coordinator) limitIdle(kept []*Group, room groupTotal) {
	idle, limit := &c.sweep.idle, groupTotal{c.limits.IdleGroups, c.limits.IdleBytes}
	var all, overdue groupTotal // overdue are those that have been idle for Limits.Kept
	for _, g := range kept {
		size := c.machine.sizeOf(g)
		if all.add(size); c.emptyFor(g, c.limits.Kept) {
			overdue.add(size)
		}
	}
	noticed := idle.noticeEnds != 0 && c.now.Elapsed >= idle.noticeEnds
	for ; noticed && overdue.groups > 0 && (overdue.exceeds(limit) || all.exceeds(room)); kept = kept[1:] {
		size := c.machine.sizeOf(kept[0])
		all.remove(size)
		overdue.remove(size)
		c.expireGroup(kept[0])
	}
	idle.usage = nil
	if len(kept) > 0 {
		idle.usage = []partitions.LimitUsage{
			usage(partitions.LimitIdleGroups, kept[0].Name, all.groups, max(min(limit.groups, room.groups), 0)),
			usage(partitions.LimitIdleGroupBytes, kept[0].Name, all.bytes, max(min(limit.bytes, room.bytes), 0)),
		}
	}
	if !slices.ContainsFunc(idle.usage, partitions.LimitUsage.Near) {
		idle.noticeEnds = 0
	} else if idle.noticeEnds == 0 {
		idle.noticeEnds = c.now.Elapsed + c.limits.Kept/roundsPerKept
	}
}

// groupTotal is a number of groups and their size.
type groupTotal struct{ groups, bytes int }

func (t *groupTotal) add(size int)    { t.groups, t.bytes = t.groups+1, t.bytes+size }
func (t *groupTotal) remove(size int) { t.groups, t.bytes = t.groups-1, t.bytes-size }

func (t *groupTotal) exceeds(limit groupTotal) bool {
	return t.groups > limit.groups || t.bytes > limit.bytes
}

// mayResume reports whether a group could continue at one of its offsets. A log start that is missing counts as 0.
func mayResume(g *Group, logStarts map[id.Partition]id.Offset) bool {
	return !isMirrorGroup(g.Name) &&
		slices.ContainsFunc(g.Commits, func(o Commit) bool { return o.Offset >= logStarts[o.Partition] })
}

// hasChosenRetention reports whether offsets.retention.minutes is set.
func (c *Coordinator) hasChosenRetention() bool {
	_, set := c.topics.ClusterDuration(catalog.OffsetsRetention)
	return set
}
