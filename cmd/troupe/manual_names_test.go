package main

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"troupe/cmd/troupe/config"
	"troupe/cmd/troupe/internal/cli"
	"troupe/partitions/catalog"
)

// foreignNames lists what looks like a name of Troupe's, but belongs to another program or is an example.
const foreignNames = "testdata/foreign_names.txt"

// TestManualNamesExist checks every metric, flag, command and setting that a page names.
func TestManualNamesExist(t *testing.T) {
	m := readManualNames(t)
	for _, page := range append(glob(t, "../../docs/*/*.md"), "../../docs/README.md", "../../README.md") {
		for _, name := range m.unknownIn(readFiles(t, page)) {
			t.Errorf("%s: %s does not exist; if it is not Troupe's, add it to %s", filepath.Base(page), name, foreignNames)
		}
	}
	for _, wrong := range []string{
		"`troupe_oidc_keys`", "`--no-such`", "`retention.millis=1`", "`gateway.no_such`", "`troupe topic list --until end`",
		"`troupe topic remove`", "```sh\ntroupe serve \\\n --set no.such=1\n```", "`troupe-sim --seedz 3`",
		"1. Run:\n\n   ```sh\n   troupe topic remove\n   ```",
	} {
		if len(m.unknownIn(wrong)) != 1 {
			t.Errorf("in %s, it finds %q", wrong, m.unknownIn(wrong))
		}
	}
}

type manualNames struct {
	root  *cobra.Command
	known map[string]bool // metrics, settings, and flags with their dashes
}

func readManualNames(t *testing.T) *manualNames {
	m := &manualNames{root: rootCommand(&cli.Session{}), known: map[string]bool{"--help": true}}
	add := func(prefix, pattern, files string) {
		for _, name := range submatches(pattern, readFiles(t, files)) {
			m.known[prefix+name] = true
		}
	}
	add("", `#.*|(\S+)`, foreignNames)
	add("--", `\.\w+\(\s*(?:&[\w.]+, )?"([a-z-]+)",`, "../troupe-sim/*.go")
	add("--", `name: "(\w+)", subject:`, "../../simulation/*.go")
	add("", "(?m)^\\| `(troupe_\\w+)` \\| (?:counter|gauge|histogram)", "../../docs/reference/METRICS.md") // generated from a broker's
	add("", `"(troupe_\w+)"`, "internal/command/backup/metrics.go")
	add("troupe_backup_", `"([a-z_]+)",`, "internal/schedule/metrics.go")
	add("troupe_migrate_", `"([a-z_]+)",`, "internal/migrate/metrics.go")
	for _, s := range config.Settings() {
		m.known[s.Name] = true
	}
	for _, s := range slices.Concat(catalog.Settings(), catalog.ScopeCluster.Settings(), catalog.ScopeGroup.Settings()) {
		m.known[s.Name], m.known[s.Synonym] = true, true
	}
	m.root.InitDefaultHelpCmd()
	m.root.InitDefaultCompletionCmd()
	for commands := []*cobra.Command{m.root}; len(commands) > 0; commands = append(commands[1:], commands[0].Commands()...) {
		commands[0].LocalFlags().VisitAll(func(f *pflag.Flag) { m.known["--"+f.Name] = true })
	}
	return m
}

// unknownIn returns the names in a page that do not exist.
func (m *manualNames) unknownIn(page string) (unknown []string) {
	names := submatches(`\b(troupe_[a-z0-9_]*[a-z0-9])\b`, page)
	var lines []string
	for i, part := range strings.Split(page, "```") {
		if i%2 == 1 {
			lines = append(lines, strings.Split(strings.ReplaceAll(part, "\\\n", " "), "\n")...)
			continue
		}
		for _, span := range submatches("`([^`]+)`", part) {
			lines = append(lines, strings.ReplaceAll(span, "\n", " "))
			names = append(names, submatches(`^(?:--set )?([a-z][a-z0-9_]*(?:\.[a-z0-9_]+)+)(?:$|=|: )`, span)...)
			if first, _, _ := strings.Cut(span, " "); !strings.HasPrefix(first, "troupe") && strings.Contains(span, "--") {
				names = append(names, flagsIn(span)...)
			}
		}
	}
	for _, line := range lines {
		for _, command := range submatches(`(?:^ *|[$|;&(] ?|bin/|sudo )(troupe(?:-sim)? [^|;&#)]*)`, line) {
			command, _, _ = strings.Cut(command, " -- ")
			names = append(names, submatches(`--set ([a-z][\w.]+)=`, command)...)
			if strings.HasPrefix(command, "troupe-sim") {
				names = append(names, flagsIn(command)...)
			} else {
				unknown = append(unknown, m.unknownInCommand(command)...)
			}
		}
	}
	for _, name := range names {
		if !m.known[name] && !m.known[compiled(`_(bucket|sum|count)$`).ReplaceAllString(name, "")] && !fileName.MatchString(name) {
			unknown = append(unknown, name)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(unknown)))
}

var fileName = regexp.MustCompile(`\.(go|mod|md|txt|json|yaml|pem|crt|proto|properties|log|html|py|sh)$`)

func (m *manualNames) unknownInCommand(line string) (unknown []string) {
	c, rest, _ := m.root.Find(strings.Fields(line)[1:])
	if len(rest) > 0 && c.HasSubCommands() && c.Use == c.Name() && compiled(`^[a-z][a-z-]*$`).MatchString(rest[0]) {
		return []string{c.CommandPath() + " " + rest[0]}
	}
	for _, flag := range flagsIn(line) {
		if flag != "--help" && c.Flag(flag[2:]) == nil {
			unknown = append(unknown, c.CommandPath()+" "+flag)
		}
	}
	return unknown
}

func flagsIn(line string) (flags []string) {
	for word := range strings.FieldsSeq(line) {
		flags = append(flags, submatches(`^(--[a-z][a-z0-9-]*)(?:$|=)`, word)...)
	}
	return flags
}

var compiledPatterns = map[string]*regexp.Regexp{}

func compiled(pattern string) *regexp.Regexp {
	if compiledPatterns[pattern] == nil {
		compiledPatterns[pattern] = regexp.MustCompile(pattern)
	}
	return compiledPatterns[pattern]
}

// submatches returns the first group of each match.
func submatches(pattern, text string) (groups []string) {
	for _, match := range compiled(pattern).FindAllStringSubmatch(text, -1) {
		groups = append(groups, match[1])
	}
	return groups
}

func glob(t *testing.T, pattern string) []string {
	names, err := filepath.Glob(pattern)
	if len(names) == 0 {
		t.Fatalf("nothing matches %s: %v", pattern, err)
	}
	return slices.DeleteFunc(names, func(name string) bool { return strings.HasSuffix(name, "_test.go") })
}

// readFiles returns the joined contents of the files that match a pattern, without tests.
func readFiles(t *testing.T, pattern string) string {
	var all []byte
	for _, name := range glob(t, pattern) {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, text...)
	}
	return string(all)
}
