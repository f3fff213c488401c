package backup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"troupe/cmd/troupe/backup"
	"troupe/cmd/troupe/config"
	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/schedule"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/tools/display"
)

// minBackupInterval is the lowest value of --every.
const minBackupInterval = time.Second

// scheduledBackup is the state of `troupe backup --every`.
type scheduledBackup struct {
	*backupJob
	metrics *schedule.Metrics
	last    backupRun
	// successKnown is set once the metrics have the time of the destination's last complete backup.
	successKnown bool
}

// repeat makes backups until the context ends. It fails only before the first one.
func (j *backupJob) repeat(ctx context.Context, interval, metricsAddress string) error {
	every, err := config.ParseDuration(interval)
	if err != nil || every < minBackupInterval {
		return terminal.Usagef("invalid value %q for --every: must be a duration of at least %v, such as 5m or 24h",
			interval, minBackupInterval)
	}
	if _, err := j.Identify(ctx); err != nil {
		return err
	}
	if _, err := cli.BrokerAddresses(j.Broker); err != nil {
		return err
	}
	b := &scheduledBackup{backupJob: j, metrics: schedule.NewMetrics(j.location.name, j.options.Selection.String(), every)}
	if metricsAddress != "" {
		stop, err := cli.ServeMetrics(metricsAddress, b.metrics.Handler())
		if err != nil {
			return err
		}
		defer stop()
	}
	fmt.Fprintf(j.Problems, "backing up to %s every %s, until interrupted\n", j.location.name, interval)
	scheduler := schedule.Scheduler{Every: every, Clock: schedule.SystemClock{}, Backup: b.backUp, Finished: b.report}
	scheduler.Run(ctx)
	return nil
}

func (b *scheduledBackup) backUp(ctx context.Context) schedule.Outcome {
	// Without this, a restart during an outage of the cluster would report that no backup exists.
	if !b.successKnown {
		if started, err := b.directory.LastComplete(ctx, b.options.Selection); err == nil {
			b.metrics.SetLastSuccess(started)
			b.successKnown = true
		}
	}
	r := b.run(ctx)
	if b.User != nil && b.User.Operator() {
		b.User = nil // the next run reads the secret file again, in case it was rotated
	}
	if ctx.Err() != nil && !r.damaged() {
		r.pruneErr, r.metricsErr = nil, nil // they were interrupted
	}
	b.last = r
	o := schedule.Outcome{Result: schedule.Failed, CopiedBytes: r.copied.Bytes, PruneFailed: r.pruneErr != nil}
	if r.err != nil {
		b.last.err = cli.Explain(explainBackup(ctx, r.err), b.Broker)
		return o
	}
	m := r.manifest
	o.Started, o.SizeBytes, o.OmittedRanges = m.Started, backup.TotalsOf(m.Topics).Bytes, len(m.Omissions())
	switch {
	case o.OmittedRanges > 0:
		o.Result = schedule.Incomplete
	case r.damaged():
		o.Result, b.successKnown = schedule.Damaged, true
	default:
		o.Result, b.successKnown = schedule.Complete, true
	}
	return o
}

// Event is a line of JSON output about a scheduled run.
type Event struct {
	Time      time.Time       `json:"time"`
	Result    schedule.Result `json:"result"`
	Directory string          `json:"directory"`
	Backup    *Summary        `json:"backup,omitempty"`
	Copied    transferred     `json:"copied"`
	Pruned    *backup.Pruned  `json:"pruned,omitempty"`
	Error     string          `json:"error,omitempty"`
	Next      time.Time       `json:"next"`
}

// report records the last run in the metrics, and prints it. Backups go on if the output fails.
func (b *scheduledBackup) report(o schedule.Outcome, took, wait time.Duration) {
	b.metrics.Record(o, took)
	r, now := b.last, time.Now().UTC().Truncate(time.Second)
	e := Event{Time: now, Result: o.Result, Directory: b.location.name, Copied: r.copied, Pruned: r.pruned,
		Next: now.Add(wait).Round(time.Second)}
	var incomplete error
	if r.manifest != nil {
		e.Backup = new(summarizeBackup(r.manifest))
		incomplete = e.Backup.err()
	}
	if err := errors.Join(r.err, incomplete, r.pruneErr, r.metricsErr); err != nil {
		e.Error = err.Error()
	}
	if b.Output == "json" {
		_ = json.NewEncoder(b.Out).Encode(e)
		return
	}
	stamp := now.Format(time.RFC3339)
	if e.Backup == nil {
		fmt.Fprintf(b.Problems, "%s backup failed, retrying in %v: %s\n", stamp, wait, cli.OneLine(r.err))
		return
	}
	line := fmt.Sprintf("%s created backup %d in %s: %s, %s; copied %s, %s", stamp, e.Backup.Number, cli.DurationText(took),
		display.Plural(int64(e.Backup.Topics), "topic"), display.BytesText(e.Backup.Bytes),
		display.Plural(r.copied.Records, "record"), display.BytesText(r.copied.Bytes))
	if r.pruned != nil && *r.pruned != (backup.Pruned{}) {
		line += "; " + prunedText(*r.pruned)
	}
	fmt.Fprintln(b.Out, line)
	if e.Error != "" {
		fmt.Fprintln(b.Problems, stamp, e.Error)
	}
}
