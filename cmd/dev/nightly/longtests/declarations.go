package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
)

const module = "troupe/"

// declaration is a function, a method or a package's variable.
type declaration struct {
	dir, name string
	inTest    bool
	imports   []string        // the directories that its file imports
	mentions  map[string]bool // all identifiers in it
}

// mayUse reports whether d mentions the name of a declaration that it can see.
func (d *declaration) mayUse(other *declaration) bool {
	if !d.mentions[other.name] {
		return false
	}
	if other.inTest {
		return d.inTest && d.dir == other.dir
	}
	return d.dir == other.dir || token.IsExported(other.name) && slices.Contains(d.imports, other.dir)
}

var testName = regexp.MustCompile(`^(Test|Fuzz|Example)`)

// longTests returns the tests that depend on the tier, by directory.
func longTests(all []*declaration) map[string][]string {
	tests, reached := map[string][]string{}, map[*declaration]bool{}
	for queue := []*declaration{{dir: "simulation/testenv", name: "Short"}}; len(queue) > 0; queue = queue[1:] {
		used := queue[0]
		for _, d := range all {
			isTest := d.inTest && testName.MatchString(d.name)
			if reached[d] || !d.mayUse(used) && !(isTest && used.name == "TestMain" && used.dir == d.dir) {
				continue
			}
			reached[d], queue = true, append(queue, d)
			if isTest {
				tests[d.dir] = append(tests[d.dir], d.name)
			}
		}
	}
	return tests
}

func readDeclarations(checkout fs.FS) (all []*declaration, err error) {
	err = fs.WalkDir(checkout, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && (name == "bin" || name == ".git" || entry.Name() == "testdata"):
			return fs.SkipDir
		case entry.IsDir() || path.Ext(name) != ".go":
			return nil
		}
		text, err := fs.ReadFile(checkout, name)
		if err != nil {
			return err
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, text, parser.SkipObjectResolution)
		if err == nil {
			all = append(all, declarationsOf(name, file)...)
		}
		return err
	})
	return all, err
}

func declarationsOf(name string, file *ast.File) (all []*declaration) {
	common := declaration{dir: path.Dir(name), inTest: strings.HasSuffix(name, "_test.go")}
	for _, spec := range file.Imports {
		common.imports = append(common.imports, strings.TrimPrefix(strings.Trim(spec.Path.Value, `"`), module))
	}
	ast.Inspect(file, func(node ast.Node) bool {
		var names []*ast.Ident
		switch node := node.(type) {
		case *ast.FuncDecl:
			names = []*ast.Ident{node.Name}
		case *ast.ValueSpec:
			names = node.Names
		}
		for _, declared := range names {
			d := common
			d.name, d.mentions = declared.Name, map[string]bool{}
			for inner := range ast.Preorder(node) {
				if ident, ok := inner.(*ast.Ident); ok {
					d.mentions[ident.Name] = true
				}
			}
			all = append(all, &d)
		}
		return names == nil
	})
	return all
}
