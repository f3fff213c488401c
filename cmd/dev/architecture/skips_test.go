package architecture

import (
	"fmt"
	"go/ast"
	"slices"
	"testing"
)

// maySkip lists the files and folders that may call the Skip methods of package testing.
var maySkip = []string{
	testEnv,
	"cmd/troupe/network_linux_test.go", // passes on a child's skip
	"simulation/simtest/child.go",      // ends a child that has reported its result
	"simulation/simtest/run.go",        // skips an application's test that needs the overlay
	"simulation/examples",              // runs outside the checkout too
}

func TestSkipsStateTheirKind(t *testing.T) { checkAll(t, plainSkips) }

// plainSkips finds skips that CI could not tell from a pass.
func plainSkips(f *file) (problems []string) {
	if anyWithin(f.path, maySkip) {
		return nil
	}
	ast.Inspect(f.tree, func(n ast.Node) bool {
		call, ok := n.(*ast.CallExpr)
		if !ok {
			return true
		}
		s, ok := call.Fun.(*ast.SelectorExpr)
		if !ok || !slices.Contains([]string{"Skip", "Skipf", "SkipNow"}, s.Sel.Name) {
			return true
		}
		if x, ok := s.X.(*ast.Ident); ok && slices.Contains([]string{"t", "tb", "b", "f"}, x.Name) {
			problems = append(problems, fmt.Sprintf("%s: %s.%s looks like a pass; use a function of %s",
				f.at(s.Pos()), x.Name, s.Sel.Name, testEnv))
		}
		return true
	})
	return problems
}
