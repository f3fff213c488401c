package backup

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/backup"
	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
)

const backupHelp = `Copy a running cluster to DIR, which is a directory or s3://BUCKET/PREFIX. The backup contains the records (with
their offsets and timestamps), settings, consumer group offsets, schemas, users, ACLs and client quotas.

Run the command again with the same destination to add a backup, or to resume an interrupted one. The command
reads only records that are not there yet. With --keep, it then deletes older backups.

With --every, the command keeps running and repeats the backup. It reports failures of the cluster or the
destination, and retries. It exits with status 0 when interrupted.

A bucket must exist. Its credentials, region and endpoint are set as for the AWS CLI: by AWS_ACCESS_KEY_ID,
AWS_SECRET_ACCESS_KEY, AWS_SESSION_TOKEN, AWS_REGION, AWS_ENDPOINT_URL and AWS_CA_BUNDLE, or by a profile in ~/.aws.

Exits with status 11 if the backup was created but had to leave out acknowledged records, for example because a
transaction stayed open or the bucket of tiered storage was down. No older backup is deleted then.

If the cluster has users, exporting their credentials requires --secret-file.`

// backupJob is a `troupe backup` command line.
type backupJob struct {
	*cli.Session
	options     backup.CreateOptions
	keep        int // 0 deletes nothing
	metricsFile string

	location location
	// directory is kept between runs, because it caches what the destination holds.
	directory *backup.Directory
}

// Command returns `troupe backup`.
func Command(s *cli.Session) *cobra.Command {
	job := &backupJob{Session: s}
	var bucket cli.BucketFlags
	var rate, every, metricsAddress string
	command := &cobra.Command{
		Use:   "backup DIR",
		Short: "Back up a running cluster to a directory or an S3 bucket",
		Long:  backupHelp,
		Example: `  troupe backup /mnt/backups/prod --secret-file secret
  troupe backup /mnt/backups/orders --topic orders --rate 50MiB --no-credentials
  troupe backup s3://backups/prod --secret-file secret --every 5m --keep 288 --metrics 127.0.0.1:9651
  troupe backup verify s3://backups/prod`,
		Args: oneBackupDirectory,
		RunE: func(c *cobra.Command, arguments []string) (err error) {
			if job.options.Rate, err = cli.ParseRate(rate); err != nil {
				return err
			}
			if c.Flags().Changed("keep") && job.keep < 1 {
				return terminal.Usagef("invalid value %d for --keep: must be at least 1; omit it to keep all backups",
					job.keep)
			}
			if job.location, err = locate(c, &bucket, arguments[0]); err != nil {
				return err
			}
			job.directory = job.location.destination()
			if c.Flags().Changed("every") {
				return job.repeat(c.Context(), every, metricsAddress)
			}
			if metricsAddress != "" {
				return terminal.Usagef("--metrics requires --every; for a single backup, use --metrics-file")
			}
			return job.once(c)
		},
	}
	transferFlags(command, &job.options.Selection, &rate)
	flags := command.Flags()
	flags.BoolVar(&job.options.NoCredentials, "no-credentials", false, "leave out the users' credentials")
	flags.BoolVar(&job.options.NoSchemas, "no-schemas", false, "leave out the schema registry")
	flags.StringVar(&every, "every", "", "keep running, and start a backup at this `INTERVAL`, such as 5m")
	flags.IntVar(&job.keep, "keep", 0, "after a complete backup, delete all but the newest `N` (default: keep all)")
	flags.StringVar(&metricsAddress, "metrics", "", "with --every, serve Prometheus metrics at http://`HOST:PORT`/metrics")
	flags.StringVar(&job.metricsFile, "metrics-file", "",
		"write the time of the last complete backup to `FILE`, for Prometheus's textfile collector")
	bucket.Register(flags)
	command.AddCommand(backupVerifyCommand(s), backupListCommand(s), backupPruneCommand(s))
	return command
}

// backupRun is the result of one backup, with the steps that follow it.
type backupRun struct {
	manifest *backup.Manifest // nil if the backup failed
	copied   transferred
	pruned   *backup.Pruned // nil if pruning was skipped or failed

	err, pruneErr, metricsErr error
}

// damaged reports whether pruning found a corrupt file.
func (r backupRun) damaged() bool { return errors.As(r.pruneErr, new(*backup.DamageError)) }

// run creates a backup, prunes older ones, and writes the metrics file.
func (j *backupJob) run(ctx context.Context) (r backupRun) {
	observer, o := &backupProgress{out: j.Problems}, j.options
	o.Observer = observer
	r.err = j.WithClient(ctx, func(broker *client.Client) (err error) {
		r.manifest, err = j.directory.Create(ctx, broker, o)
		return err
	}, client.WithRequestTimeout(backupRequestTimeout))
	if r.copied = observer.finish(); r.err != nil {
		r.manifest = nil
		return r
	}
	// Incomplete backups must not displace the last complete one.
	if j.keep > 0 && len(r.manifest.Omissions()) == 0 {
		pruned, err := j.directory.Rotate(ctx, j.keep, observer)
		observer.finish()
		if err == nil {
			r.pruned = &pruned
		} else {
			r.pruneErr = fmt.Errorf("backup %d was created, but pruning failed: %w", r.manifest.Number, err)
		}
	}
	if j.metricsFile != "" && !r.damaged() {
		if err := WriteMetrics(ctx, j.metricsFile, j.location.name, j.directory, r.manifest); err != nil {
			r.metricsErr = fmt.Errorf("backup %d was created, but cannot write %s: %w", r.manifest.Number,
				j.metricsFile, err)
		}
	}
	return r
}

// once makes one backup, and prints its summary.
func (j *backupJob) once(c *cobra.Command) error {
	r := j.run(c.Context())
	if r.err != nil {
		return explainBackup(c.Context(), r.err)
	}
	shown := showBackup(j.Session, r.manifest, j.location.name, "created", "copied", r.copied, r.pruned)
	return errors.Join(shown, r.pruneErr, r.metricsErr)
}
