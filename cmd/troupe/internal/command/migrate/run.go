package migrate

import (
	"cmp"
	"encoding/json"
	"fmt"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/migrate"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/tools/display"
)

const migrateRunHelp = `Copy the source's topics and keep following them, until interrupted. New topics and partitions, log start offsets,
topic settings, group offsets and ACLs are followed too. Nothing is written to the source, and no topic is deleted
when the source deletes it. Copied ACLs and users are deleted when the source deletes them, until the cut-over.

Failures of either cluster are retried. After any interruption, run the same command again. For a large cluster,
run several processes with different --topic flags.

A group's offsets follow the source until it commits in the target. From then on it is never rewound, unless you
pass --reset-group once.

Losses are reported at once, with their partitions and offsets, and make the exit status 11:
  - If the source deletes records before they are copied, the copy continues after the gap.
  - If the source loses records that were copied, the topic stops until you pass --recopy once.
  - If the target rejects a record, its partition stops until you pass --accept-gaps.
  - If a topic is written in the source after its cut-over, the command exits.

With --output json, the status is printed as one line of JSON every 10 seconds, and at the end.`

func migrateRunCommand(s *cli.Session, f *migrateFlags) *cobra.Command {
	var o migrate.RunOptions
	var rate, metricsAddress string
	command := &cobra.Command{
		Use:   "run",
		Short: "Copy the source and keep following it",
		Long:  migrateRunHelp,
		Example: `  troupe migrate run --from kafka-1:9092
  troupe migrate run --from kafka.properties --exclude-topic logs --rate 50MiB --metrics 127.0.0.1:9650
  troupe migrate run --from kafka.properties --recopy orders`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) (err error) {
			if o.Rate, err = cli.ParseRate(rate); err != nil {
				return err
			}
			report := &migrateReport{Session: s, line: &f.line, began: time.Now()}
			if metricsAddress != "" {
				stop, err := cli.ServeMetrics(metricsAddress, report.metrics.Handler())
				if err != nil {
					return err
				}
				defer stop()
			}
			if onlySchemas(c) {
				return f.runOnlySchemas(c, report, o.UntilCaughtUp)
			}
			return f.with(c, s, func(m *migrate.Migration) error {
				o.Report = report.update
				status, err := f.runWithSchemas(c.Context(), m, o)
				if status == nil {
					return err
				}
				return cmp.Or(err, report.finish(status))
			})
		},
	}
	flags := command.Flags()
	flags.StringVar(&rate, "rate", "", "max throughput in bytes per second, such as 50MiB (default: no limit)")
	flags.StringVar(&metricsAddress, "metrics", "", "serve Prometheus metrics at http://`HOST:PORT`/metrics")
	flags.BoolVar(&o.UntilCaughtUp, "until-caught-up", false, "exit once the records that exist now are copied")
	flags.BoolVar(&o.SkipRejected, "accept-gaps", false, "skip and report the records that the target rejects")
	flags.StringSliceVar(&o.Recopy, "recopy", nil,
		"first delete the mirror of this `TOPIC`, with its group offsets in the target, and copy it again (repeatable)")
	flags.StringArrayVar(&o.ResetGroups, "reset-group", nil,
		"copy the offsets of this `GROUP` even if it has committed others in the target (repeatable)")
	return command
}

// migrateReport shows the progress of a run.
type migrateReport struct {
	*cli.Session
	line    *statusLine
	metrics migrate.Metrics

	began, shown time.Time
	shownBytes   int64
}

func (r *migrateReport) update(status *migrate.Status) {
	r.metrics.Update(status)
	now := time.Now()
	elapsed := now.Sub(cmp.Or(r.shown, r.began))
	live := r.Output != "json" && terminal.IsTerminal(r.Problems)
	if !live && elapsed < cli.PlainInterval {
		return
	}
	perSecond := int64(float64(status.Copied.Bytes-r.shownBytes) / max(elapsed.Seconds(), 1e-3))
	r.shown, r.shownBytes = now, status.Copied.Bytes
	switch text := migrateProgressText(status, perSecond, now); {
	case r.Output == "json":
		_ = json.NewEncoder(r.Out).Encode(status) // the copy goes on without a reader; finish reports the error
	case live:
		r.line.show(text)
	default:
		r.line.print(text)
	}
}

func migrateProgressText(status *migrate.Status, perSecond int64, now time.Time) string {
	var lag int64
	var age, silence time.Duration
	var blocked int
	for _, t := range status.Topics {
		if t.State != migrate.StateMirroring {
			continue
		}
		summary := t.Summary(now)
		lag, age, blocked = lag+t.Lag, max(age, summary.Age), blocked+summary.Blocked
		if !summary.Updated.IsZero() {
			silence = max(silence, now.Sub(summary.Updated))
		}
	}
	text := fmt.Sprintf("%s, %s: copied %s, %s/s, lag %s", display.Plural(int64(len(status.Topics)), "topic"),
		display.Plural(int64(status.Copied.Groups), "group"), display.BytesText(status.Copied.Bytes),
		display.BytesText(perSecond), humanize.Comma(lag))
	if age > 0 {
		text += " (" + cli.DurationText(age) + ")"
	}
	if blocked > 0 {
		text += fmt.Sprintf(", %d behind a transaction", blocked)
	}
	if silence > cli.PlainInterval {
		text += ", no response from the source for " + cli.DurationText(silence)
	}
	if n := len(status.Problems); n > 0 {
		text += ", " + display.Plural(int64(n), "problem")
	}
	return text
}

func (r *migrateReport) finish(status *migrate.Status) error {
	r.line.show("")
	if r.Output == "json" {
		return json.NewEncoder(r.Out).Encode(status)
	}
	if status.Schemas != nil {
		status.Schemas.Warnings = nil // they were printed
		if err := showSchemas(r.Session, status.Schemas); err != nil {
			return err
		}
	}
	var lag int64
	for _, t := range status.Topics {
		lag += t.Lag
	}
	_, err := fmt.Fprintf(r.Out, "copied %s\n%s, %s, lag %s\n",
		cli.RateText(status.Copied.Records, status.Copied.Bytes, time.Since(r.began)),
		display.Plural(int64(len(status.Topics)), "topic"), display.Plural(int64(status.Copied.Groups), "group"),
		humanize.Comma(lag))
	return err
}
