package main

import (
	"bufio"
	"context"
	"errors"
	"flag"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"troupe/simulation/testenv"
)

var firstPrograms = flag.String("first-programs", "", "a new directory in which to run the programs of the guides")

const (
	clientsPage = "../../docs/guides/CLIENTS.md"
	queuesPage  = "../../docs/guides/QUEUES.md"
)

// schedulingSections are the headings of the programs in QUEUES.md, by language.
var schedulingSections = map[string]string{"Python": "## Scheduling in Python", "Java": "## Scheduling in Java"}

// TestFirstPrograms runs each language's files and commands as printed. All use one group, so each
// reads its own record only if the one before has committed. The programs of QUEUES.md use the libraries
// that those of CLIENTS.md have installed.
func TestFirstPrograms(t *testing.T) {
	if *firstPrograms == "" {
		testenv.Elsewhere(t, "first-programs")
	}
	testenv.Need(t, "python3", "npm", "mvn")
	bin := t.TempDir()
	self, selfErr := os.Executable()
	if err := errors.Join(selfErr, os.Symlink(self, filepath.Join(bin, "troupe"))); err != nil {
		t.Fatal(err)
	}
	startDefaultDev(t)
	environment := append(os.Environ(), "PATH="+bin+":"+os.Getenv("PATH"), "XDG_CONFIG_HOME=")
	for _, s := range sectionSteps(t, queuesPage, "## Scheduled records") {
		s.run(t, bin, environment)
	}
	for _, language := range []string{"Python", "Node.js", "Go", "Java"} {
		t.Run(language, func(t *testing.T) {
			directory := filepath.Join(*firstPrograms, language)
			saveFiles(t, clientsPage, "## "+language, directory)
			steps := pageSteps(t, clientsPage, func(heading string) bool { return heading == "## "+language })
			if len(steps) != 3 {
				t.Fatalf("found %d commands; want one each to install, run and test", len(steps))
			}
			for _, s := range steps {
				s.timeout = 5 * time.Minute // for downloads
				s.run(t, directory, environment)
			}
			if heading, ok := schedulingSections[language]; ok {
				t.Run("scheduling", func(t *testing.T) { runSchedulingProgram(t, heading, directory, environment) })
			}
		})
	}
}

// printedFile matches a code block that begins with the name of its file in a comment.
var printedFile = regexp.MustCompile("(?s)```\\w+\n((?:#|//|<!--) (\\S+).*?)```")

// saveFiles writes the files that a section of a page prints.
func saveFiles(t *testing.T, page, heading, directory string) {
	t.Helper()
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(text), "\n"+heading+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	for _, match := range printedFile.FindAllStringSubmatch(section, -1) {
		path := filepath.Join(directory, match[2])
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(match[1]), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
}

// runSchedulingProgram runs a producer of QUEUES.md and its worker, and checks that the record was not
// delivered early. Both limits are lower bounds, so a slow machine cannot fail them.
func runSchedulingProgram(t *testing.T, heading, directory string, environment []string) {
	const delay = 5 * time.Second // as the page says
	saveFiles(t, queuesPage, heading, directory)
	steps := sectionSteps(t, queuesPage, heading)
	if len(steps) != 2 || len(steps[1].output) == 0 {
		t.Fatalf("found %d commands; want a producer, and a worker with its output", len(steps))
	}
	started := time.Now().Truncate(time.Millisecond)
	for _, s := range steps {
		s.run(t, directory, environment)
	}
	delivered := time.Now()

	times := strings.Fields(must(t, "", "consume", "later", "--until", "end", "--format", `%t\n`))
	due, err := time.Parse(time.RFC3339, times[len(times)-1])
	if err != nil {
		t.Fatal(err)
	}
	if ahead := due.Sub(started); ahead < delay {
		t.Errorf("the record is due %v after the program started; want at least %v", ahead, delay)
	}
	if delivered.Before(due) {
		t.Errorf("the record was delivered at least %v early", due.Sub(delivered))
	}
}

// startDefaultDev runs `troupe dev` until the test ends, and requires that it has the standard ports.
func startDefaultDev(t *testing.T) {
	data := t.TempDir()
	ctx, interrupt := context.WithCancel(context.WithoutCancel(t.Context()))
	from, to := io.Pipe()
	go func() {
		execute(ctx, []string{"dev", "--data", data}, strings.NewReader(""), to, t.Output())
		to.Close()
	}()
	t.Cleanup(func() { interrupt(); _, _ = io.Copy(io.Discard, from) })
	printed, secret := "", filepath.Join(data, "secret")
	for lines := bufio.NewScanner(from); !strings.Contains(printed, "Ctrl-C") && lines.Scan(); {
		printed += lines.Text() + "\n"
	}
	for _, want := range []string{"localhost:9092", "localhost:8081", secret} {
		if !strings.Contains(printed, want) {
			t.Fatalf("troupe dev does not print %s:\n%s", want, printed)
		}
	}
	for _, broker := range []string{"127.0.0.1:9642", "127.0.0.1:9652", "127.0.0.1:9662"} {
		must(t, "", "topic", "list", "--secret-file", secret, "--broker", broker)
	}
	resp, err := http.Get("http://localhost:8081/subjects")
	if err != nil || resp.StatusCode != http.StatusOK {
		t.Fatalf("the registry responds with %v, %v", resp, err)
	}
	resp.Body.Close()
}
