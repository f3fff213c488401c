package migrate

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/migrate"
	"troupe/gateway/tools/display"
)

const migrateStatusHelp = `Show each topic's state, its lag in offsets, the age of its oldest uncopied record, and the open transactions
that hold up the copy. Without --from, the source's offsets are those that "migrate run" has last stored. With
it, the command also lists the groups whose offsets differ.

States:
  pending    The topic has no mirror yet.
  refused    It cannot be mirrored, for example because the name is taken.
  mirroring  A run is copying it.
  paused     No run has reported on it for 30 seconds.
  diverged   The source has lost records that were copied. See "migrate run --recopy".
  deleted    The source no longer has it.
  cut-over   It accepts writes in the target.

Exits with status 11 for a gap, a truncation, a write to the source after a cut-over, a refused topic, or a group
whose offsets cannot be copied.`

func migrateStatusCommand(s *cli.Session, f *migrateFlags) *cobra.Command {
	var partitions bool
	command := &cobra.Command{
		Use:   "status",
		Short: "Show the state and lag of the copied topics",
		Long:  migrateStatusHelp,
		Example: `  troupe migrate status --from kafka.properties
  troupe migrate status --topic orders --partitions`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if onlySchemas(c) {
				return f.compareOnlySchemas(c, s)
			}
			with := f.with
			if !c.Flags().Changed("from") {
				with = f.withTarget
			}
			return with(c, s, func(m *migrate.Migration) error {
				status, err := m.Status(c.Context())
				if err == nil && m.Source != nil {
					m.CompareGroups(c.Context(), status)
				}
				if err == nil {
					status.Schemas, err = f.compareSchemas(c, s, m, &status.Problems)
				}
				if err != nil {
					return err
				}
				return cmp.Or(showMigration(s, status, partitions), status.Err())
			})
		},
	}
	command.Flags().BoolVar(&partitions, "partitions", false, "show each partition")
	return command
}

func showMigration(s *cli.Session, status *migrate.Status, partitions bool) error {
	if s.Output == "json" {
		return s.JSON(status)
	} else if len(status.Topics) == 0 {
		return s.Printf("no topic is being migrated; start with `troupe migrate run`\n")
	}
	var rows [][]string
	var notes strings.Builder
	now := time.Now()
	for _, t := range status.Topics {
		if t.Fenced && t.State != migrate.StateCutOver {
			fmt.Fprintf(&notes, "%s is fenced in the source; finish with `troupe migrate cutover`, or undo it with --abort\n",
				t.Topic)
		}
		if !partitions || len(t.Partitions) == 0 {
			rows = append(rows, migrationRow(t, partitions, now))
		}
		for i, p := range t.Partitions {
			if p.Blocked {
				fmt.Fprintf(&notes, "%s/%d waits at offset %d for an open transaction (%s)\n", t.Topic, p.Partition, p.Copied,
					cmp.Or(p.Transaction, "producer unknown"))
			}
			if partitions {
				one := migrate.TopicStatus{Topic: t.Topic, State: t.State, Lag: p.Lag, Partitions: t.Partitions[i : i+1]}
				rows = append(rows, migrationRow(one, true, now))
			}
		}
	}
	const maxNotes = 20
	differences := status.Notes()
	for _, line := range differences[:min(len(differences), maxNotes)] {
		fmt.Fprintln(&notes, line)
	}
	if rest := len(differences) - maxNotes; rest > 0 {
		fmt.Fprintf(&notes, "and %d more; use --output json to list all\n", rest)
	}
	titles := []string{"TOPIC", "PARTITIONS", "STATE", "COPIED", "SOURCE END", "LAG", "OLDEST UNCOPIED"}
	if partitions {
		titles[1] = "PARTITION"
	}
	if err := display.WriteTable(s.Out, titles, rows); err != nil {
		return err
	}
	_, err := fmt.Fprint(s.Hints(s.Out), notes.String())
	return err
}

// migrationRow sums up the partitions of a topic. If numbered is set, t has only one.
func migrationRow(t migrate.TopicStatus, numbered bool, now time.Time) []string {
	if len(t.Partitions) == 0 {
		return []string{t.Topic, "-", t.State, "-", "-", "-", "-"}
	}
	var copied, end int64
	for _, p := range t.Partitions {
		copied, end = copied+int64(p.Copied), end+int64(p.SourceEnd)
	}
	second, age := len(t.Partitions), "-"
	if numbered {
		second = int(t.Partitions[0].Partition)
	}
	if d := t.Summary(now).Age; d > 0 {
		age = cli.DurationText(d)
	}
	return []string{
		t.Topic, strconv.Itoa(second), t.State, humanize.Comma(copied), humanize.Comma(end), humanize.Comma(t.Lag), age,
	}
}
