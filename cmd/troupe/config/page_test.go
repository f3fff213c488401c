package config

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "rewrite the reference in CONFIGURATION.md")

const pagePath = "../../../docs/reference/CONFIGURATION.md"

// TestConfigurationPage checks the reference in docs/reference/CONFIGURATION.md against the table of settings.
// -update rewrites it.
func TestConfigurationPage(t *testing.T) {
	const heading = "## Broker settings\n"
	code := func(prefix, text string) string {
		if text == "" {
			return ""
		}
		return "`" + prefix + text + "`"
	}
	flags := regexp.MustCompile(`--[a-z-]+`)
	var want strings.Builder
	want.WriteString(heading)
	last := ""
	for _, s := range Settings() {
		if section, _, _ := strings.Cut(s.Name, "."); section != last {
			fmt.Fprintf(&want, "\n### %s\n\n| Setting | Flag | Default | Description |\n|---|---|---|---|\n", section)
			last = section
		}
		fmt.Fprintf(&want, "| `%s` | %s | %s | %s |\n",
			s.Name, code("--", s.Flag), code("", s.Default()), flags.ReplaceAllString(s.Description, "`$0`"))
	}

	page, err := os.ReadFile(pagePath)
	if err != nil {
		t.Fatal(err)
	}
	text, _, _ := strings.Cut(string(page), heading)
	if *update {
		if err := os.WriteFile(pagePath, []byte(text+want.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if string(page) != text+want.String() {
		t.Error("CONFIGURATION.md is out of date: run go test ./cmd/troupe/config -run TestConfigurationPage -update")
	}
}

// TestConfigurationPageExample loads the example file in docs/reference/CONFIGURATION.md.
func TestConfigurationPageExample(t *testing.T) {
	page, err := os.ReadFile(pagePath)
	if err != nil {
		t.Fatal(err)
	}
	_, rest, found := strings.Cut(string(page), "```yaml\n")
	if !found {
		t.Fatal("the page has no example file")
	}
	example, _, _ := strings.Cut(rest, "```")
	load(t, Sources{File: write(t, example)})
}
