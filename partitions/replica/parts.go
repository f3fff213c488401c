package replica

import "troupe/partitions"

// connect gives each part of a replica its host, and the other parts that it uses.
func (r *Replica) connect(now partitions.Moment) {
	r.reads = Reads{
		replicaState: &r.replicaState, host: r, node: &r.node, follower: &r.followerReads, buffers: &r.buffers,
		role: &r.role, leading: &r.leading, want: &r.reconfiguration.want, aborted: &r.aborted,
		compactor: &r.compactor, tiering: &r.tiering, trimming: &r.trimmer.trimming,
	}
	r.compactor = Compactor{
		replicaState: &r.replicaState, host: r, trimmer: &r.trimmer, retainer: &r.retainer, peers: &r.peers,
		aborted: &r.aborted, store: r.options.Log.Compacted(), manifest: partitions.ManifestOf(r.options.Log),
	}
	r.queues = Queues{replicaState: &r.replicaState, host: r, reads: &r.reads, compactor: &r.compactor, aborted: &r.aborted}
	r.transactions = transactionWriter{replicaState: &r.replicaState, host: r}
	r.tiering = Tiering{replicaState: &r.replicaState, host: r, retainer: &r.retainer, aborted: &r.aborted}
	r.summarizer = summarizer{replicaState: &r.replicaState, store: r.options.Log.Summaries()}
	r.followerReads = followerReads{
		replicaState: &r.replicaState, host: r, reads: &r.reads, compactor: &r.compactor, peers: &r.peers,
		lease: readLease{opened: now.Elapsed, now: now.Elapsed},
	}
	r.choice = leaderChoice{
		replicaState: &r.replicaState, host: r, node: &r.node, peers: &r.peers, want: &r.reconfiguration.want,
	}
	r.logCheck = logCheck{logPoints: logPoints{&r.replicaState, &r.trimmer.trimming}, host: r, node: &r.node, writes: &r.writes}
	r.sleep = Sleeper{
		replicaState: &r.replicaState, host: r, node: &r.node, peers: &r.peers, reads: &r.followerReads,
		checks: &r.logCheck.progress, crash: &r.crash, now: now.Elapsed, lastTick: now.Elapsed,
	}
	r.crash = crashElection{replicaState: &r.replicaState, host: r, node: &r.node, choice: &r.choice}
	r.restored = restoredElection{replicaState: &r.replicaState, want: &r.reconfiguration.want, pending: r.options.Restored != nil}
	r.trimmer = trimmer{
		replicaState: &r.replicaState, host: r, checkpoint: &r.checkpoint, compactor: &r.compactor, peers: &r.peers,
		summarizer: &r.summarizer, tiering: &r.tiering, writes: &r.writes, aborted: &r.aborted,
	}
	r.retainer = retainer{
		replicaState: &r.replicaState, host: r, compactor: &r.compactor, leading: &r.leading, node: &r.node,
		trimmer: &r.trimmer, queues: &r.queues, reads: &r.reads, clock: &r.clock,
	}
	r.reconfiguration = reconfiguration{
		replicaState: &r.replicaState, host: r, node: &r.node, leading: &r.leading, choice: &r.choice,
		compactor: &r.compactor, leader: &r.leader, peers: &r.peers, restored: &r.restored, trimming: &r.trimmer.trimming,
	}
}
