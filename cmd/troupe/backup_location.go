package main

import (
	"context"
	"fmt"
	"path/filepath"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"troupe/cmd/troupe/backup"
	"troupe/cmd/troupe/internal/objectstore"
	"troupe/cmd/troupe/terminal"
)

// bucketDefaults has the options that no flag sets. Tests change it, to reach only loopback.
var bucketDefaults objectstore.Options

// bucketFlags are the flags of the commands that accept s3://BUCKET/PREFIX.
type bucketFlags struct{ options objectstore.Options }

var bucketFlagNames = []string{"s3-endpoint", "s3-region", "s3-profile", "s3-cloud-role", "s3-sse", "s3-sse-kms-key-id"}

func (f *bucketFlags) register(flags *pflag.FlagSet) {
	f.options = bucketDefaults
	flags.StringVar(&f.options.Endpoint, "s3-endpoint", "",
		"`URL` of the bucket's server (default: $AWS_ENDPOINT_URL, or Amazon S3)")
	flags.StringVar(&f.options.Region, "s3-region", "", "`REGION` of the bucket (default: $AWS_REGION, or us-east-1)")
	flags.StringVar(&f.options.Profile, "s3-profile", "",
		"`PROFILE` in ~/.aws to use instead of $AWS_ACCESS_KEY_ID and $AWS_SECRET_ACCESS_KEY")
	flags.BoolVar(&f.options.CloudRole, "s3-cloud-role", false,
		"get the bucket's credentials from the role of this instance or pod, or from a web identity token")
	flags.StringVar(&f.options.Encryption.Algorithm, "s3-sse", "",
		"server-side encryption `ALGORITHM` for uploads: AES256, aws:kms or aws:kms:dsse (default: the bucket's)")
	flags.StringVar(&f.options.Encryption.KMSKeyID, "s3-sse-kms-key-id", "",
		"ID, ARN or alias of the `KEY` for --s3-sse aws:kms (default: the store's)")
}

// rejectEmpty rejects a flag that is set to nothing. An unset shell variable would otherwise select
// Amazon S3.
func rejectEmpty(flag *pflag.Flag) error {
	if flag.Changed && flag.Value.String() == "" {
		return terminal.Usagef("--%s is empty; omit the flag to use the default", flag.Name)
	}
	return nil
}

// location is a directory or a bucket with backups.
type location struct {
	name  string            // the absolute path or the URL, for output
	path  string            // as on the command line
	store objectstore.Store // nil for a directory
}

// locate resolves a command's argument, without contacting a bucket.
func locate(c *cobra.Command, f *bucketFlags, argument string) (l location, err error) {
	isBucket := objectstore.IsURL(argument)
	for _, name := range bucketFlagNames {
		flag := c.Flags().Lookup(name)
		if flag.Changed && !isBucket {
			return l, terminal.Usagef("--%s is for a bucket, but %s is a directory; write s3://BUCKET/PREFIX",
				name, argument)
		}
		if err := rejectEmpty(flag); err != nil {
			return l, err
		}
	}
	if !isBucket {
		l.path = argument
		l.name, err = filepath.Abs(argument)
		return l, err
	}
	if l.store, err = objectstore.Open(argument, f.options); err != nil {
		return l, terminal.Usagef("%v", err)
	}
	l.name = l.store.String()
	return l, nil
}

// destination returns the location for writing. It need not have backups yet.
func (l location) destination() *backup.Directory {
	if l.store != nil {
		return backup.NewBucket(l.store)
	}
	return backup.NewDirectory(l.path)
}

// open returns the location's existing backups.
func (l location) open(ctx context.Context) (*backup.Directory, error) {
	if l.store != nil {
		return backup.OpenStore(ctx, l.store)
	}
	return backup.Open(l.path)
}

// openBackup reads the manifest of a backup, or of the newest one if number is 0.
func (l location) openBackup(ctx context.Context, number int, o backup.Observer) (
	*backup.Directory, *backup.Manifest, error) {
	d, err := l.open(ctx)
	if err != nil {
		return nil, nil, err
	}
	m, err := d.ManifestContext(ctx, number)
	if err == nil && number == 0 && d.HasNewerRecordsContext(ctx, m) {
		o.Warn(fmt.Sprintf("using backup %d, because a newer backup is unfinished (it is still running, was "+
			"interrupted, or was only partly copied)", m.Number))
	}
	return d, m, err
}

// openDirectory is locate followed by location.open.
func openDirectory(c *cobra.Command, f *bucketFlags, argument string) (*backup.Directory, error) {
	l, err := locate(c, f, argument)
	if err != nil {
		return nil, err
	}
	return l.open(c.Context())
}
