package surface

import (
	_ "embed"
	"flag"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

var record = flag.Bool("record", false, "write down the surface as it is now, at a release")

// Hold fails the test for every line of a released list that is missing from today's. A line's
// first word names the item, and is used to find its replacement.
func Hold(t *testing.T, list string, today []string) {
	t.Helper()
	file := filepath.Join(directory(t), list+".txt")
	today = slices.Compact(slices.Sorted(slices.Values(today)))
	if *record {
		if err := os.WriteFile(file, []byte(strings.Join(today, "\n")+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	released := strings.Split(strings.TrimSpace(string(text)), "\n")
	for _, complaint := range missing(withChanges(released, changed), today) {
		t.Errorf("%s: %s", list, complaint)
	}
}

// directory returns this package's directory. It searches upwards from the directory of the running
// test, because a build with -trimpath has no source paths.
func directory(t *testing.T) string {
	t.Helper()
	for dir := testDirectory; ; dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "cmd", "dev", "released", "surface")); err == nil {
			return filepath.Join(dir, "cmd", "dev", "released", "surface")
		}
		if dir == filepath.Dir(dir) {
			t.Fatalf("no directory above %s contains cmd/dev/released/surface", testDirectory)
		}
	}
}

// testDirectory is read before any test can change the working directory.
var testDirectory, _ = os.Getwd()

//go:embed changed.txt
var changed string

// withChanges returns the released lines as the rows of changed.txt have altered them.
func withChanges(released []string, changes string) []string {
	lines := slices.Clone(released)
	for row := range strings.Lines(changes) {
		cells := strings.Split(strings.TrimSpace(row), " | ")
		if len(cells) != 3 || strings.HasPrefix(row, "#") {
			continue
		}
		for i, line := range lines {
			if strings.HasPrefix(line, cells[0]+" ") {
				lines[i] = strings.Replace(line, cells[1], cells[2], 1)
			}
		}
	}
	return lines
}

// missing returns the released lines that are absent today, with their replacements. Today's list is sorted.
func missing(released, today []string) (complaints []string) {
	for _, line := range released {
		if _, there := slices.BinarySearch(today, line); there {
			continue
		}
		name, _, _ := strings.Cut(line, " ")
		now := "gone"
		if i := slices.IndexFunc(today, func(l string) bool { return l == name || strings.HasPrefix(l, name+" ") }); i >= 0 {
			now = "now " + today[i]
		}
		complaints = append(complaints, "released was "+line+"; "+now)
	}
	return complaints
}
