package streams

import "slices"

// assignStandbys gives each stateful task its standbys, in other processes than its active member. Unlike
// active tasks they cannot always be balanced: of two processes, each has every task.
func (d *assignor) assignStandbys(wanted int) {
	stateful := slices.DeleteFunc(slices.Clone(d.mixed), func(k *task) bool { return !k.stateful })
	if len(stateful) == 0 {
		return
	}
	n := min(wanted, len(d.processes)-1, (MaxTasks-len(d.tasks))/len(stateful))
	for _, p := range d.processes {
		p.share = shareOf(len(d.tasks)+n*len(stateful), len(p.members), len(d.members))
	}
	for _, k := range stateful {
		k.keepStandbys(n)
	}
	for _, k := range stateful {
		for k.markHolders(); len(k.standbys) < n; {
			k.addStandby(d.lightestWithout(k, func(*process) bool { return true }).lightest())
		}
	}
	for moved := true; moved; {
		moved = d.shed(stateful, func(s share) int { return s.high }) ||
			d.shed(stateful, func(s share) int { return s.low })
	}
	for moved := true; moved; {
		moved = balanceMembers(stateful)
	}
}

// markHolders sets process.holds to k for exactly the processes that have k. Marks of other tasks may be lost.
func (k *task) markHolders() {
	k.active.process.holds = k
	for _, m := range k.standbys {
		m.process.holds = k
	}
}

func (k *task) addStandby(m *member) {
	k.standbys, m.process.holds = append(k.standbys, m), k
	m.add(1)
}

// keepStandbys takes up to n standbys from the members with the task's state, those first that are standbys.
func (k *task) keepStandbys(n int) {
	k.markHolders()
	for _, unchanged := range []bool{true, false} {
		for _, c := range k.warm {
			is := c.standby && c.member != k.owner
			if len(k.standbys) < n && is == unchanged && c.member.process.holds != k {
				k.addStandby(c.member)
			}
		}
	}
}

// lightestWithout returns the least loaded process that is eligible and does not have k, or nil. The
// holders of k must be marked.
func (d *assignor) lightestWithout(k *task, eligible func(*process) bool) (best *process) {
	for _, p := range d.processes {
		if p.holds != k && p.lighter(best) && eligible(p) {
			best = p
		}
	}
	return best
}

// shed moves standbys from processes above a bound to processes below theirs, and reports whether any
// moved. Each move brings the loads nearer to the shares, so repeating it ends.
func (d *assignor) shed(stateful []*task, bound func(share) int) (moved bool) {
	below := func(p *process) bool { return p.load < bound(p.share) }
	if !slices.ContainsFunc(d.processes, below) {
		return false
	}
	for _, k := range stateful {
		k.markHolders()
		for i, from := range k.standbys {
			if from.process.load <= bound(from.process.share) {
				continue
			}
			if to := d.lightestWithout(k, below); to != nil {
				from.process.holds, to.holds, moved = nil, k, true
				k.moveStandby(i, to.lightest())
			}
		}
	}
	return moved
}

// balanceMembers moves standbys within their processes, and reports whether any moved.
func balanceMembers(stateful []*task) (moved bool) {
	for _, k := range stateful {
		for i, from := range k.standbys {
			if to := from.process.lightest(); from.load > to.load+1 {
				k.moveStandby(i, to)
				moved = true
			}
		}
	}
	return moved
}

func (k *task) moveStandby(i int, to *member) {
	k.standbys[i].add(-1)
	k.standbys[i] = to
	to.add(1)
}
