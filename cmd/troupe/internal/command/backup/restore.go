package backup

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/backup"
	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
	"troupe/gateway/tools/display"
)

const restoreHelp = `Restore a backup into a running cluster. Records keep their offsets and timestamps. DIR is a directory or
s3://BUCKET/PREFIX. For a bucket's credentials, see "troupe backup --help".

First the backup is verified and the cluster is checked; if either fails, nothing is changed.
Then users and ACLs are restored, followed by schemas, topics, group offsets and queues.
Existing topics, schemas, users and group offsets are never replaced. If you pass --topic, or if the cluster is already in
use, the restore skips users and restores only the ACLs for the restored topics. Add --all-access to restore all
users and ACLs.

If a topic's name is taken, restore it under another name with --topic and --as. Its ACLs and the offsets of groups
without members are copied to the new name. Its queues are not restored.

Schemas keep their IDs. With --topic, only the subjects that those topics need are restored. To bring back lost
schemas while the topics exist, use --schemas-only. To bring back one consumer group, use --group.

Clients cannot use a topic until its restore has finished. Run the same command again to resume an interrupted
restore. Retention and compaction stay suspended until you run "troupe restore confirm".`

// RestoreCommand returns `troupe restore`.
func RestoreCommand(s *cli.Session) *cobra.Command {
	var o backup.RestoreOptions
	var rate, group string
	var number int
	var bucket cli.BucketFlags
	command := &cobra.Command{
		Use:   "restore DIR",
		Short: "Restore a backup into a cluster",
		Long:  restoreHelp,
		Example: `  troupe restore /mnt/backups/prod --secret-file secret
  troupe restore s3://backups/prod --topic orders --replicas 1
  troupe restore /mnt/backups/prod --topic orders --as orders-old
  troupe restore /mnt/backups/prod --group billing
  troupe restore confirm`,
		Args: oneBackupDirectory,
		RunE: func(c *cobra.Command, arguments []string) (err error) {
			if o.Rate, err = cli.ParseRate(rate); err != nil {
				return err
			}
			if err := checkRestoreFlags(c, o, group); err != nil {
				return err
			}
			l, err := locate(c, &bucket, arguments[0])
			if err != nil {
				return err
			}
			observer := &backupProgress{out: s.Problems}
			d, m, err := l.openBackup(c.Context(), number, observer)
			if err != nil {
				return err
			}
			return s.WithClient(c.Context(), func(broker *client.Client) error {
				o.Observer, o.Authenticated = observer, s.User.User != "" || s.User.Certificate != nil || s.User.Token != nil
				if group != "" {
					return restoreGroup(c.Context(), s, broker, m, group, o)
				}
				o.Operator = s.User.Operator()
				done, err := d.Restore(c.Context(), broker, m, o)
				written := observer.finish()
				if err != nil {
					return explainBackup(c.Context(), err)
				}
				return showRestore(s, m, done, written, o)
			}, client.WithRequestTimeout(backupRequestTimeout))
		},
	}
	transferFlags(command, &o.Selection, &rate)
	flags := command.Flags()
	flags.IntVar(&number, "number", 0, "backup to restore (default: the newest)")
	flags.StringVar(&o.As, "as", "", "restore the one topic given by --topic under this `NAME`")
	flags.IntVar(&o.Replicas, "replicas", 0, "replication factor of the restored topics (default: as in the backup)")
	flags.BoolVar(&o.AllAccess, "all-access", false,
		"restore all users, ACLs, revocations and quotas, even if --topic is set or the cluster is already in use")
	flags.BoolVar(&o.AcceptNewReaders, "accept-new-readers", false, "proceed even if users could read a topic who could not before")
	flags.BoolVar(&o.NoSchemas, "no-schemas", false, "leave out the schema registry")
	flags.BoolVar(&o.NoQuotas, "no-quotas", false, "leave out the client quotas")
	flags.BoolVar(&o.NoTiering, "no-tiering", false,
		"turn off tiered storage for the restored topics, and keep all their records on the brokers' disks")
	flags.BoolVar(&o.SchemasOnly, "schemas-only", false, "restore only the schema registry")
	flags.StringVar(&group, "group", "", "restore only the offsets and settings of the consumer group with this `NAME`")
	flags.BoolVar(&o.DryRun, "dry-run", false, "verify the backup and check the cluster, but change nothing")
	bucket.Register(flags)
	command.AddCommand(restoreConfirmCommand(s))
	return command
}

// checkRestoreFlags rejects invalid values and combinations of restore's flags.
func checkRestoreFlags(c *cobra.Command, o backup.RestoreOptions, group string) error {
	switch r := o.Replicas; {
	case r != 0 && r != 1 && r != 3 && r != 5:
		return terminal.Usagef("invalid value %d for --replicas: must be 1, 3 or 5", r)
	case group != "" && (o.As != "" || r != 0 || o.AllAccess || o.SchemasOnly):
		return terminal.Usagef("--group cannot be combined with --as, --replicas, --all-access or --schemas-only")
	case c.Flags().Changed("as") && o.As == "":
		return terminal.Usagef("--as is empty; it must be a topic name")
	case o.As != "" && len(o.Topics) != 1:
		return terminal.Usagef("--as requires exactly one --topic")
	}
	return nil
}

func showRestore(s *cli.Session, m *backup.Manifest, r *backup.Restored, written transferred,
	o backup.RestoreOptions) error {
	verb, dryRun := "restored", o.DryRun
	if dryRun {
		verb, written = "would restore", transferred{}
	}
	if s.Output == "json" {
		return s.JSON(map[string]any{"backup": summarizeBackup(m), "dry_run": dryRun, "restored": r, "written": written})
	}
	if o.SchemasOnly {
		fmt.Fprintf(s.Out, "%s %s from backup %d\n", verb, display.Plural(int64(r.SchemaVersions), "schema version"),
			m.Number)
		return nil
	}
	if len(r.Finished) > 0 {
		fmt.Fprintf(s.Out, "already restored from backup %d: %s\n", m.Number, display.Plural(int64(len(r.Finished)), "topic"))
		if len(r.Topics)+r.Users+r.ACLs+r.Quotas+r.SchemaVersions == 0 {
			return nil
		}
	}
	fmt.Fprintf(s.Out, "%s backup %d of cluster %s, taken at %s: %s, %s, %s, %s\n", verb, m.Number, m.Cluster,
		m.Started.Format(time.RFC3339), display.Plural(int64(len(r.Topics)), "topic"),
		groupsAndQueues(r.Groups, r.Queues), display.Plural(int64(r.Users), "user"),
		display.Plural(int64(r.ACLs), "ACL")+andAny(r.Quotas, "quota")+andAny(r.SchemaVersions, "schema version"))
	if o.As != "" {
		fmt.Fprintf(s.Out, "%s topic %s as %s\n", verb, o.Topics[0], o.As)
	}
	if !dryRun && len(r.Topics) > 0 {
		fmt.Fprintf(s.Hints(s.Out),
			"wrote %v\nRetention and compaction are suspended. Check the records, then run `troupe restore confirm`.\n", written)
	}
	return nil
}
