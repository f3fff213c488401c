package hint

import (
	"regexp"
	"slices"
	"strings"
)

// suggested matches a command that a message suggests.
var suggested = regexp.MustCompile("`([^`\n]* \\| )?troupe [a-z][^`\n]*`")

// delegated matches advice to ask another user, and loginFlag a flag that identifies the user.
var (
	delegated = regexp.MustCompile("ask (an administrator|a user who has it) to run `")
	loginFlag = regexp.MustCompile(` --(login|user|password-file|certificate|oidc-[a-z-]+) ('[^']*'|\\'|[^ '])+`)
)

// offlineCommands do not connect to a broker.
var offlineCommands = []string{
	"serve", "dev", "demo", "init", "config", "log", "secret", "help", "manual", "cert authority", "cert client",
	"cluster recover", "cluster adopt", "backup list", "backup verify", "backup prune",
}

// Message applies Command to each `troupe ...` in a message that connects to a broker and lacks the flags.
// In advice for another user, a placeholder replaces the login.
func Message(message, flags string) string {
	if delegated.MatchString(message) && loginFlag.MatchString(flags) {
		flags = loginFlag.ReplaceAllString(flags, "") + " --login THEIR-LOGIN"
	}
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
