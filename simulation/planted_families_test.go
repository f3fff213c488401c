package simulation

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"slices"
	"testing"
)

func TestPlantedBugsApply(t *testing.T) { plantedSources(t) }

func TestEveryPlantedFamilyIsSearched(t *testing.T) {
	lists, inTable := bugLists(t)
	for _, name := range lists {
		if !inTable[name] {
			t.Errorf("%s is not in families, so nothing searches for its bugs", name)
		}
	}
	if len(lists) != len(families) {
		t.Errorf("found %d lists of bugs, but there are %d families", len(lists), len(families))
	}
	for _, f := range families {
		if f.quick != "" && !slices.ContainsFunc(f.bugs, func(b bug) bool { return b.name == f.quick }) {
			t.Errorf("the quick bug %q is not in its family", f.quick)
		}
	}
	seen := map[string]bool{}
	for _, b := range plantedBugs(true) {
		if seen[b.name] {
			t.Errorf("two bugs are named %q, so both would be planted at once", b.name)
		}
		seen[b.name] = true
	}
}

// bugLists returns the package-level variables whose declaration has a []bug, and the identifiers in
// the declaration of families.
func bugLists(t *testing.T) (lists []string, inTable map[string]bool) {
	t.Helper()
	names, err := filepath.Glob("*_test.go")
	must(t, err)
	inTable = map[string]bool{}
	for _, name := range names {
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
		must(t, err)
		variable := ""
		ast.Inspect(file, func(node ast.Node) bool {
			switch n := node.(type) {
			case *ast.FuncDecl, *ast.TypeSpec, *ast.StructType:
				return false
			case *ast.ValueSpec:
				variable = n.Names[0].Name
			case *ast.Ident:
				inTable[n.Name] = inTable[n.Name] || variable == "families"
			case *ast.ArrayType:
				if types.ExprString(n.Elt) == "bug" {
					lists = append(lists, variable)
				}
			}
			return true
		})
	}
	return slices.Compact(lists), inTable
}
