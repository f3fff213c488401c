package main

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// licences returns the licences of all linked modules, which redistribution requires. Each text
// appears once, after the names of the modules that it covers.
func licences(ctx context.Context, source string, r release) ([]byte, error) {
	arguments := []string{"list", "-m", "-f", "{{.Path}} {{.Version}}\t{{.Dir}}"}
	for _, m := range r.modules {
		arguments = append(arguments, m.Path)
	}
	command := exec.CommandContext(ctx, "go", arguments...)
	command.Dir, command.Env = source, environment("GOWORK=off")
	var problems bytes.Buffer
	command.Stderr = &problems
	listed, err := command.Output()
	if err != nil {
		return nil, fmt.Errorf("go list -m: %w\n%s", err, problems.String())
	}
	listed = fmt.Appendf(listed, "the access log of `troupe demo`\t%s\n", filepath.Join(source, "cmd/troupe/accesslog"))
	var texts []string
	owners := map[string][]string{}
	for _, line := range strings.Split(strings.TrimSpace(string(listed)), "\n") {
		module, directory, _ := strings.Cut(line, "\t")
		names, err := filepath.Glob(filepath.Join(directory, "[LCN][IO][CPT]*")) // LICENSE, LICENCE, COPYING, NOTICE, with any ending
		if err != nil {
			return nil, err
		}
		if len(names) == 0 {
			return nil, fmt.Errorf("%s has no licence file in %q: check its terms before distributing it",
				module, directory)
		}
		for _, name := range names {
			text, err := os.ReadFile(name)
			if err != nil {
				return nil, err
			}
			if owners[string(text)] == nil {
				texts = append(texts, string(text))
			}
			owners[string(text)] = append(owners[string(text)], module)
		}
	}
	out := bytes.NewBufferString(
		"Troupe includes the modules below under the following licences. Go's standard library has the same licence " +
			"as golang.org/x/sys.\n")
	for _, text := range texts {
		slices.Sort(owners[text])
		fmt.Fprintf(out, "\n%s\n%s\n\n%s\n", strings.Repeat("-", 80), strings.Join(owners[text], "\n"), strings.TrimSpace(text))
	}
	return out.Bytes(), nil
}
