package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"troupe/cmd/troupe/backup"
	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/tools/display"
)

// backupRequestTimeout is how long a backup or restore retries a request, for example during a failover.
const backupRequestTimeout = time.Minute

// transferFlags adds the flags that backup and restore share.
func transferFlags(command *cobra.Command, topics *backup.Selection, rate *string) {
	flags := command.Flags()
	flags.StringSliceVar(&topics.Topics, "topic", nil, "include only this `TOPIC` (repeatable)")
	flags.StringSliceVar(&topics.Exclude, "exclude-topic", nil, "leave out this `TOPIC` (repeatable)")
	flags.StringVar(rate, "rate", "", "max throughput in bytes per second, such as 50MiB (default: no limit)")
}

// explainBackup adds the remedy to errors that backup and restore share.
func explainBackup(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return errors.New("interrupted; run the same command again to resume")
	}
	return err
}

// Summary describes a backup in JSON output.
type Summary struct {
	Number  int       `json:"number"`
	Cluster string    `json:"cluster"`
	Started time.Time `json:"started"`
	Topics  int       `json:"topics"`
	Groups  int       `json:"groups"`
	Queues  int       `json:"queues,omitempty"`
	Users   int       `json:"users"`
	ACLs    int       `json:"acls"`
	Quotas  int       `json:"quotas,omitempty"`
	// SchemaVersions counts the versions of all subjects.
	SchemaVersions int `json:"schema_versions,omitempty"`
	backup.Totals
	Incomplete bool              `json:"incomplete"`
	Omissions  []backup.Omission `json:"omissions,omitempty"`
}

func (b Summary) status() string {
	if b.Incomplete {
		return "incomplete"
	}
	return "complete"
}

// err returns an error if the backup lacks acknowledged records.
func (b Summary) err() error {
	if !b.Incomplete {
		return nil
	}
	text := fmt.Sprintf("backup %d is incomplete: it can be restored, but it lacks acknowledged records", b.Number)
	for _, o := range b.Omissions {
		text += "\n  " + o.String()
	}
	return cli.Exitf(cli.ExitIncomplete, "%s", text)
}

func summarizeBackup(m *backup.Manifest) Summary {
	omissions := m.Omissions()
	return Summary{
		Number: m.Number, Cluster: m.Cluster, Started: m.Started, Totals: backup.TotalsOf(m.Topics),
		Topics: len(m.Topics), Users: len(m.Users), ACLs: len(m.ACLs), Quotas: len(m.Quotas), SchemaVersions: m.SchemaVersions(),
		Groups: backup.CountGroups(m.Groups, m.Queues), Queues: backup.CountQueues(m.Queues),
		Incomplete: len(omissions) > 0, Omissions: omissions,
	}
}

// groupsAndQueues counts both for a summary. It mentions queues only if there are any.
func groupsAndQueues(groups, queues int) string {
	text := display.Plural(int64(groups), "group")
	if queues > 0 {
		text += ", " + display.Plural(int64(queues), "queue")
	}
	return text
}

// andAny continues a summary with a count, unless it is 0.
func andAny(n int, thing string) string {
	if n == 0 {
		return ""
	}
	return ", " + display.Plural(int64(n), thing)
}

// showBackup prints a backup's contents, and the work that the command did. It returns an
// error if the backup lacks acknowledged records.
func showBackup(s *cli.Session, m *backup.Manifest, directory, verb, work string, done transferred,
	pruned *backup.Pruned) error {
	b := summarizeBackup(m)
	if s.Output == "json" {
		fields := map[string]any{"backup": b, "directory": directory, work: done}
		if pruned != nil {
			fields["pruned"] = pruned
		}
		return cmp.Or(s.JSON(fields), b.err())
	}
	fmt.Fprintf(s.Out, "%s backup %d of cluster %s, taken at %s: %s, %s, %s, %s, %s\n%s %v\ndirectory: %s\n",
		verb, b.Number, b.Cluster, b.Started.Format(time.RFC3339), display.Plural(int64(b.Topics), "topic"),
		display.BytesText(b.Bytes), groupsAndQueues(b.Groups, b.Queues), display.Plural(int64(b.Users), "user"),
		display.Plural(int64(b.ACLs), "ACL")+andAny(b.Quotas, "quota")+andAny(b.SchemaVersions, "schema version"), work, done, directory)
	if pruned != nil {
		fmt.Fprintln(s.Out, prunedText(*pruned))
	}
	return b.err()
}

func prunedText(p backup.Pruned) string {
	return fmt.Sprintf("deleted %s and %s, %s", display.Plural(int64(p.Backups), "backup"),
		display.Plural(p.Files, "segment file"), display.BytesText(p.Bytes))
}

func backupVerifyCommand(s *cli.Session) *cobra.Command {
	var number int
	var bucket cli.BucketFlags
	command := &cobra.Command{
		Use:   "verify DIR",
		Short: "Check that a backup is complete and undamaged",
		Long: `Read every file of one backup and check its checksums. This is the newest backup, unless you pass --number.
No broker is needed. DIR is a directory or s3://BUCKET/PREFIX, and can be read-only.

Exits with status 10 and names the files if any are missing or corrupt. To repair the newest backup, delete those
files and run "troupe backup" again. Exits with status 11 if the files are intact, but the backup had to leave out
acknowledged records.`,
		Example: "  troupe backup verify /mnt/backups/prod",
		Args:    oneBackupDirectory,
		RunE: func(c *cobra.Command, arguments []string) error {
			l, err := locate(c, &bucket, arguments[0])
			if err != nil {
				return err
			}
			observer := &backupProgress{out: s.Problems}
			d, m, err := l.openBackup(c.Context(), number, observer)
			if err == nil {
				err = d.VerifyBackup(c.Context(), m, observer)
			}
			read := observer.finish()
			if err != nil {
				return err
			}
			return showBackup(s, m, l.name, "verified", "read", read, nil)
		},
	}
	command.Flags().IntVar(&number, "number", 0, "backup to verify (default: the newest)")
	bucket.Register(command.Flags())
	return command
}

func backupListCommand(s *cli.Session) *cobra.Command {
	var bucket cli.BucketFlags
	command := &cobra.Command{
		Use:     "list DIR",
		Short:   "List the backups in a directory or a bucket",
		Example: "  troupe backup list /mnt/backups/prod\n  troupe backup list s3://backups/prod",
		Args:    oneBackupDirectory,
		RunE: func(c *cobra.Command, arguments []string) error {
			d, err := openDirectory(c, &bucket, arguments[0])
			if err != nil {
				return err
			}
			var failed error
			all, rows := []Summary{}, [][]string{}
			for m, err := range d.Manifests(c.Context()) {
				failed = errors.Join(failed, err)
				if err != nil {
					continue
				}
				b := summarizeBackup(m)
				all, rows = append(all, b), append(rows, []string{strconv.Itoa(b.Number), b.Started.Format(time.RFC3339),
					strconv.Itoa(b.Topics), humanize.Comma(b.Records), display.BytesText(b.Bytes), strconv.Itoa(b.Groups),
					b.status()})
			}
			if s.Output == "json" {
				return errors.Join(s.JSON(all), failed)
			}
			columns := []string{"NUMBER", "STARTED", "TOPICS", "RECORDS", "SIZE", "GROUPS", "STATUS"}
			return errors.Join(s.Table(columns, rows), failed)
		},
	}
	bucket.Register(command.Flags())
	return command
}

func backupPruneCommand(s *cli.Session) *cobra.Command {
	var keep int
	var bucket cli.BucketFlags
	command := &cobra.Command{
		Use:   "prune DIR --keep N",
		Short: "Delete old backups",
		Long: `Keep the newest N backups and delete the others, along with any files that are no longer used. If
backups cover different sets of topics (--topic or --exclude-topic), N backups of each set are kept.

Before it deletes a backup, the command verifies the newest backup of the same set. If that backup is damaged, the
command deletes nothing and exits with status 10.

DIR is a directory or s3://BUCKET/PREFIX.`,
		Example: "  troupe backup prune /mnt/backups/prod --keep 7",
		Args:    oneBackupDirectory,
		RunE: func(c *cobra.Command, arguments []string) error {
			if keep < 1 {
				return terminal.Usagef("--keep is required and must be at least 1")
			}
			d, err := openDirectory(c, &bucket, arguments[0])
			if err != nil {
				return err
			}
			observer := &backupProgress{out: s.Problems}
			pruned, err := d.PruneContext(c.Context(), keep, observer)
			observer.finish()
			if err != nil {
				return err
			}
			return s.Resultf(pruned, "%s\n", prunedText(pruned))
		},
	}
	command.Flags().IntVar(&keep, "keep", 0, "number of backups to keep")
	bucket.Register(command.Flags())
	return command
}
