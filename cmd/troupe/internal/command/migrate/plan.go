package migrate

import (
	"fmt"
	"strconv"
	"strings"
	"unicode"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/migrate"
	"troupe/gateway/tools/display"
)

const migratePlanHelp = `Show what a migration would copy, what it would leave out, and what it would refuse. The command changes
neither cluster.

It checks the source user's permissions, has the target validate each topic, and lists the settings and ACLs that
cannot be copied and the users to create. It rehearses the last steps of a cut-over, and lists the schemas that
Troupe cannot compile.

Exits with status 1 if the migration would refuse something.`

func migratePlanCommand(s *cli.Session, f *migrateFlags) *cobra.Command {
	command := &cobra.Command{
		Use:   "plan",
		Short: "Show what a migration would copy, change or refuse",
		Long:  migratePlanHelp,
		Example: `  troupe migrate plan --from kafka.properties
  troupe migrate plan --from kafka-1:9092 --topic orders --output json`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if onlySchemas(c) {
				return f.compareOnlySchemas(c, s)
			}
			return f.with(c, s, func(m *migrate.Migration) error {
				plan, err := m.Plan(c.Context())
				if err == nil {
					plan.Schemas, err = f.compareSchemas(c, s, m, &plan.Problems)
				}
				if err != nil {
					return err
				}
				if err := showMigrationPlan(s, plan); err != nil || len(plan.Problems) == 0 {
					return err
				}
				return fmt.Errorf("the plan has %s", display.Plural(int64(len(plan.Problems)), "problem"))
			})
		},
	}
	s.AllFlag(command)
	return command
}

func showMigrationPlan(s *cli.Session, plan *migrate.Plan) error {
	if s.Output == "json" {
		return s.JSON(plan)
	}
	var rows [][]string
	var partitions int64
	for _, t := range plan.Topics {
		size := "-"
		if t.Bytes >= 0 {
			size = display.BytesText(t.Bytes)
		}
		partitions += int64(t.Partitions)
		rows = append(rows, []string{
			t.Name, t.Action, strconv.Itoa(t.Partitions), humanize.Comma(t.Offsets), size, t.Settings["cleanup.policy"],
		})
	}
	titles := []string{"TOPIC", "ACTION", "PARTITIONS", "OFFSETS", "SIZE", "CLEANUP"}
	if err := display.WriteList(s.Out, titles, rows, s.Rows(), "topic"); err != nil {
		return err
	}
	fmt.Fprintf(s.Out, "\n%s with %s, %s, %s to add\n", display.Plural(int64(len(rows)), "topic"),
		display.Plural(partitions, "partition"), display.Plural(int64(plan.Groups), "consumer group"),
		display.Plural(int64(plan.ACLs), "ACL"))
	for _, section := range []struct {
		title string
		lines []string
	}{
		{"Users to create with `troupe user create`, because passwords cannot be copied", plan.Users},
		{"Client quotas to add", plan.Quotas}, {"Not copied", plan.NotCopied}, {"Warnings", plan.Warnings}, {"Problems", plan.Problems},
	} {
		if len(section.lines) == 0 {
			continue
		}
		fmt.Fprintf(s.Hints(s.Out), "\n%s:\n", section.title)
		for _, line := range section.lines[:min(len(section.lines), s.Rows())] {
			if strings.ContainsFunc(line, unicode.IsControl) {
				line = strconv.Quote(line)
			}
			fmt.Fprintf(s.Hints(s.Out), "  %s\n", line)
		}
		if err := display.WriteRest(s.Out, len(section.lines), s.Rows(), "line"); err != nil {
			return err
		}
	}
	return nil
}
