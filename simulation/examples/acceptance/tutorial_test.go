package acceptance

import (
	"cmp"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var codeBlock = regexp.MustCompile("(?ms)^```(go|diff|console)\n(.*?)^```$")

// TestTutorial follows the tutorial in an empty directory. A Go block is a file, named in its first
// line. A diff changes the file that it fits. A console block has commands and lines of their output.
func TestTutorial(t *testing.T) {
	m := emptyModule(t)
	const page = "../../../docs/guides/TESTING.md"
	if _, err := os.Stat(page); err != nil {
		t.Skip("the tutorial is only in a checkout")
	}
	var files []string
	commands, output := 0, ""
	for _, block := range codeBlock.FindAllStringSubmatch(m.read(page), -1) {
		switch text := block[2]; block[1] {
		case "go":
			name, code, _ := strings.Cut(strings.TrimPrefix(text, "// "), "\n")
			m.write(name, code)
			files = append(files, name)
		case "diff":
			m.patch(files, text)
		case "console":
			for _, step := range strings.Split("\n"+text, "\n$ ")[1:] {
				output = m.follow(step, output)
				commands++
			}
		}
	}
	if len(files) != 2 || commands < 5 {
		t.Fatalf("the tutorial has the files %v and %d commands", files, commands)
	}
	for _, name := range files {
		if m.read(filepath.Join(m.dir, name)) != m.read(filepath.Join("../orders", name)) {
			t.Errorf("the tutorial's %s differs from the one in package orders", name)
		}
	}
}

// patch applies a diff that has one hunk and no header.
func (m module) patch(files []string, diff string) {
	var before, after string
	for line := range strings.Lines(diff) {
		if line[0] != '+' {
			before += line[1:]
		}
		if line[0] != '-' {
			after += line[1:]
		}
	}
	for _, name := range files {
		if text := m.read(filepath.Join(m.dir, name)); strings.Contains(text, before) {
			m.write(name, strings.Replace(text, before, after, 1))
			return
		}
	}
	m.Fatalf("this diff applies to none of %v:\n%s", files, diff)
}

// follow runs the command in the first line of step. Its output must have the other lines, in order.
// If the previous output contains the command with other numbers, that version runs, because a change
// of the broker can change which seed fails first.
func (m module) follow(step, previous string) string {
	command, shown, _ := strings.Cut(step, "\n")
	command = cmp.Or(linePattern(command).FindString(previous), command)
	out, code := m.run(command)
	if (code != 0) != strings.Contains(shown, "FAIL") {
		m.Fatalf("%s exited with %d:\n%s", command, code, out)
	}
	rest := strings.Split(out, "\n")
	for line := range strings.Lines(shown) {
		i := slices.IndexFunc(rest, linePattern(line).MatchString)
		if i < 0 {
			m.Fatalf("%s did not print %q:\n%s", command, line, out)
		}
		rest = rest[i:]
	}
	return out
}

// number matches hashes, and numbers with their units.
var number = regexp.MustCompile(`[0-9a-f]{16}|([0-9]+(\\\.[0-9]+)?(ms|s|m)?)+`)

// linePattern returns a pattern for a line of output, in which numbers and spacing may differ and
// an ellipsis matches anything.
func linePattern(line string) *regexp.Regexp {
	pattern := number.ReplaceAllLiteralString(regexp.QuoteMeta(strings.Join(strings.Fields(line), " ")), `[0-9a-f.ms]+`)
	return regexp.MustCompile(strings.NewReplacer(" ", `\s+`, "…", ".*").Replace(pattern))
}
