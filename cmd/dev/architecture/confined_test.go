package architecture

import (
	"fmt"
	"go/ast"
	"go/types"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// confined lists techniques that hide a dependency, with the only source files that may use them.
var confined = []struct {
	what  string
	uses  func(*file) bool
	files []string
	// explained is set if ARCHITECTURE.md must name each file.
	explained bool
}{
	{"unsafe or linkname", usesUnsafe, []string{
		"cmd/troupe-sim/internal/gotest/edits.go", "gateway/protocol/reader.go", "simulation/internal/overlay/fatal.go",
		"simulation/internal/overlay/network.go", "simulation/internal/overlay/seed.go", "simulation/internal/disk/tracker_handle.go",
		"wal/index_cache.go", "wal/internal/journal/writer.go", "wal/internal/fsys/tail.go",
	}, true},
	{"ProtoMethods", mentions("ProtoMethods"), []string{
		"gateway/schema/internal/protobuf/runtime.go", "partitions/replica/raft_clone.go",
	}, true},
	{"a change to the whole process", patchesProcess, []string{
		"simulation/internal/stage/bridge.go", "simulation/real_root.go", "simulation/run.go", "simulation/simtest/once.go",
	}, true},
	{"a broker's command line", mentions(`"--bootstrap-expect"`, `"--gossip"`), []string{
		"cmd/internal/launch/troupe.go",
		"simulation/real/broker.go", "simulation/real/run.go", // they cannot import it
	}, false},
	{"File.Sync instead of wal.Fsync", syncsFile, []string{
		"cmd/troupe/bench/environment.go", // it measures the disk
	}, false},
	{"the text of an error", matchesErrorText, []string{
		// A library's error has no type.
		"cmd/dev/interop/clients/golang/franz.go", "cmd/troupe/main.go",
		"cmd/troupe/internal/clientconfig/encrypted_key.go",
		"cmd/troupe/internal/clientconfig/explain.go", "cmd/troupe/internal/clientconfig/keystore.go",
		"cmd/troupe/internal/objectstore/errors.go",
		"gateway/schema/internal/protobuf/load.go", "gateway/tls_handshake.go", "membership/serf_log.go",
		// The error arrives as text, from another process, a log or a report.
		"cmd/dev/peers/internal/rehearsal/records.go", "cmd/troupe/internal/command/queue/redrive.go",
		"cmd/troupe/internal/command/serve/dev.go", "cmd/troupe-sim/internal/gotest/build.go",
		"cmd/troupe-sim/strict.go", "simulation/broker.go", "simulation/logbook.go",
		"simulation/real/rolling_restart.go",
		// The text is what is checked: it must tell the operator the cause.
		"simulation/disaster_checker.go",
		// The text is only shortened or reworded for display. No decision depends on it.
		"actors/node.go", "actors/request.go", "actors/internal/tiering/problem.go", "cmd/troupe/broker/joining.go",
		"cmd/troupe/broker/links.go", "gateway/console/produce.go", "cmd/troupe/internal/cli/errors.go",
		"cmd/troupe/internal/cli/notices.go", "cmd/troupe/internal/command/migrate/migrate.go",
		"cmd/troupe/internal/command/queue/settings.go", "gateway/rest/failure.go", "cmd/troupe-sim/serve.go",
		"cmd/troupe-sim/summary.go",
		"gateway/kafka/codes.go", "gateway/registry/compatibility.go", "gateway/schema/internal/protobuf/codec.go",
		"partitions/errors.go",
	}, false},
}

func TestConfinedTechniques(t *testing.T) {
	checkAll(t, unconfined)
	page, err := os.ReadFile(filepath.Join(root, "docs/internals/ARCHITECTURE.md"))
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range confined {
		for _, name := range c.files {
			if !slices.ContainsFunc(moduleFiles(t), func(f *file) bool { return f.path == name && c.uses(f) }) {
				t.Errorf("%s no longer uses %s; remove it from the list", name, c.what)
			}
			if c.explained && !strings.Contains(string(page), name) {
				t.Errorf("ARCHITECTURE.md does not explain why %s uses %s", name, c.what)
			}
		}
	}
}

func unconfined(f *file) (problems []string) {
	for _, c := range confined {
		if !f.isTest() && !slices.Contains(c.files, f.path) && c.uses(f) {
			problems = append(problems, fmt.Sprintf("%s uses %s; see the list in confined_test.go", f.path, c.what))
		}
	}
	return problems
}

// has reports whether match accepts a node of type N at or below root.
func has[N ast.Node](root ast.Node, match func(N) bool) bool {
	for node := range ast.Preorder(root) {
		if n, ok := node.(N); ok && match(n) {
			return true
		}
	}
	return false
}

// mentions finds identifiers and literals.
func mentions(words ...string) func(*file) bool {
	return func(f *file) bool {
		return has(f.tree, func(e ast.Expr) bool {
			name, isName := e.(*ast.Ident)
			literal, isLiteral := e.(*ast.BasicLit)
			return isName && slices.Contains(words, name.Name) || isLiteral && slices.Contains(words, literal.Value)
		})
	}
}

// syncsFile finds a call of Sync without arguments in the troupe program.
func syncsFile(f *file) bool {
	return within(f.path, "cmd/troupe") && has(f.tree, func(c *ast.CallExpr) bool {
		method, ok := c.Fun.(*ast.SelectorExpr)
		return ok && method.Sel.Name == "Sync" && len(c.Args) == 0
	})
}

// usesUnsafe also finds linkname, which needs the import, and source text that has it.
func usesUnsafe(f *file) bool {
	return has(f.tree, func(l *ast.BasicLit) bool { return l.Value == `"unsafe"` || strings.Contains(l.Value, "go:linkname") })
}

// patchesProcess finds a change of directory, and assignments to a library's variables.
func patchesProcess(f *file) bool {
	variable := regexp.MustCompile(`^(rand\.Reader|time\.Local|os\.Std|(http|net)\.Default)`)
	return mentions("Chdir")(f) || has(f.tree, func(a *ast.AssignStmt) bool {
		return slices.ContainsFunc(a.Lhs, func(e ast.Expr) bool { return variable.MatchString(types.ExprString(e)) })
	})
}

var matcher = regexp.MustCompile(`^(Contains|HasPrefix|HasSuffix|TrimPrefix|TrimSuffix|Cut\w*|(Last)?Index|Split\w*|Replace|MatchString)$`)

// matchesErrorText finds a search or comparison that involves the result of Error.
func matchesErrorText(f *file) bool {
	return has(f.tree, func(d *ast.FuncDecl) bool {
		variables := map[string]bool{}
		isText := func(e ast.Expr) bool {
			return strings.Contains(types.ExprString(e), ".Error()") || variables[types.ExprString(e)]
		}
		return has(d, func(node ast.Node) bool {
			switch n := node.(type) {
			case *ast.AssignStmt:
				if strings.HasSuffix(types.ExprString(n.Rhs[0]), ".Error()") {
					variables[types.ExprString(n.Lhs[0])] = true
				}
			case *ast.CallExpr:
				s, ok := n.Fun.(*ast.SelectorExpr)
				return ok && types.ExprString(s.X) != "slices" && matcher.MatchString(s.Sel.Name) && slices.ContainsFunc(n.Args, isText)
			case *ast.BinaryExpr:
				literal, ok := n.Y.(*ast.BasicLit)
				return ok && n.Op.String() != "+" && literal.Value[0] == '"' && len(literal.Value) > 2 && isText(n.X)
			}
			return false
		})
	})
}

// TestWorkloadsAreListedOnce keeps the simulator's core from naming a workload.
func TestWorkloadsAreListedOnce(t *testing.T) { checkAll(t, namedWorkloads) }

var workloadName = regexp.MustCompile(`(?i)compaction|transaction|queue|mirror|migration|schema|tier`)

func namedWorkloads(f *file) (problems []string) {
	core := []string{"simulation/run.go", "simulation/replay.go", "simulation/set.go", "simulation/log_recorder.go", "cmd/troupe-sim/flags.go"}
	for _, d := range f.tree.Decls {
		if d, ok := d.(*ast.FuncDecl); ok && slices.Contains(core, f.path) &&
			has(d, func(name *ast.Ident) bool { return workloadName.MatchString(name.Name) }) {
			problems = append(problems, fmt.Sprintf("%s: %s names a workload; use a hook", f.at(d.Pos()), d.Name))
		}
	}
	return problems
}
