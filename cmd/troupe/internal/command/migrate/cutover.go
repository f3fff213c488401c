package migrate

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/migrate"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/tools/display"
)

const migrateCutoverHelp = `Make mirrored topics writable in the target. Without --topic, it applies to all topics. First stop their
producers, and then the consumers that move with them.

After it has tried step 4 and checked that the fence is safe, the command
  1. denies writes to the topics in the source, if --fence is set (super users bypass that ACL);
  2. copies the remaining records, and waits until no transaction is open and nothing has been written for 10 seconds;
  3. compares the last records of each partition, and all records of compacted topics;
  4. copies group offsets, settings, ACLs and quotas once more, and stops if a group would skip or repeat records;
  5. lists what is not carried over, and opens the topics for writes. This step cannot be undone.

It can be repeated after any failure, and works with or without a "migrate run". Before step 5, --abort removes the
fence. Afterwards, restart the clients with the target's address, and run "troupe restore confirm" to turn on retention.

With --schemas, the command cuts over the schema registry instead: it copies from --from-registry once more, compares,
and lets the target assign IDs. First set the source registry's mode to READONLY.

If the source is lost, --without-source opens the mirrors, or with --schemas the registry. New records and
schemas get offsets and IDs far beyond those that the source may have assigned.

Exits with status 11 if the target lacks records or has other ones.`

type cutoverFlags struct {
	migrate.CutoverOptions
	producersStopped, abort, withoutSource, schemas bool
}

func (o *cutoverFlags) check() error {
	switch stopped := o.Fence || o.producersStopped; {
	case o.abort && (stopped || o.AcceptGaps || o.withoutSource):
		return terminal.Usagef("--abort cannot be combined with --fence, --producers-stopped, --accept-gaps or " +
			"--without-source")
	case o.withoutSource && o.Fence:
		return terminal.Usagef("--without-source cannot be combined with --fence")
	case !stopped && !o.abort && !o.withoutSource:
		return terminal.Usagef("pass --fence to deny writes in the source, or --producers-stopped if you have stopped " +
			"all producers of the topics")
	case o.Quiet < 0 || o.Timeout <= o.Quiet:
		return terminal.Usagef("--quiet-period must not be negative, and --timeout must be longer")
	}
	return nil
}

func migrateCutoverCommand(s *cli.Session, f *migrateFlags) *cobra.Command {
	var o cutoverFlags
	command := &cobra.Command{
		Use:   "cutover",
		Short: "Make mirrored topics writable in the target",
		Long:  migrateCutoverHelp,
		Example: `  troupe migrate cutover --from kafka.properties --topic orders --fence
  troupe migrate cutover --from kafka.properties --topic orders --abort
  troupe migrate cutover --from kafka-1:9092 --producers-stopped
  troupe migrate cutover --without-source`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if o.schemas {
				return f.cutOverSchemas(c, s, &o)
			}
			if err := o.check(); err != nil {
				return err
			}
			ctx := c.Context()
			o.Step = f.line.print
			if o.withoutSource {
				return f.withTarget(c, s, func(m *migrate.Migration) error {
					topics, err := m.Failover(ctx, o.CutoverOptions)
					return showCutover(s, topics, err)
				})
			}
			return f.with(c, s, func(m *migrate.Migration) error {
				if o.abort {
					topics, err := m.Abort(ctx)
					return showAbort(s, topics, err)
				}
				topics, err := m.Cutover(ctx, o.CutoverOptions)
				return showCutover(s, topics, err)
			})
		},
	}
	flags := command.Flags()
	flags.BoolVar(&o.Fence, "fence", false, "add an ACL in the source that denies writes to the topics")
	flags.BoolVar(&o.producersStopped, "producers-stopped", false,
		"confirm that all producers are stopped, in place of --fence")
	flags.BoolVar(&o.abort, "abort", false, "remove the fence of topics that are not cut over")
	flags.BoolVar(&o.AcceptGaps, "accept-gaps", false,
		"cut over although records were lost before they were copied, and skip those that the target rejects")
	flags.BoolVar(&o.AcceptDroppedDenials, "accept-dropped-denials", false,
		"cut over although the target may allow access that the source denies or has revoked")
	flags.BoolVar(&o.withoutSource, "without-source", false, "fail over: open the mirrors without contacting the source")
	flags.BoolVar(&o.schemas, "schemas", false, "cut over the schema registry instead of topics")
	flags.DurationVar(&o.Quiet, "quiet-period", 10*time.Second, "how long the source must have had no writes")
	flags.DurationVar(&o.Timeout, "timeout", 5*time.Minute, "how long to wait for the copy and the quiet period")
	return command
}

// showCutover prints the topics that are cut over, even if others have failed with err.
func showCutover(s *cli.Session, topics []migrate.CutoverTopic, err error) error {
	if s.Output == "json" {
		return cmp.Or(err, s.JSON(map[string]any{
			"cut_over": append([]migrate.CutoverTopic{}, topics...), "problems": lossProblems(err),
		}))
	}
	opened := false
	for _, t := range topics {
		verb := "cut over"
		if opened = opened || !t.Already; t.Already {
			verb = "already cut over:"
		}
		fmt.Fprintf(s.Out, "%s %s (%s)\n", verb, t.Topic, display.Plural(int64(len(t.Ends)), "partition"))
	}
	if opened {
		fmt.Fprintln(s.Hints(s.Out), "Restart the clients with this cluster's address. Retention is suspended until you run "+
			"`troupe restore confirm`.")
	}
	return err
}

// lossProblems returns the problems of a *migrate.LossError, or an empty list.
func lossProblems(err error) []string {
	if loss, ok := errors.AsType[*migrate.LossError](err); ok {
		return loss.Problems
	}
	return []string{}
}

func showAbort(s *cli.Session, unfenced []string, err error) error {
	switch {
	case s.Output == "json":
		return cmp.Or(err, s.JSON(map[string]any{"unfenced": append([]string{}, unfenced...)}))
	case len(unfenced) > 0:
		fmt.Fprintf(s.Out, "removed the fence of %s\n", strings.Join(unfenced, ", "))
	case err == nil:
		fmt.Fprintln(s.Out, "no selected topic is fenced")
	}
	return err
}
