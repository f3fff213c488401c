package backup

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/backup"
	"troupe/cmd/troupe/internal/objectstore"
)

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
	// An empty value, such as an unset shell variable, would otherwise select all topics.
	if topics, _ := c.Flags().GetStringSlice("topic"); c.Flags().Changed("topic") && len(topics) == 0 {
		return errors.New("--topic is empty; omit the flag to select all topics")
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
