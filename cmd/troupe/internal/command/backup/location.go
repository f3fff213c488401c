package backup

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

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

// commandWords are words that, after `troupe backup` or `troupe restore`, are probably meant as a
// subcommand and not as a directory.
var commandWords = strings.Fields(`ls show status info describe check validate rm delete remove clean cleanup
	gc forget create run start now init restore list verify prune confirm help`)

// oneBackupDirectory validates the arguments of the backup and restore commands.
func oneBackupDirectory(c *cobra.Command, arguments []string) error {
	if len(arguments) > 0 && c.HasSubCommands() && looksLikeCommand(c, arguments[0]) {
		var names []string
		for _, sub := range c.Commands() {
			names = append(names, sub.Name())
		}
		return fmt.Errorf("unknown command %q for %q (its commands: %s); for a directory of that name, write ./%s",
			arguments[0], c.CommandPath(), strings.Join(names, ", "), arguments[0])
	}
	if len(arguments) != 1 || arguments[0] == "" {
		return fmt.Errorf("expected one backup directory or s3:// URL, got %s",
			withoutCredentials(fmt.Sprintf("%q", arguments)))
	}
	if objectstore.IsURL(arguments[0]) {
		return nil
	}
	return backup.CheckPath(withoutCredentials(arguments[0]))
}

var urlCredentials = regexp.MustCompile(`(://)\S*@|(://[^\s?]*\?)[^\s"]*`)

// withoutCredentials removes the user information and the query from the URLs in text.
func withoutCredentials(text string) string { return urlCredentials.ReplaceAllString(text, "$1$2") }

// looksLikeCommand reports whether a word is a mistyped subcommand of c. An existing path never is.
func looksLikeCommand(c *cobra.Command, word string) bool {
	if _, err := os.Stat(word); err == nil || strings.ContainsAny(word, "/.0123456789") {
		return false
	}
	word = strings.ToLower(word)
	return slices.Contains(commandWords, word) ||
		slices.ContainsFunc(c.Commands(), func(sub *cobra.Command) bool { return oneTypoApart(word, sub.Name()) })
}

// oneTypoApart reports whether two words differ by at most one changed, added or swapped letter.
// Cobra's suggestions allow two edits, which would take the directory "test" for "list".
func oneTypoApart(a, b string) bool {
	for a != "" && b != "" && a[0] == b[0] {
		a, b = a[1:], b[1:]
	}
	for a != "" && b != "" && a[len(a)-1] == b[len(b)-1] {
		a, b = a[:len(a)-1], b[:len(b)-1]
	}
	return len(a) <= 1 && len(b) <= 1 || len(a) == 2 && len(b) == 2 && a[0] == b[1] && a[1] == b[0]
}
