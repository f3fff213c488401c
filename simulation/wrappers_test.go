package simulation

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"troupe/partitions/replica"
	"troupe/partitions/tier"
	"troupe/simulation/internal/disk"
	"troupe/wal"
	"troupe/wal/directory"
)

// A wrapper that embeds an interface hides every other method, and the broker then silently takes its
// fallback path. So a wrapper must implement each of the broker's interfaces that the wrapped type does.
func TestWrappersKeepOptionalInterfaces(t *testing.T) {
	interfaces := declaredInterfaces(t, "partitions", "partitions/replica", "actors", "actors/internal/*")
	for _, c := range []struct {
		inner, wrapper any
		hides          []string
	}{
		{inner: &wal.Log{}, wrapper: &disk.RealLog{}},
		{inner: &wal.Log{}, wrapper: committingLog{}},
		{inner: &disk.Twin{}, wrapper: &recordedLog{}},
		{inner: new(wal.Log).Compacted(), wrapper: recordedStore{}},
		{inner: &directory.Directory{}, wrapper: &disk.RealDisk{}},
		{inner: &directory.Directory{}, wrapper: &logRecorder{}},
		{
			inner: &wal.Log{}, wrapper: replica.WithTier(nil, tier.View{State: tier.State{Name: tier.Name{Term: 1}}}),
			// It is only read.
			hides: []string{"Commit", "ReserveReplay", "TryCommit"},
		},
	} {
		inner, wrapper := reflect.ValueOf(c.inner), reflect.ValueOf(c.wrapper)
		var required, hidden []string
		for _, methods := range interfaces {
			if !slices.ContainsFunc(methods, func(name string) bool { return !inner.MethodByName(name).IsValid() }) {
				required = append(required, methods...)
			}
		}
		slices.Sort(required)
		for _, name := range slices.Compact(required) {
			if m := wrapper.MethodByName(name); !m.IsValid() || m.Type() != inner.MethodByName(name).Type() {
				hidden = append(hidden, name)
			}
		}
		if len(required) == 0 {
			t.Errorf("found no interface of %T", c.inner)
		} else if !slices.Equal(hidden, c.hides) {
			t.Errorf("%T hides the methods %v of %T, want %v", c.wrapper, hidden, c.inner, c.hides)
		}
	}
}

// declaredInterfaces returns the names of the explicit methods of each interface in some packages or patterns,
// including unexported and anonymous ones.
func declaredInterfaces(t *testing.T, packages ...string) (all [][]string) {
	t.Helper()
	for _, directory := range packages {
		names, err := filepath.Glob(filepath.Join("..", directory, "*.go"))
		if len(names) == 0 {
			t.Fatalf("%s has no source files (%v)", directory, err)
		}
		for _, name := range names {
			if strings.HasSuffix(name, "_test.go") {
				continue
			}
			file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
			must(t, err)
			for node := range ast.Preorder(file) {
				if i, ok := node.(*ast.InterfaceType); ok {
					var methods []string
					for _, m := range i.Methods.List {
						if len(m.Names) > 0 {
							methods = append(methods, m.Names[0].Name)
						}
					}
					all = append(all, methods)
				}
			}
		}
	}
	return all
}
