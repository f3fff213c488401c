package hint

import (
	"regexp"
	"slices"
	"strings"
)

// suggested matches a command that a message suggests.
var suggested = regexp.MustCompile("`([^`\n]* \\| )?troupe [a-z][^`\n]*`")

// offlineCommands do not connect to a broker.
var offlineCommands = []string{
	"serve", "dev", "demo", "init", "config", "log", "secret", "help", "manual", "cert authority", "cert client",
	"cluster recover", "cluster adopt", "backup list", "backup verify", "backup prune",
}

// Message applies Command to each `troupe ...` in a message that connects to a broker and lacks the flags.
func Message(message, flags string) string {
	return suggested.ReplaceAllStringFunc(message, func(quoted string) string {
		line := strings.Trim(quoted, "`")
		offline := func(name string) bool { return strings.HasPrefix(line+" ", "troupe "+name+" ") }
		if slices.ContainsFunc(offlineCommands, offline) || strings.HasSuffix(line, " --help") ||
			strings.Contains(line, flags) {
			return quoted
		}
		return "`" + Command(line, flags) + "`"
	})
}

// Command adds flags to a command line. They are empty or start with a space.
func Command(line, flags string) string {
	if options, operands, found := strings.Cut(line, " -- "); found {
		return options + flags + " -- " + operands
	}
	return line + flags
}
