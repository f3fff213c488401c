package backup

import (
	"context"
	"fmt"
	"path/filepath"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/backup"
	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/objectstore"
	"troupe/cmd/troupe/terminal"
)

// location is a directory or a bucket with backups.
type location struct {
	name  string            // the absolute path or the URL, for output
	path  string            // as on the command line
	store objectstore.Store // nil for a directory
}

// locate resolves a command's argument, without contacting a bucket.
func locate(c *cobra.Command, f *cli.BucketFlags, argument string) (l location, err error) {
	isBucket := objectstore.IsURL(argument)
	for _, name := range cli.BucketFlagNames {
		flag := c.Flags().Lookup(name)
		if flag.Changed && !isBucket {
			return l, terminal.Usagef("--%s is for a bucket, but %s is a directory; write s3://BUCKET/PREFIX",
				name, argument)
		}
		if err := cli.RejectEmpty(flag); err != nil {
			return l, err
		}
	}
	if !isBucket {
		l.path = argument
		l.name, err = filepath.Abs(argument)
		return l, err
	}
	if l.store, err = objectstore.Open(argument, f.Options); err != nil {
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
func openDirectory(c *cobra.Command, f *cli.BucketFlags, argument string) (*backup.Directory, error) {
	l, err := locate(c, f, argument)
	if err != nil {
		return nil, err
	}
	return l.open(c.Context())
}
