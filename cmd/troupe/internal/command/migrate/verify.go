package migrate

import (
	"fmt"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/migrate"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/tools/display"
)

const migrateVerifyHelp = `Read the source and the target, and compare the offset, timestamp, key, value and headers of every committed
record that has been copied. Producers and ` + "`troupe migrate run`" + ` can keep running.

The two clusters compact at different times. In a compacted topic, each key must therefore end with the same record
on both sides, or be deleted on both.

It then compares group offsets, ACLs, schemas and queues, and gives a run 10 seconds to copy a difference.

Exits with status 11 if any of them differs, a topic is missing, a partition is stuck, records were deleted in the
source before they were copied, or the source was written to after the cut-over.`

func migrateVerifyCommand(s *cli.Session, f *migrateFlags) *cobra.Command {
	var o migrate.VerifyOptions
	command := &cobra.Command{
		Use:   "verify",
		Short: "Compare the copied records with the source",
		Long:  migrateVerifyHelp,
		Example: `  troupe migrate verify --from kafka.properties
  troupe migrate verify --from kafka.properties --topic orders --last 100000`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if c.Flags().Changed("last") && o.Tail < 1 {
				return terminal.Usagef("--last must be at least 1")
			}
			if onlySchemas(c) {
				return f.compareOnlySchemas(c, s)
			}
			return f.with(c, s, func(m *migrate.Migration) error {
				progress := cli.NewProgress(s.Problems)
				o.Progress = progress.Add
				v, err := m.Verify(c.Context(), o)
				progress.Finish()
				if err == nil {
					v.Schemas, err = f.compareSchemas(c, s, m, &v.Problems)
				}
				if err == nil {
					err = showVerification(s, v)
				}
				if err != nil {
					return err
				}
				return v.Err()
			})
		},
	}
	command.Flags().Int64Var(&o.Tail, "last", 0,
		"compare only the last `N` offsets of each partition, except in compacted topics")
	return command
}

func showVerification(s *cli.Session, v *migrate.Verification) error {
	if s.Output == "json" {
		return s.JSON(v)
	}
	for _, warning := range v.Warnings {
		fmt.Fprintln(s.Problems, "warning: not carried over:", warning)
	}
	var equal, different, lag int64
	for _, p := range v.Partitions {
		equal, different, lag = equal+p.Equal, different+p.Different, lag+p.Lag
	}
	return s.Printf("compared %s: %s equal, %s different, %s not copied yet\n",
		display.Plural(int64(len(v.Partitions)), "partition"), display.Plural(equal, "record"),
		display.Plural(different, "record"), display.Plural(lag, "offset"))
}
