package queues

// pacedReads has the reads that allocate memory. All queues of a partition start them at the same moments, and one
// worker's request starts one in each partition. No budget counts a result until it is served, so they take turns.
type pacedReads struct {
	running *Read
	waiting []*Read // empty if running is nil
}

// readInTurn starts a read after the earlier ones. One that needs a download neither waits nor makes others wait.
func (l *Leader) readInTurn(r *Read) {
	switch p := &l.paced; {
	case r.From() < l.view.Tiered:
	case p.running != nil:
		p.waiting = append(p.waiting, r)
		return
	default:
		p.running = r
	}
	l.output.Reads = append(l.output.Reads, r)
}

// endTurnOf starts the next read, if the one that is done had the turn.
func (l *Leader) endTurnOf(done *Read) {
	p := &l.paced
	if p.running != done {
		return
	}
	for p.running = nil; p.running == nil && len(p.waiting) > 0; {
		next := p.waiting[0]
		p.waiting[0], p.waiting = nil, p.waiting[1:]
		if next.begin != nil {
			next.begin()
		}
		l.readInTurn(next)
	}
}
