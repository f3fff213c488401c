package main

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"troupe/cmd/troupe/internal/cli"
)

// TestFlagsTakeOneWord checks that every flag's placeholder is one word. pflag uses any backquoted
// text in the help as the placeholder.
func TestFlagsTakeOneWord(t *testing.T) {
	var look func(*cobra.Command)
	look = func(c *cobra.Command) {
		c.Flags().VisitAll(func(f *pflag.Flag) {
			if word, _ := pflag.UnquoteUsage(f); strings.Contains(word, " ") {
				t.Errorf("%s --%s %s", c.CommandPath(), f.Name, word)
			}
		})
		for _, verb := range c.Commands() {
			look(verb)
		}
	}
	look(rootCommand(&cli.Session{}))
}

// TestCompletion generates the shell scripts, and completes the names of existing topics.
func TestCompletion(t *testing.T) {
	for _, shell := range []string{"bash", "zsh", "fish"} {
		if script := must(t, "", "completion", shell); !strings.Contains(script, "__complete") || !strings.Contains(script, "troupe") {
			t.Errorf("%s gets %q", shell, script)
		}
	}
	if got := troupe(t, "", "completion", "bahs"); got.code != cli.ExitUsage || got.out != "" || !strings.Contains(got.problems, "did you mean bash?") {
		t.Errorf("a typing error: exit %d\n%s%s", got.code, got.out, got.problems)
	}
	at := "--broker=" + startBroker(t).Gateway
	must(t, "", "topic", "create", "pets", at)
	must(t, "", "topic", "create", "birds", at)
	for _, c := range []struct{ line, want string }{
		{"topic describe p", "pets\n:4\n"}, // 4: no files
		{"topic delete ", "birds\npets\n:4\n"},
		{"consume b", "birds\n:4\n"},
		{"produce pets /tm", ":0\n"}, // files
		{"topic create p", ":0\n"},
	} {
		if got := must(t, "", append([]string{"__complete", at}, strings.Split(c.line, " ")...)...); got != c.want {
			t.Errorf("%s: %q, want %q", c.line, got, c.want)
		}
	}
	if got := must(t, "", "__complete", "--broker="+freeAddress(t), "topic", "describe", ""); got != ":4\n" {
		t.Errorf("without a broker: %q", got)
	}
}
