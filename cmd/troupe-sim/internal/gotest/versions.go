package gotest

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
)

// moduleFile is the part of go.mod that selects versions.
type moduleFile struct {
	Go      string
	Require []moduleVersion
	Replace []struct{ Old moduleVersion }
}

type moduleVersion struct{ Path, Version string }

func readModuleFile(ctx context.Context) (f moduleFile, err error) {
	out, err := goOutput(ctx, "mod", "edit", "-json")
	if err == nil {
		err = json.Unmarshal(out, &f)
	}
	return f, err
}

// printChanges lists the versions that differ from those in an earlier file.
func (f moduleFile) printChanges(out io.Writer, before moduleFile) {
	if f.Go != before.Go {
		fmt.Fprintf(out, "upgraded go %s => %s\n", before.Go, f.Go)
	}
	var example *moduleVersion
	for _, old := range before.Require {
		i := slices.IndexFunc(f.Require, func(m moduleVersion) bool { return m.Path == old.Path })
		pinned := slices.Contains(f.Replace, struct{ Old moduleVersion }{moduleVersion{Path: old.Path}})
		if i < 0 || f.Require[i] == old || pinned {
			continue
		}
		fmt.Fprintf(out, "upgraded %s %s => %s\n", old.Path, old.Version, f.Require[i].Version)
		if example == nil {
			example = &old
		}
	}
	if example != nil {
		fmt.Fprintf(out, "Your application is now built with these versions too. To keep one, pin it, for example:\n"+
			"  go mod edit -replace %s=%[1]s@%s && go mod tidy\n", example.Path, example.Version)
	}
}
