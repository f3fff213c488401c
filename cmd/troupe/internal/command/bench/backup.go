package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"troupe/cmd/troupe/bench/experiment"
	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/tools/display"
)

func benchBackupCommand(s *cli.Session) *cobra.Command {
	var flags fillFlags
	var rounds int
	var to string
	command := &cobra.Command{
		Use:   "backup",
		Short: "Compare backup throughput with consume throughput",
		Long: `Start a temporary broker on this machine and fill a topic. Each round consumes the topic and then
takes a full backup. Finally, the benchmark adds 1% more records and takes an incremental backup.

A backup cannot be faster than its disk, so the disk's write throughput is measured too.`,
		Example: "  troupe bench backup --bytes 1GB --in /var/lib",
		Args:    cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if rounds < 1 {
				return terminal.Usagef("invalid value %d for --rounds: must be at least 1", rounds)
			}
			return benchBackup(c.Context(), s, flags, rounds, to)
		},
	}
	flags.add(command, "10GB", 6)
	command.Flags().IntVar(&rounds, "rounds", 3, "number of rounds")
	command.Flags().StringVar(&to, "to", "", "parent directory for the backup (default: next to the broker's data)")
	return command
}

// BackupResults is the report of `troupe bench backup`.
type BackupResults struct {
	Disk        experiment.Transfer   `json:"disk"`
	Consume     []experiment.Transfer `json:"consume"`
	Backup      []experiment.Transfer `json:"backup"`
	Added       int64                 `json:"added_records"`
	Incremental experiment.Transfer   `json:"incremental"`
}

func benchBackup(ctx context.Context, s *cli.Session, flags fillFlags, rounds int, to string) (err error) {
	own, err := fill(ctx, s, flags)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, own.Remove()) }()
	parent, err := os.MkdirTemp(cmp.Or(to, own.Temporary), "troupe-bench-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(parent)
	dir := filepath.Join(parent, "backup")
	var r BackupResults
	if r.Disk, err = experiment.WriteFile(parent, min(own.Written, 2_000_000)); err != nil {
		return err
	}
	for range rounds {
		if err := os.RemoveAll(dir); err != nil {
			return err
		}
		consumed, err := own.Consume(ctx)
		if err != nil {
			return err
		}
		copied, err := own.Backup(ctx, dir)
		if err != nil {
			return err
		}
		r.Consume, r.Backup = append(r.Consume, consumed), append(r.Backup, copied)
	}
	r.Added = max(own.Written/100, 1)
	if err := own.Fill(ctx, r.Added*experiment.RecordBytes); err != nil {
		return err
	}
	if r.Incremental, err = own.Backup(ctx, dir); err != nil {
		return err
	}
	return showBackupResults(s, r)
}

func showBackupResults(s *cli.Session, r BackupResults) error {
	if s.Output == "json" {
		return s.JSON(r)
	}
	rate := func(t experiment.Transfer) float64 { return float64(t.Records) * experiment.RecordBytes / t.Seconds }
	var rows [][]string
	for i, b := range r.Backup {
		c := r.Consume[i]
		rows = append(rows, []string{fmt.Sprint(i + 1), display.BytesText(int64(rate(c))) + "/s",
			display.BytesText(int64(rate(b))) + "/s", fmt.Sprintf("%.2f", rate(b)/rate(c)), display.BytesText(b.PeakBytes)})
	}
	err := s.Table([]string{"ROUND", "CONSUME", "BACKUP", "BACKUP/CONSUME", "BACKUP MEMORY"}, rows)
	fmt.Fprintf(s.Out, "\nwrite throughput of the backup disk (one file, with fsync): %s/s\n",
		display.BytesText(int64(rate(r.Disk))))
	fmt.Fprintf(s.Out, "after %s more records were produced, the next backup copied %s records in %.2f s\n",
		humanize.Comma(r.Added), humanize.Comma(r.Incremental.Records), r.Incremental.Seconds)
	return err
}
