package architecture

import (
	"fmt"
	"go/ast"
	"go/token"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// clockFuncs are the functions of package time that make a program depend on when it runs.
var clockFuncs = []string{"Now", "Since", "Until", "Sleep", "After", "AfterFunc", "Tick", "NewTimer", "NewTicker"}

// seeded are the parts of math/rand/v2 whose output depends only on a given seed.
var seeded = []string{"Rand", "Source", "New", "NewPCG", "PCG", "NewChaCha8", "ChaCha8"}

// blockingCalls are protoactor's calls that read the wall clock or block a thread, beyond the reach of a simulated clock.
var blockingCalls = []string{"RequestFuture", "SetReceiveTimeout", "PoisonFuture", "StopFuture", "WithReceiveTimeout"}

// TestStatements finds clocks, goroutines and global randomness in layers that must not have them.
func TestStatements(t *testing.T) { checkAll(t, wrongStatements) }

// wrongStatements returns the statements that a clockless or sequential layer forbids, and blocking
// calls in actors.
func wrongStatements(f *file) []string {
	r := layerOf(f.folder())
	if r == nil || f.isTest() || slices.Contains(r.exempt, f.path) {
		return nil
	}
	var problems []string
	report := func(p token.Pos, what string) {
		problems = append(problems, fmt.Sprintf("%s: %s in %s; %s", f.at(p), what, r.folder, advice(r)))
	}
	names := importNames(f)
	ast.Inspect(f.tree, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.GoStmt:
			if r.sequential {
				report(n.Pos(), "go statement")
			}
		case *ast.SelectStmt:
			if r.sequential {
				report(n.Pos(), "select statement")
			}
		case *ast.SelectorExpr:
			if slices.Contains(blockingCalls, n.Sel.Name) && (r.folder == "actors" || r.folder == "simulation") {
				report(n.Pos(), "call of "+n.Sel.Name)
			}
			switch x, ok := n.X.(*ast.Ident); {
			case !ok:
			case names[x.Name] == "time" && r.clockless && slices.Contains(clockFuncs, n.Sel.Name):
				report(n.Pos(), "time."+n.Sel.Name)
			case strings.HasPrefix(names[x.Name], "math/rand") && r.clockless && !slices.Contains(seeded, n.Sel.Name):
				report(n.Pos(), names[x.Name]+"."+n.Sel.Name)
			}
		}
		return true
	})
	return problems
}

// advice says what to use in place of a forbidden statement.
func advice(r *layer) string {
	switch {
	case within(r.folder, "partitions"):
		return "time, randomness and work are handed in and out: decide here, act elsewhere"
	case r.folder == "actors":
		return "use the seams (" + strings.Join(r.exempt, ", ") + " may)"
	case within(r.folder, "wal"):
		return "goroutines and clocks are the caller's"
	default:
		return "draw it from the seed and the virtual clock"
	}
}

// importNames maps a file's import names to their paths.
func importNames(f *file) map[string]string {
	names := map[string]string{}
	for _, spec := range f.tree.Imports {
		target, err := strconv.Unquote(spec.Path.Value)
		if err != nil {
			continue
		}
		name := target[strings.LastIndex(target, "/")+1:]
		if name == "v2" {
			name = "rand" // math/rand/v2, the only one of the standard library
		}
		if spec.Name != nil {
			name = spec.Name.Name
		}
		names[name] = target
	}
	return names
}
