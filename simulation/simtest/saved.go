package simtest

import (
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode"

	"troupe/gateway/charset"
	"troupe/simulation"
)

const (
	// savedDir holds the scenario files of a package's tests.
	savedDir = "testdata/sim"
	// savedSeeds is the number of seeds that a scenario file is run with. After a change of the code,
	// its own seed keeps the faults but not their exact timing.
	savedSeeds = 5
	// maxFileBytes is the size of the largest scenario file.
	maxFileBytes = 1 << 20
	// maxStemBytes keeps file names within the limit of file systems.
	maxStemBytes = 150
)

// fileStem returns the start of the names of a test's files. It contains no hyphen.
func fileStem(test string, call int) string {
	stem := strings.Map(func(r rune) rune {
		switch {
		case r == '/':
			return '.'
		case unicode.IsLetter(r) || unicode.IsDigit(r):
			return r
		}
		return '_'
	}, test)
	if len(stem) > maxStemBytes {
		sum := fnv.New32a()
		sum.Write([]byte(test))
		stem = fmt.Sprintf("%s_%08x", strings.ToValidUTF8(stem[:maxStemBytes], ""), sum.Sum32())
	}
	if call > 1 {
		stem += fmt.Sprintf("+%d", call)
	}
	return stem
}

// savedFiles lists a test's scenario files in dir: those whose name up to the first hyphen is stem,
// and those that are not named after any test.
func savedFiles(dir, stem string) (paths []string, err error) {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("cannot list the saved scenarios: %w", err)
	}
	for _, e := range entries {
		name, isText := strings.CutSuffix(e.Name(), ".txt")
		owner, _, _ := strings.Cut(name, "-")
		shared := !strings.HasPrefix(owner, "Test") && !strings.HasPrefix(owner, "Fuzz") && !strings.HasPrefix(owner, ".")
		if isText && !e.IsDir() && (owner == stem || shared) {
			paths = append(paths, filepath.Join(dir, e.Name()))
		}
	}
	return paths, nil
}

// readScenario reads a scenario file, and adds the settings of the test that it lacks. name appears in
// errors.
func readScenario(path, name string, test *simulation.Scenario) (*simulation.Scenario, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("cannot read the scenario: %w", err)
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, maxFileBytes+1))
	if err != nil {
		return nil, fmt.Errorf("cannot read the scenario: %w", err)
	} else if len(text) > maxFileBytes {
		return nil, fmt.Errorf("cannot read the scenario %s: the limit is %d bytes", name, maxFileBytes)
	}
	if text, err = charset.Decode(text); err != nil {
		return nil, fmt.Errorf("cannot read the scenario %s: %w", name, err)
	}
	// They go at the end, so that errors have the file's line numbers.
	merged := string(text) + "\n"
	own := strings.FieldsFunc(merged, func(r rune) bool { return r == '\n' || r == '\r' })
	for line := range strings.Lines(test.WithSteps(nil).String()) {
		if !slices.ContainsFunc(own, func(other string) bool { return settingKey(other) == settingKey(line) }) {
			merged += line
		}
	}
	return simulation.ParseHostedScenario(name, merged)
}

// settingKey returns what a line sets, such as "brokers" or "topic orders".
func settingKey(line string) string {
	separator := func(r rune) bool { return unicode.IsSpace(r) || strings.ContainsRune(`:="'`, r) }
	words := append(strings.FieldsFunc(line, separator), "", "")
	key := strings.ToLower(words[0])
	if key == "topic" {
		key += " " + words[1]
	}
	return key
}

// saveScenario writes a scenario that fails to a new file, and returns its path. If the test has the
// same scenario already, it returns that file.
func saveScenario(dir, stem string, s *simulation.Scenario, failure string) (path string, err error) {
	headline, _, _ := strings.Cut(strings.ReplaceAll(failure, "\r", " "), "\n")
	text := fmt.Sprintf("# This scenario failed with:\n# %.200s\n%v", headline, s)
	if err := os.MkdirAll(dir, 0o777); err != nil {
		return "", err
	}
	for n := 1; ; n++ {
		path = filepath.Join(dir, fmt.Sprintf("%s-%d.txt", stem, s.Seed))
		if n > 1 {
			path = filepath.Join(dir, fmt.Sprintf("%s-%d-%d.txt", stem, s.Seed, n))
		}
		f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o666)
		if err == nil {
			_, err = f.WriteString(text)
			return path, errors.Join(err, f.Close())
		} else if !errors.Is(err, fs.ErrExist) {
			return "", err
		}
		if old, _ := os.ReadFile(path); strings.HasSuffix(string(old), "\n"+s.String()) {
			return path, nil
		}
	}
}
