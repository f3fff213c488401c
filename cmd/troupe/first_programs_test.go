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

var firstPrograms = flag.String("first-programs", "", "a new directory in which to run the programs of CLIENTS.md")

const clientsPage = "../../docs/guides/CLIENTS.md"

// TestFirstPrograms runs each language's files and commands as printed. All use one group, so each
// reads its own record only if the one before has committed.
func TestFirstPrograms(t *testing.T) {
	if *firstPrograms == "" {
		testenv.Elsewhere(t, "first-programs")
	}
	testenv.Need(t, "python3", "npm", "mvn")
	bin := t.TempDir()
	self, selfErr := os.Executable()
	page, err := os.ReadFile(clientsPage)
	if err := errors.Join(selfErr, err, os.Symlink(self, filepath.Join(bin, "troupe"))); err != nil {
		t.Fatal(err)
	}
	startDefaultDev(t)
	file := regexp.MustCompile("(?s)```\\w+\n((?:#|//|<!--) (\\S+).*?)```")
	for _, language := range []string{"Python", "Node.js", "Go", "Java"} {
		t.Run(language, func(t *testing.T) {
			directory := filepath.Join(*firstPrograms, language)
			_, section, _ := strings.Cut(string(page), "\n## "+language+"\n")
			section, _, _ = strings.Cut(section, "\n## ")
			for _, match := range file.FindAllStringSubmatch(section, -1) {
				path := filepath.Join(directory, match[2])
				if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(match[1]), 0o644)); err != nil {
					t.Fatal(err)
				}
			}
			steps := pageSteps(t, clientsPage, func(heading string) bool { return heading == "## "+language })
			if len(steps) != 3 {
				t.Fatalf("found %d commands; want one each to install, run and test", len(steps))
			}
			for _, s := range steps {
				s.timeout = 5 * time.Minute // for downloads
				s.run(t, directory, append(os.Environ(), "PATH="+bin+":"+os.Getenv("PATH"), "XDG_CONFIG_HOME="))
			}
		})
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
