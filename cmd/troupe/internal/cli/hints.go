package cli

import (
	"io"
	"net/url"
	"strings"

	"github.com/spf13/pflag"

	"troupe/gateway/tools/hint"
)

// RememberConnection records the global flags that select the cluster and the login, so that printed
// commands repeat them. It includes defaults from the environment, which may be set for one run only.
func (s *Session) RememberConnection(global *pflag.FlagSet) {
	s.connection = ""
	global.VisitAll(func(f *pflag.Flag) {
		value := f.Value.String()
		if f.Name == "output" || f.Name == "broker" && !s.Named() || value == "" && !f.Changed {
			return
		}
		if u, err := url.Parse(value); err == nil && u.User != nil {
			value = u.Redacted()
		}
		s.connection += " --" + f.Name + " " + ShellWord(value)
	})
}

// ConnectionFlags returns the flags that make another command reach the same cluster as the same
// user, quoted for a shell. The result is empty or starts with a space.
func (s *Session) ConnectionFlags() string { return s.connection }

// Command returns a troupe command line for pasting into a shell, with this run's connection flags.
func (s *Session) Command(arguments ...string) string {
	line := "troupe"
	for _, a := range arguments {
		line += " " + ShellWord(a)
	}
	return hint.Command(line, s.connection)
}

// Hint adds this run's connection flags to each `troupe ...` in a message, so that a pasted command
// does not act on the default cluster instead. Errors, Printf, Resultf and Statusf pass through it.
func (s *Session) Hint(message string) string {
	if s.connection == "" || s.User == nil { // without a login, the flags are unused or invalid
		return message
	}
	return hint.Message(message, s.connection)
}

// Hints returns a writer that applies Hint to each write. It is for messages, never for records or JSON.
func (s *Session) Hints(w io.Writer) io.Writer { return rewriter{w, s.Hint} }

// rewriter changes the text of each write.
type rewriter struct {
	out     io.Writer
	rewrite func(string) string
}

// Write implements io.Writer.
func (w rewriter) Write(p []byte) (int, error) {
	if _, err := io.WriteString(w.out, w.rewrite(string(p))); err != nil {
		return 0, err
	}
	return len(p), nil
}

// ShellWord quotes printable text for pasting into a shell.
func ShellWord(word string) string {
	const plain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-:,/"
	if word != "" && strings.Trim(word, plain) == "" {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}
