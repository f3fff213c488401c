package client

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Every foreign type in the exported API has an alias here, and so has every code, so that programs
// need only this package.
func TestProgramsNeedThisPackageAlone(t *testing.T) {
	named, used := map[string]bool{}, map[string]string{}
	paths, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for _, d := range file.Decls {
			switch d := d.(type) {
			case *ast.FuncDecl:
				if d.Name.IsExported() {
					mentions(d.Type, d.Name.Name, used)
				}
			case *ast.GenDecl:
				for _, spec := range d.Specs {
					switch spec := spec.(type) {
					case *ast.TypeSpec:
						if from := foreign(spec.Type); from != "" && spec.Assign.IsValid() {
							named[from] = true
						} else if structure, ok := spec.Type.(*ast.StructType); ok && spec.Name.IsExported() {
							for _, field := range structure.Fields.List {
								if len(field.Names) == 0 || field.Names[0].IsExported() {
									mentions(field.Type, spec.Name.Name, used)
								}
							}
						}
					case *ast.ValueSpec:
						for _, value := range spec.Values {
							named[foreign(value)] = true
						}
					}
				}
			}
		}
	}
	source, err := os.ReadFile("../protocol/errors.go")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(source)) {
		if words := strings.Fields(line); len(words) == 4 && strings.HasPrefix(words[0], "Code") && words[1] == "Code" {
			used["protocol."+words[0]] = "the table of errors"
		}
	}
	if len(used) < 50 {
		t.Errorf("only %d names were found", len(used))
	}
	for name, by := range used {
		if !named[name] {
			t.Errorf("%s mentions %s, which has no name in this package", by, name)
		}
	}
}

// mentions records the names from other packages of this module that occur in a type.
func mentions(in ast.Node, by string, used map[string]string) {
	ast.Inspect(in, func(n ast.Node) bool {
		if e, ok := n.(ast.Expr); ok && foreign(e) != "" {
			used[foreign(e)] = by
		}
		return true
	})
}

// foreign returns e as a qualified name if it is from another package of this module, and otherwise
// "".
func foreign(e ast.Expr) string {
	selector, ok := e.(*ast.SelectorExpr)
	if !ok {
		return ""
	}
	from, ok := selector.X.(*ast.Ident)
	if !ok || from.Name != "id" && from.Name != "batch" && from.Name != "protocol" {
		return ""
	}
	return from.Name + "." + selector.Sel.Name
}
