package backup

import (
	"context"
	"fmt"
	"time"

	"troupe/cmd/troupe/backup"
	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/gateway/client"
)

// restoreGroup runs restore --group.
func restoreGroup(ctx context.Context, s *cli.Session, broker *client.Client, m *backup.Manifest, group string,
	o backup.RestoreOptions) error {
	if err := view.RejectQueue(ctx, broker, group, "reset"); err != nil {
		return err
	}
	offsets, err := backup.RestoreGroup(ctx, broker, m, group, o)
	if err != nil {
		return explainBackup(ctx, err)
	}
	if s.Output == "json" {
		return s.JSON(map[string]any{"backup": summarizeBackup(m), "dry_run": o.DryRun, "group": group, "offsets": offsets})
	}
	verb := "restored"
	if o.DryRun {
		verb = "would restore"
	}
	fmt.Fprintf(s.Out, "%s group %s from backup %d, taken at %s\n\n", verb, view.Printable(group), m.Number,
		m.Started.Format(time.RFC3339))
	var table [][]string
	for _, p := range offsets {
		table = append(table, []string{p.Topic, fmt.Sprint(p.Partition), fmt.Sprint(int64(p.Offset))})
	}
	return s.Table([]string{"TOPIC", "PARTITION", "OFFSET"}, table)
}
