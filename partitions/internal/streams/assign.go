package streams

import (
	"cmp"
	"math"
	"slices"

	"troupe/partitions/id"
)

// The assignor puts balance first, then keeps tasks where they are, and then prefers processes that
// have a task's state:
//
//   - The numbers of active tasks of two members differ by at most one. Each process has its members'
//     proportional share, rounded up or down.
//   - No process has a task twice, in any role.
//   - Assigning again from the result changes nothing.

// Member is a member's input to the assignor.
type Member struct {
	Process  string
	Previous Assignment
	Offsets  []TaskOffset // of the state that it has, also on disk from an earlier run
}

// Assignment has a member's tasks. Both lists are sorted.
type Assignment struct{ Active, Standby []Task }

// TaskOffset is the sum of a task's offsets in its changelogs.
type TaskOffset struct {
	Task
	Offset id.Offset
}

// share is a fraction of a number of tasks, rounded down and up.
type share struct{ low, high int }

func shareOf(tasks, members, all int) share {
	return share{tasks * members / all, (tasks*members + all - 1) / all}
}

// process is an instance of the application. Its members, which are threads, share one state directory.
type process struct {
	members []*member
	load    int   // the tasks of its members
	share   share // of the tasks that are being assigned
	extra   int   // how many members have one active task more than assignor.each
	holds   *task // see markHolders
}

type member struct {
	process  *process
	index    int // in assignor.members
	load     int
	previous int // how many active tasks it had
	result   Assignment
}

type task struct {
	Task
	stateful bool
	active   *member
	standbys []*member
	// owner had the task as active. It comes first in warm, which lists the members with the task's
	// state: then come its standbys, and then the others, each by descending offset.
	owner *member
	warm  []warmCopy
	turn  int // see inKeepingOrder
}

type warmCopy struct {
	member  *member
	standby bool
	offset  id.Offset
}

type assignor struct {
	first     []int  // by subtopology, the index of its first task; one more for the end
	tasks     []task // ordered
	mixed     []*task
	members   []member
	processes []*process
	each      int // how many active tasks every member gets at least
	spare     int // how many more processes may round their share of active tasks up
}

// Assign returns the assignment of each member. tasks has the number of tasks of each subtopology. A task
// with a changelog gets the given number of standbys, as far as the processes and MaxTasks allow.
func (t *Topology) Assign(tasks []int32, members []Member, standbys int) []Assignment {
	if len(members) == 0 {
		return nil
	}
	d := new(assignor)
	d.addTasks(t, tasks)
	d.addMembers(members)
	d.keepActive()
	d.placeWarm()
	d.placeCold()
	d.assignStandbys(standbys)
	for i := range d.tasks {
		k := &d.tasks[i]
		k.active.result.Active = append(k.active.result.Active, k.Task)
		for _, m := range k.standbys {
			m.result.Standby = append(m.result.Standby, k.Task)
		}
	}
	results := make([]Assignment, len(members))
	for i := range results {
		results[i] = d.members[i].result
	}
	return results
}

func (d *assignor) addTasks(t *Topology, counts []int32) {
	d.first = []int{0}
	for i, n := range counts {
		d.first = append(d.first, d.first[i]+int(n))
	}
	d.tasks = make([]task, 0, d.first[len(counts)])
	for i, n := range counts {
		for p := range n {
			d.tasks = append(d.tasks, task{Task: Task{int32(i), p}, stateful: len(t.Subtopologies[i].Changelogs) > 0})
			d.mixed = append(d.mixed, &d.tasks[len(d.tasks)-1])
		}
	}
	// In this order subtopologies alternate, so that each is spread over the members.
	slices.SortFunc(d.mixed, func(a, b *task) int {
		return cmp.Or(cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.Subtopology, b.Subtopology))
	})
}

// find returns nil for a task that does not exist.
func (d *assignor) find(t Task) *task {
	s, p := int(t.Subtopology), int(t.Partition)
	if s < 0 || s >= len(d.first)-1 || p < 0 || p >= d.first[s+1]-d.first[s] {
		return nil
	}
	return &d.tasks[d.first[s]+p]
}

func (d *assignor) addMembers(members []Member) {
	named := map[string]*process{}
	d.members = make([]member, len(members))
	for i := range members {
		p := named[members[i].Process]
		if p == nil {
			p = new(process)
			named[members[i].Process], d.processes = p, append(d.processes, p)
		}
		d.members[i].process, d.members[i].index, p.members = p, i, append(p.members, &d.members[i])
		d.addState(&d.members[i], &members[i])
	}
	d.each, d.spare = len(d.tasks)/len(members), len(d.tasks)
	for _, p := range d.processes {
		p.share = shareOf(len(d.tasks), len(p.members), len(members))
		d.spare -= p.share.low
	}
	for i := range d.tasks {
		slices.SortStableFunc(d.tasks[i].warm, func(a, b warmCopy) int { return b.compare(a) })
	}
}

// addState records which tasks a member has had.
func (d *assignor) addState(m *member, in *Member) {
	for _, t := range in.Previous.Active {
		if k := d.find(t); k != nil && k.owner == nil {
			k.owner, k.warm = m, append(k.warm, warmCopy{m, true, math.MaxInt64})
			m.previous++
		}
	}
	for _, t := range in.Previous.Standby {
		if k := d.find(t); k != nil {
			k.warm = append(k.warm, warmCopy{member: m, standby: true})
		}
	}
	for _, o := range in.Offsets {
		switch k := d.find(o.Task); {
		case k == nil || !k.stateful || o.Offset < 0:
		case len(k.warm) > 0 && k.warm[len(k.warm)-1].member == m:
			last := &k.warm[len(k.warm)-1]
			last.offset = max(last.offset, o.Offset)
		default:
			k.warm = append(k.warm, warmCopy{member: m, offset: o.Offset})
		}
	}
}

// compare is positive if c is more recent than o. A standby keeps up with the changelog after its last report.
func (c warmCopy) compare(o warmCopy) int {
	switch {
	case c.standby == o.standby:
		return cmp.Compare(c.offset, o.offset)
	case c.standby:
		return 1
	}
	return -1
}

// hasRoom reports whether a member can take another active task.
func (d *assignor) hasRoom(m *member) bool {
	p := m.process
	required := p.share.low - d.each*len(p.members)
	return m.load < d.each ||
		m.load == d.each && (p.extra < required || p.extra == required && p.share.high > p.share.low && d.spare > 0)
}

func (d *assignor) activate(k *task, m *member) {
	if p := m.process; m.load == d.each {
		if p.extra++; p.extra > p.share.low-d.each*len(p.members) {
			d.spare--
		}
	}
	k.active = m
	m.add(1)
}

func (m *member) add(tasks int) { m.load, m.process.load = m.load+tasks, m.process.load+tasks }

// lightest returns the process's member with the fewest tasks.
func (p *process) lightest() *member {
	return slices.MinFunc(p.members, func(a, b *member) int { return cmp.Compare(a.load, b.load) })
}

// lighter reports whether p has fewer tasks per member than q, which may be nil.
func (p *process) lighter(q *process) bool {
	return q == nil || p.load*len(q.members) < q.load*len(p.members)
}

// keepActive leaves tasks with their owners while these have room. An owner first gives up the tasks whose
// state is at a process that needs more. A standby counts once it has reported an offset: a new process gets
// empty ones when its first member joins.
func (d *assignor) keepActive() {
	had := map[*process]int{}
	for i := range d.members {
		had[d.members[i].process] += d.members[i].previous
	}
	owned := d.inKeepingOrder()
	for _, wanted := range []bool{false, true} {
		for _, k := range owned {
			if k.active != nil || !d.hasRoom(k.owner) {
				continue
			}
			if wanted || !slices.ContainsFunc(k.warm, func(c warmCopy) bool {
				p := c.member.process
				return p != k.owner.process && had[p] < p.share.low && c.offset > 0
			}) {
				d.activate(k, k.owner)
			}
		}
	}
}

// inKeepingOrder returns the tasks that have an owner, so that each owner's subtopologies alternate. Owners start
// with different subtopologies, or all that give up one task would give up the same kind.
func (d *assignor) inKeepingOrder() (owned []*task) {
	type source struct {
		owner       *member
		subtopology int32
	}
	counts, subtopologies := map[source]int{}, len(d.first)-1
	for _, k := range d.mixed {
		if from := (source{k.owner, k.Subtopology}); k.owner != nil {
			k.turn = counts[from]*subtopologies + (int(k.Subtopology)+k.owner.index)%subtopologies
			counts[from]++
			owned = append(owned, k)
		}
	}
	slices.SortStableFunc(owned, func(a, b *task) int { return cmp.Compare(a.turn, b.turn) })
	return owned
}

// placeWarm gives tasks to processes that have their state. A standby is promoted on its own member if
// possible, which keeps its open stores.
func (d *assignor) placeWarm() {
	var open []*task
	for _, k := range d.mixed {
		if k.active == nil && k.stateful && len(k.warm) > 0 {
			open = append(open, k)
		}
	}
	slices.SortStableFunc(open, func(a, b *task) int { return cmp.Compare(len(a.warm), len(b.warm)) })
	for _, k := range open {
		var best warmCopy
		for _, c := range k.warm {
			if best.member != nil && c.compare(best) < 0 {
				break
			}
			if !d.hasRoom(c.member) {
				c.member = c.member.process.lightest()
			}
			if d.hasRoom(c.member) && (best.member == nil || c.member.process.lighter(best.member.process)) {
				best = c
			}
		}
		if best.member != nil {
			d.activate(k, best.member)
		}
	}
}

// placeCold gives the remaining tasks to the least loaded processes, one subtopology after another.
func (d *assignor) placeCold() {
	open := slices.Clone(d.processes)
	for i := range d.tasks {
		for k := &d.tasks[i]; k.active == nil; {
			best := 0
			for n, p := range open {
				if p.lighter(open[best]) {
					best = n
				}
			}
			if m := open[best].lightest(); d.hasRoom(m) {
				d.activate(k, m)
			} else {
				open = slices.Delete(open, best, best+1)
			}
		}
	}
}
