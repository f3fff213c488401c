package actors

import (
	"errors"
	"strings"

	"troupe/actors/internal/env"
	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

// Reports from storage to its partition. They carry the number of their instance.
type (
	opened struct {
		instance uint64
		current  *replicaInstance // nil if err is set
		err      error
	}
	persisted struct {
		instance uint64
		through  uint64
		entries  bool // it wrote entries, not only a vote or a commit index
	}
	saved struct {
		instance uint64
		index    id.Index
	}
	trimmed struct {
		instance uint64
		trim     *replica.Trim
		base     *partitions.Checkpoint // the former one if err is set
		err      error
	}
	rested struct {
		instance uint64
	}
	// postponed returns a request that failed because the disk was full, and must be submitted again.
	postponed struct {
		instance uint64
		request  any
	}
	failed struct {
		instance uint64
		err      error
	}
	closed struct {
		instance uint64
	}
	removed struct {
		err error
	}
)

// retryStorage carries a postponed request when it is due again.
type retryStorage struct {
	unlogged
	request any
}

// storageReported handles the report of a storage request. It ignores those of earlier
// instances, and other messages.
func (p *partition) storageReported(report any) {
	switch m := report.(type) {
	case opened:
		p.opened(m)
	case closed:
		p.logClosed(m)
	case removed:
		p.removed(m)
	case persisted:
		p.persisted(m)
	case saved:
		if m.instance == p.instance && p.running() {
			p.saving--
			p.current.replica.CheckpointSaved(m.index)
		}
	case trimmed:
		if m.instance == p.instance && p.running() {
			p.trimmed(m)
		}
	case rested:
		if m.instance == p.instance && p.running() {
			p.current.replica.Rest()
		}
	case postponed:
		if m.instance == p.instance && p.running() {
			p.sendAfter(p.limits.SpaceEvery, p.self, retryStorage{request: m.request})
		}
	case failed:
		if m.instance == p.instance {
			p.fail(m.err)
		}
	}
}

func (p *partition) persisted(m persisted) {
	if m.instance == p.instance && p.running() {
		p.current.replica.Persisted(m.through)
		if m.entries {
			p.written()
		}
	}
}

// saveSummaries stores the summaries of segments. Nothing waits for that.
func (p *partition) saveSummaries(all []partitions.Summary) {
	p.runJob(env.WorkBackground, "save summaries", func(j env.Job) error {
		for _, s := range all {
			j.Log.Summaries().Save(s)
		}
		return nil
	}, func(error) {})
}

// prepareTrim finds the new base of a trim, so that appends need not wait for that. After an error,
// storage tries again and reports it.
func (p *partition) prepareTrim(t *replica.Trim) {
	p.runJob(env.WorkCompact, "prepare trim", func(j env.Job) error {
		_, err := t.Prepare(j.Log)
		return err
	}, func(error) {
		if p.running() {
			p.storeTrim(t)
		}
	})
}

// trimmed handles the result of a trim. After an error that may pass, the trim stays pending and is
// repeated, because an idle partition would not request another.
func (p *partition) trimmed(m trimmed) {
	const problem = "serving, but cannot remove its oldest records from disk"
	if errors.Is(m.err, partitions.ErrDamaged) {
		p.reportProblem(problem + ": " + m.err.Error())
		p.current.replica.Trimmed(m.base)
		return
	}
	p.reportAttempt(problem+", and will retry: ", m.err)
	if m.err == nil {
		p.current.replica.Trimmed(m.base)
		return
	}
	if !strings.HasPrefix(p.readProblem(), problem) { // another problem hides this one
		p.log.Warn("cannot remove the oldest records from disk; will retry",
			"partition", p.title(p.partition), "replica", uint64(p.replica), "error", m.err, "next", "check the disk")
	}
	p.after(p.limits.RestartDelayMost, func() {
		if p.running() {
			p.storeTrim(m.trim)
		}
	})
}

// reportAttempt publishes the error of work that is retried, after a prefix that names the work. A nil
// error clears that problem. Other problems are neither replaced nor cleared.
func (p *partition) reportAttempt(prefix string, err error) {
	switch was := p.readProblem(); {
	case err != nil && was == "":
		p.reportProblem(prefix + err.Error())
	case err == nil && strings.HasPrefix(was, prefix):
		p.reportProblem(p.checkpointProblem())
	}
}
