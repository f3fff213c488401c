package migrate

import (
	"context"
	"slices"
	"sync"

	"troupe/gateway/client"
	"troupe/gateway/tools/mirror"
)

// neverCopied lists what stays behind in every migration.
var neverCopied = []string{
	"producer IDs and transactional IDs: restart every client at the cut-over",
	"the transactions in a Flink savepoint: stop the job with a savepoint, cut over, give each exactly-once sink a new " +
		"uid, and resume with execution.state-recovery.ignore-unclaimed-state=true",
}

// omissionLog collects the results of a run's carriers, and stores them for a failover.
type omissionLog struct {
	r        *runner
	carriers int

	mu     sync.Mutex
	latest map[string]mirror.Omissions // by carrier
}

// tasks returns a task for each carrier, and one that stores their results.
func (l *omissionLog) tasks(all []carrier) (tasks []Task) {
	l.carriers = len(all)
	for _, c := range all {
		tasks = append(tasks, Task{"copy " + c.name, c.intervals * l.r.interval, func(ctx context.Context) error {
			o, err := c.carry(ctx, false)
			l.record(c.name, o, err)
			return err
		}})
	}
	return append(tasks, Task{"store what is not copied", l.r.interval, l.store})
}

func (l *omissionLog) record(name string, o mirror.Omissions, err error) {
	for _, line := range slices.Concat(o.Losses, o.Denials) {
		l.r.warnings.once("%s", line)
	}
	for _, line := range o.Notes {
		l.r.warnings.once("not carried over: %s", line)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if err == nil {
		l.latest[name] = o
	} else if isPermanent(err) {
		o = l.latest[name]
		failure := mirror.Omissions{Notes: []string{"recent changes of " + name + ": their copy fails; see its log"}}
		if name == accessCarrier { // they may have revoked access
			failure.Denials, failure.Notes = failure.Notes, nil
		}
		o.Merge(failure)
		l.latest[name] = o
	}
}

// sum also reports whether every carrier has a result.
func (l *omissionLog) sum() (sum mirror.Omissions, complete bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, o := range l.latest {
		sum.Merge(o)
	}
	return sum, len(l.latest) == l.carriers
}

// store writes the omissions to the run's first mirror, and clears those of its other mirrors. The offsets
// follow the copy, so that the group shows no lag.
func (l *omissionLog) store(ctx context.Context) error {
	stored, err := l.r.Target.GroupOffsetsNoWait(ctx, mirror.OmissionsGroup)
	if err != nil {
		return err
	}
	none := mirror.Omissions{}.Metadata()
	wanted := map[string]*client.OffsetCommit{}
	var first *client.OffsetCommit
	l.r.mu.Lock()
	for name, t := range l.r.topics {
		if t.cutover == nil {
			c := &client.OffsetCommit{Topic: name, TopicID: t.targetID, Offset: t.partitions[0].progress.Copied, Metadata: none}
			if wanted[name] = c; first == nil || name < first.Topic {
				first = c
			}
		}
	}
	l.r.mu.Unlock()
	if first == nil {
		return nil
	}
	stored = slices.DeleteFunc(stored, func(o client.GroupOffset) bool { return wanted[o.Topic] == nil })
	sum, complete := l.sum()
	for i := 0; i < len(stored) && !complete; i++ { // what an earlier run has found may still hold
		sum.Merge(mirror.DecodeOmissions(stored[i].Metadata))
	}
	first.Metadata = sum.Metadata()
	var commits []client.OffsetCommit
	if first.Metadata != none && !slices.ContainsFunc(stored, func(o client.GroupOffset) bool { return o.Topic == first.Topic }) {
		commits = append(commits, *first)
	}
	for _, o := range stored {
		if c := wanted[o.Topic]; c.Metadata != o.Metadata || c.Offset > o.Offset {
			commits = append(commits, *c)
		}
	}
	return l.r.commit(ctx, mirror.OmissionsGroup, commits)
}

// storedOmissions returns what runs have stored. Those of a topic that is cut over were accepted then.
func (m *Migration) storedOmissions(ctx context.Context,
	targets map[string]client.ExportedTopic) (sum mirror.Omissions, err error) {
	stored, err := m.Target.GroupOffsetsNoWait(ctx, mirror.OmissionsGroup)
	for _, commit := range stored {
		o := mirror.DecodeOmissions(commit.Metadata)
		if !isMirroring(targets[commit.Topic]) {
			o = mirror.Omissions{Registry: o.Registry}
		}
		sum.Merge(o)
	}
	return sum, err
}
