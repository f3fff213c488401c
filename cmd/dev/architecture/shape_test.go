package architecture

import (
	"fmt"
	"go/ast"
	"go/token"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
)

// A longer file or function probably does two jobs. Tests may be longer.
const (
	maxFileLines     = 500
	maxFunctionLines = 70
)

// TestTopLevel checks the repository's root against the list of permitted entries.
func TestTopLevel(t *testing.T) {
	entries, err := os.ReadDir(root)
	if err != nil {
		t.Fatal(err)
	}
	for _, entry := range entries {
		name := entry.Name()
		if slices.Contains(ignoredAtRoot, name) || strings.HasSuffix(name, ".prof") || strings.HasSuffix(name, ".test") {
			continue
		}
		if !slices.Contains(topLevel, name) {
			t.Errorf("%s lies at the root; permitted are %s", name, strings.Join(topLevel, " "))
		}
	}
}

// TestPackagesHaveDoc requires a doc.go with a package comment in every package.
func TestPackagesHaveDoc(t *testing.T) {
	described := map[string]bool{}
	for _, f := range moduleFiles(t) {
		if path.Base(f.path) == "doc.go" && f.tree.Doc != nil {
			described[f.folder()] = true
		}
	}
	reported := map[string]bool{}
	for _, f := range moduleFiles(t) {
		if folder := f.folder(); !described[folder] && !reported[folder] {
			reported[folder] = true
			t.Errorf("%s has no doc.go that says what the package is for", folder)
		}
	}
}

// TestDocumented requires a comment on everything exported.
func TestDocumented(t *testing.T) { checkAll(t, undocumented) }

func undocumented(f *file) []string {
	if f.isTest() {
		return nil
	}
	var problems []string
	require := func(name *ast.Ident, docs ...*ast.CommentGroup) {
		if name.IsExported() && !slices.ContainsFunc(docs, func(c *ast.CommentGroup) bool { return c != nil }) {
			problems = append(problems, fmt.Sprintf("%s: %s has no comment", f.at(name.Pos()), name.Name))
		}
	}
	for _, d := range f.tree.Decls {
		switch d := d.(type) {
		case *ast.FuncDecl:
			if d.Recv == nil || receiver(d).IsExported() {
				require(d.Name, d.Doc)
			}
		case *ast.GenDecl:
			for _, s := range d.Specs {
				switch s := s.(type) {
				case *ast.TypeSpec:
					require(s.Name, d.Doc, s.Doc, s.Comment)
				case *ast.ValueSpec:
					for _, name := range s.Names {
						require(name, d.Doc, s.Doc, s.Comment)
					}
				}
			}
		}
	}
	return problems
}

// receiver returns the name of the type that a method belongs to.
func receiver(d *ast.FuncDecl) *ast.Ident {
	t := d.Recv.List[0].Type
	for {
		switch x := t.(type) {
		case *ast.StarExpr:
			t = x.X
		case *ast.IndexExpr:
			t = x.X
		case *ast.IndexListExpr:
			t = x.X
		case *ast.Ident:
			return x
		default:
			return ast.NewIdent("_")
		}
	}
}

// TestSizes finds files and functions that have grown too long.
func TestSizes(t *testing.T) { checkAll(t, oversized) }

func oversized(f *file) []string {
	if f.isTest() {
		return nil
	}
	var problems []string
	if n := f.lines(); n > maxFileLines {
		problems = append(problems, fmt.Sprintf("%s: %d lines, at most %d: which second noun lives in it?", f.path, n, maxFileLines))
	}
	for _, d := range f.tree.Decls {
		if d, ok := d.(*ast.FuncDecl); ok {
			first, last := f.set.Position(d.Pos()).Line, f.set.Position(d.End()).Line
			if n := last - first + 1; n > maxFunctionLines {
				problems = append(problems, fmt.Sprintf("%s: %s has %d lines, at most %d", f.at(d.Pos()), d.Name.Name, n, maxFunctionLines))
			}
		}
	}
	return problems
}

// TestCommandSizes keeps commands out of package main, and each group of them readable.
func TestCommandSizes(t *testing.T) {
	const maxMainLines, maxGroupLines = 399, 3500
	lines := map[string]int{}
	for _, f := range moduleFiles(t) {
		if !f.isTest() {
			lines[f.folder()] += f.lines()
		}
	}
	for folder, n := range lines {
		if folder == "cmd/troupe" && n > maxMainLines || within(folder, commands) && n > maxGroupLines {
			t.Errorf("%s has %d lines of source; move commands to a new package in %s", folder, n, commands)
		}
	}
}

// TestNames finds files and packages whose names say nothing.
func TestNames(t *testing.T) { checkAll(t, badNames) }

func badNames(f *file) []string {
	var problems []string
	name := strings.TrimSuffix(strings.TrimSuffix(path.Base(f.path), ".go"), "_test")
	for _, word := range append(strings.Split(name, "_"), strings.Split(f.folder(), "/")...) {
		if slices.Contains(vagueWords, word) {
			problems = append(problems, fmt.Sprintf("%s: %q says nothing about what is in it", f.path, word))
		}
	}
	return problems
}

// TestNoSleeps finds tests that wait for a fixed time instead of for a condition.
func TestNoSleeps(t *testing.T) { checkAll(t, sleeps) }

func sleeps(f *file) []string {
	if !f.isTest() {
		return nil
	}
	var problems []string
	names := importNames(f)
	const simtest = "simulation/simtest"
	if f.folder() == simtest || slices.Contains(slices.Collect(maps.Values(names)), module+"/"+simtest) {
		return nil // its time is virtual
	}
	ofTime := func(n ast.Node, name string) bool {
		s, ok := n.(*ast.SelectorExpr)
		if !ok || s.Sel.Name != name {
			return false
		}
		x, ok := s.X.(*ast.Ident)
		return ok && names[x.Name] == "time"
	}
	bubbles := slices.Contains(slices.Collect(maps.Values(names)), "testing/synctest")
	var limits []ast.Stmt // time.After as a case of a select; on its own it is a sleep, which is free only in a synctest bubble
	ast.Inspect(f.tree, func(n ast.Node) bool {
		if ofTime(n, "Sleep") {
			problems = append(problems, fmt.Sprintf("%s: time.Sleep in a test; wait for the thing itself", f.at(n.Pos())))
		}
		if c, ok := n.(*ast.CommClause); ok {
			limits = append(limits, c.Comm)
		}
		if wait, ok := n.(*ast.ExprStmt); ok && !bubbles && !slices.Contains(limits, ast.Stmt(wait)) {
			if from, ok := wait.X.(*ast.UnaryExpr); ok && from.Op == token.ARROW {
				if call, ok := from.X.(*ast.CallExpr); ok && ofTime(call.Fun, "After") {
					problems = append(problems, fmt.Sprintf("%s: a test waits for time.After; use testing/synctest", f.at(n.Pos())))
				}
			}
		}
		return true
	})
	return problems
}

// TestNothingLeftForLater finds notes that promise work instead of doing it.
func TestNothingLeftForLater(t *testing.T) { checkAll(t, todoComments) }

func todoComments(f *file) []string {
	var problems []string
	for _, group := range f.tree.Comments {
		for _, c := range group.List {
			for _, mark := range []string{"TO" + "DO", "FIX" + "ME", "XX" + "X:"} {
				if strings.Contains(c.Text, mark) {
					problems = append(problems, fmt.Sprintf("%s: %s", f.at(token.Pos(c.Pos())), c.Text))
				}
			}
		}
	}
	return problems
}
