package membership

import "troupe/partitions/id"

// Site is a broker as placement sees it: a place for replicas.
type Site struct {
	Node     id.Node
	Rack     string // sites of one rack may fail together; all sites without a name form one rack
	Draining bool   // gets no new replicas, and gives up those that it has
	Full     bool   // gets no new replicas
	Down     bool   // does not become a preferred leader

	Size    int64 // of its disk in bytes; 0 if unknown, and then everything fits
	Used    int64 // including what running moves have yet to copy
	Leaving int64 // the part of Used that running moves will free, or that can be purged
}

// Assignment is one partition: how many replicas it should have, and where they are. The first node is the preferred leader.
type Assignment struct {
	Partition id.Partition
	Replicas  int // replication factor; below 1 counts as 1
	Nodes     []id.Node
	// Version is higher for more recent assignments. Balancing moves the oldest first, so that what
	// an operator has just moved stays in place.
	Version id.Offset
	// Pinned keeps the replicas and the preferred leader in place, regardless of balance, space and
	// racks. They count towards their sites' loads, and still leave draining and lost sites.
	Pinned bool
	// Recent is set if a replica has moved lately. The partition then moves last, however small it is.
	Recent bool
	// Busy is set if the assignment cannot change now. Plan returns no change for it.
	Busy bool

	Bytes     int64 // of one replica
	WriteRate int64 // in bytes per second
}

// Aim is the reason for a change. Lower ones take precedence.
type Aim int

// The aims of placement.
const (
	AimReplicas Aim = iota + 1 // the wanted number of replicas, none on a draining or lost site
	AimRacks
	AimSpace
	AimTopic
	AimTotals
	AimTraffic
)

// Change is a new assignment for a partition.
type Change struct {
	Partition id.Partition
	Nodes     []id.Node
	Aim       Aim
}

// Changes are the next steps towards an even placement. Each list is in the order of planning.
type Changes struct {
	// Required serves AimReplicas, and copies nothing for another aim. Its partitions are in no other list.
	Required []Change
	// Leaders only reorders replicas. It does not depend on Moves.
	Leaders []Change
	// Moves copies data. A change includes the one in Leaders for the same partition.
	Moves []Change
	// Crowded lists the sites that remain nearly full, or that lack the room for a required replica.
	Crowded []id.Node
}

// Scope limits a plan. The zero value is no limit.
type Scope struct {
	RequiredOnly bool
	// Limit ends the search for evenness after about this many changes of leaders, and as many moves.
	Limit int
}

// Plan computes where replicas belong, and returns the changes with their reasons, in stages that can be
// carried out separately. It is a pure function: the same sites and partitions, in any order, give the same
// changes. Leaders may need to change again once replicas have moved, and moves may free the space for further
// ones. A partition that lacks the room for all further replicas grows only to an odd number.
//
// The replicas of a partition are on different sites. There are as many as wanted, or as there are
// sites with room. A replica leaves a draining site only for another site. If there is none it
// stays, last in the list. A replica on a node that is not a site counts as lost.
//
// Its aims are, in this order:
//  1. Pins hold, and a partition is spread over racks as evenly as their number and sizes permit.
//  2. No disk is nearly full (free_space.go).
//  3. Each topic's replicas and preferred leaders are spread evenly.
//  4. The sites' totals of both differ by at most one or two, plus 5%.
//  5. Preferred leaders spread the write traffic (traffic.go).
//
// Every change serves one aim and harms none before it, so placement comes to rest. Changes of
// leaders never cause a replica to move. See balance.cost for which replica moves.
func Plan(sites []Site, partitions []Assignment, scope Scope) Changes {
	l := newLayout(sites, partitions)
	l.scope, l.oddGrowth = scope, true
	l.complete()
	c := Changes{Required: l.takeChanges(true)}
	if !scope.RequiredOnly {
		l.moveLeaders()
		c.Leaders = l.takeChanges(false)
		l.moveReplicas()
		c.Moves = l.takeChanges(true)
	}
	for i, s := range l.sites {
		if s.Crowded() || l.lacksRoom[i] {
			c.Crowded = append(c.Crowded, s.Node)
		}
	}
	return c
}
