package actors

import (
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"

	"troupe/actors/internal/env"
	"troupe/partitions/id"
)

// divergedLogs sets aside the logs that conflict with the cluster's, and reports them until the operator
// has removed them. It is safe for concurrent use.
type divergedLogs struct {
	*shared

	paths   atomic.Pointer[[]string] // as last listed; nil before the first listing
	listing sync.Mutex               // orders the listings, so that the last one is stored
	queued  atomic.Bool              // a job will list them
}

// keep removes a replica but keeps its log. It runs on the pool.
func (d *divergedLogs) keep(p id.Partition, r id.Replica) error {
	path, err := d.seams.Disk.KeepDiverged(p, r, d.seams.Clock.Now().Time)
	if path != "" {
		d.log.Warn("set aside a diverged replica; it may have the only copy of some records",
			"partition", d.title(p), "directory", path,
			"next", "read it with `troupe log dump DIRECTORY --values`, and then see `troupe log aside delete --help`")
		d.listing.Lock()
		defer d.listing.Unlock()
		var paths []string
		if known := d.paths.Load(); known != nil {
			paths = *known
		}
		if !slices.Contains(paths, path) { // a listing may have found it first
			d.paths.Store(new(append(paths, path)))
		}
	}
	return err
}

// refreshSoon starts a job that lists the logs, unless there is one or no log is kept.
func (d *divergedLogs) refreshSoon() {
	if known := d.paths.Load(); known != nil && len(*known) == 0 || d.queued.Swap(true) {
		return
	}
	d.seams.Pool.Run(env.WorkOpen, func() {
		defer d.queued.Store(false)
		defer d.RecoverPanic("diverged logs", func(error) {})
		d.listing.Lock()
		defer d.listing.Unlock()
		if paths, err := d.seams.Disk.Diverged(); err == nil {
			d.paths.Store(&paths)
		}
	})
}

// divergenceProblems describes this broker's logs that are set aside, and the conflicts that prevent an
// election.
func (n *Node) divergenceProblems() (all []string) {
	if paths := n.shared.diverged.paths.Load(); paths != nil && len(*paths) > 0 {
		all = append(all, fmt.Sprintf("diverged logs are set aside (%d, including %s), and may have the only copy of "+
			"some records; find the logs with `troupe log aside list`, save the records with `troupe log dump`, "+
			"then delete the logs with `troupe log aside delete`",
			len(*paths), filepath.Dir((*paths)[0])))
	}
	v, count, example := n.routing.published.Load(), 0, ""
	for _, a := range v.liveAddresses() {
		if rival := id.Node(a.rival.Load()); rival != 0 && a.leaderless(n.shared.seams.Clock.Now().Elapsed) {
			count, example = count+1, fmt.Sprintf("%s on broker %v", v.title(a), rival)
		}
	}
	if count > 0 {
		all = append(all, fmt.Sprintf("%s cannot elect a leader, because committed entries differ from another "+
			"replica's (%s); start all brokers; if one is lost, stop the broker whose records you give up, and "+
			"see `troupe partition recover --help`", partitionCount(count), example))
	}
	return all
}
