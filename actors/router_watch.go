package actors

import (
	"sync"
	"time"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

// Watch returns a partition's bounds if it is led here, without a turn of its actor. It arranges one
// call of o.Changed when the bounds change, the replica here starts or stops serving, or a higher
// term becomes known. That call precedes every response that shows the change. It may still come
// shortly after cancel. Neither Watch nor cancel calls o.
func (r *Router) Watch(p id.Partition, o partitions.Observer) (bounds partitions.Bounds, local bool, cancel func()) {
	return r.watch(p, o, false)
}

func (r *Router) watch(p id.Partition, o partitions.Observer, follower bool) (bounds partitions.Bounds, local bool, cancel func()) {
	a := r.find(p)
	var route *route
	if a != nil {
		route = a.route
	} else {
		route = r.shared.leaders.route(p)
	}
	list := &route.watches
	list.mu.Lock()
	defer list.mu.Unlock()
	if a != nil && a.served.ok && uint64(a.served.Term) >= route.seen.Load() {
		bounds, local = a.served.Bounds, true
	} else if follower && a.following() && uint64(a.follower.served.Term) >= route.seen.Load() {
		bounds, local = a.follower.served.Bounds, true
		a.follower.watched.Store(true)
	}
	w := &watch{list: list, observer: o, index: len(list.all), local: local, follower: follower}
	list.all = append(list.all, w)
	return bounds, local, w.cancel
}

// Timer is After with a function that cancels the call.
func (r *Router) Timer(d time.Duration, f func()) (cancel func()) {
	return r.shared.seams.Clock.After(d, f)
}

// servedBounds are the bounds that a replica has published. They are zero unless it serves fetches.
type servedBounds struct {
	partitions.Bounds
	ok bool
}

// watchList holds the observers of one partition. A change removes them all, so a consumer that has
// stopped fetching costs one call, however much is produced.
//
// No wake-up is lost: Watch reads the state and registers under mu, and whatever changes the state
// calls notify afterwards.
type watchList struct {
	mu  sync.Mutex
	all []*watch
}

type watch struct {
	list     *watchList
	observer partitions.Observer
	index    int  // in list.all; -1 once it is removed
	local    bool // the partition was served here when it was registered
	follower bool // it also observes the bounds of a follower
}

func (w *watch) cancel() {
	l := w.list
	l.mu.Lock()
	defer l.mu.Unlock()
	if w.index < 0 {
		return
	}
	last := len(l.all) - 1
	l.all[w.index], l.all[last].index = l.all[last], w.index
	l.all[last] = nil
	l.all, w.index = l.all[:last], -1
}

// notify removes all observers and calls them.
func (l *watchList) notify() {
	l.mu.Lock()
	all := l.all
	l.all = nil
	for _, w := range all {
		w.index = -1
	}
	l.mu.Unlock()
	callObservers(all)
}

// notifyFollowers is notify for the observers of a follower's bounds.
func (l *watchList) notifyFollowers() {
	var removed []*watch
	l.mu.Lock()
	kept := l.all[:0]
	for _, w := range l.all {
		if w.follower {
			w.index, removed = -1, append(removed, w)
		} else {
			w.index, kept = len(kept), append(kept, w)
		}
	}
	clear(l.all[len(kept):])
	l.all = kept
	l.mu.Unlock()
	callObservers(removed)
}

// callObservers calls every observer even if one panics. The others would keep outdated bounds.
func callObservers(all []*watch) {
	defer func() {
		if len(all) > 0 {
			callObservers(all)
		}
	}()
	for len(all) > 0 {
		w := all[0]
		all = all[1:]
		w.observer.Changed()
	}
}

// waiting returns how many fetches wait on the published bounds.
func (l *watchList) waiting() (n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, w := range l.all {
		if w.local && w.observer.Waiting() {
			n++
		}
	}
	return n
}

// publishBounds makes the replica's state visible to Watch. It must be called before anything shows
// that state to a client, or a fetch could miss a record that was acknowledged.
func (p *partition) publishBounds() {
	var (
		now     servedBounds
		replica *replica.Replica
	)
	if p.phase == phaseServing && !p.leaving() && !p.deleted.Load() {
		replica = p.current.replica
		now.Bounds, now.ok = replica.Reads().ServedBounds()
	}
	p.address.publish(now)
	p.address.publishFollower(replica)
}

// publish may only be called by the partition's actor, which therefore reads served without a lock.
func (a *address) publish(now servedBounds) {
	if now == a.served {
		return
	}
	a.route.watches.mu.Lock()
	a.served = now
	a.route.watches.mu.Unlock()
	a.route.watches.notify()
}
