package architecture

import (
	"go/token"
	"strings"
	"testing"
)

// TestGuardsBite gives every check a file that violates it, to show that the check can fail.
func TestGuardsBite(t *testing.T) {
	long := "package p\nfunc f() {\n" + strings.Repeat("\t_ = 0\n", maxFunctionLines) + "}\n"
	for _, c := range []struct {
		name, path, text string
		check            func(*file) []string
		want             string // part of the only finding; empty if there is none
	}{
		{"arrow against the picture", "partitions/x.go", "package p\nimport _ \"troupe/wal\"", wrongImports, "partitions ──► troupe/wal"},
		{"arrow of the picture", "wal/x.go", "package p\nimport _ \"troupe/partitions\"", wrongImports, ""},
		{"the client stays light", "gateway/client/x.go", "package p\nimport _ \"troupe/partitions\"", wrongImports, "gateway/client ──► troupe/partitions"},
		{"another command", commands + "/topic/x.go", "package p\nimport _ \"troupe/" + commands + "/queue\"", wrongImports, "command/queue"},
		{"foreign door", "gateway/exchange/x.go", "package p\nimport _ \"go.etcd.io/raft/v3\"", wrongImports, "third parties {}"},
		{"the shared types stay below the core", "partitions/x.go", "package p\nimport _ \"troupe/partitions/replica\"", wrongImports, "partitions ──► troupe/partitions/replica"},
		{"the log stays below the directory", "wal/x.go", "package p\nimport _ \"troupe/wal/directory\"", wrongImports, "wal ──► troupe/wal/directory"},
		{"own door", "partitions/replica/x.go", "package p\nimport _ \"go.etcd.io/raft/v3/raftpb\"", wrongImports, ""},
		{"banned package", "partitions/x.go", "package p\nimport _ \"sync/atomic\"", wrongImports, "sync/atomic"},
		{"tests may use what layers may not", "partitions/x_test.go", "package p\nimport _ \"os\"", wrongImports, ""},
		{"unknown room", "utilities/x.go", "package p", wrongImports, "no layer"},
		{"clock", "actors/x.go", "package p\nimport \"time\"\nvar _ = time.Now()", wrongStatements, "time.Now"},
		{"renamed clock", "wal/x.go", "package p\nimport c \"time\"\nvar _ = c.After(1)", wrongStatements, "time.After"},
		{"duration", "actors/x.go", "package p\nimport \"time\"\nvar _ = time.Second", wrongStatements, ""},
		{"the real world's file", "actors/world.go", "package p\nimport \"time\"\nvar _ = time.Now()", wrongStatements, ""},
		{"goroutine", "partitions/x.go", "package p\nfunc f() { go f() }", wrongStatements, "go statement"},
		{"select", "simulation/x.go", "package p\nfunc f() { select {} }", wrongStatements, "select statement"},
		{"global randomness", "partitions/id/x.go", "package p\nimport \"math/rand/v2\"\nvar _ = rand.Int()", wrongStatements, "rand/v2.Int"},
		{"given randomness", "partitions/id/x.go", "package p\nimport \"math/rand/v2\"\nvar _ *rand.Rand", wrongStatements, ""},
		{"future", "actors/x.go", "package p\nvar _ = c.RequestFuture(1)", wrongStatements, "RequestFuture"},
		{"undocumented", "wal/x.go", "package p\nfunc F() {}", undocumented, "F has no comment"},
		{"method of a hidden type", "wal/x.go", "package p\nfunc (f *t) F() {}", undocumented, ""},
		{"long function", "wal/x.go", long, oversized, "f has 72 lines"},
		{"long test", "wal/x_test.go", long, oversized, ""},
		{"long file", "wal/x.go", "package p\n" + strings.Repeat("\n", maxFileLines), oversized, "501 lines"},
		{"empty word", "wal/file_utils.go", "package p", badNames, "utils"},
		{"sleep", "wal/x_test.go", "package p\nimport \"time\"\nfunc f() { time.Sleep(1) }", sleeps, "time.Sleep"},
		{"sleep by another name", "wal/x_test.go", "package p\nimport \"time\"\nfunc f() { <-time.After(1) }", sleeps, "time.After"},
		{"a limit is no sleep", "wal/x_test.go", "package p\nimport \"time\"\nfunc f() { select { case <-time.After(1): } }", sleeps, ""},
		{"time of a bubble", "wal/x_test.go", "package p\nimport (\n\"testing/synctest\"\n\"time\")\nfunc f() { synctest.Wait(); <-time.After(1) }", sleeps, ""},
		{"skip", "wal/x_test.go", "package p\nfunc f(t *testing.T) { t.Skipf(\"no tool\") }", plainSkips, "t.Skipf"},
		{"another type's Skip", "wal/x_test.go", "package p\nfunc f(d *decoder) { d.Skip() }", plainSkips, ""},
		{"dead reference", "wal/x.go", "package p\n// see nowhere.md", deadReferences, "nowhere.md"},
		{"living reference", "wal/x.go", "package p\n// see log.go and partitions/log.go, https://example.org/spec.md", deadReferences, ""},
		{"dialect name", "wal/x.go", "package p\nvar mostBytes, atMost, Most int", nonstandardWords, "mostBytes"},
		{"dialect in a test", "wal/x_test.go", "package p\nfunc f(told int) {}", nonstandardWords, "told"},
		{"dialect comment", "wal/x.go", "package p\n// f tells\n// whether it is.", nonstandardWords, "in a comment"},
		{"vague package comment", "wal/doc.go", "// Package p remembers.\npackage p", nonstandardWords, "what the package does"},
		{"unsafe", "wal/x.go", "package p\nimport _ \"unsafe\"", unconfined, "unsafe"},
		{"patch", "wal/x.go", "package p\nfunc f() { rand.Reader = nil }", unconfined, "whole process"},
		{"error text", "wal/x.go", "package p\nfunc f() { s := err.Error(); _ = strings.Contains(s, \"x\") }", unconfined, "text of an error"},
		{"equal error text", "wal/x.go", "package p\nfunc f() { _ = err.Error() == \"x\" }", unconfined, "text of an error"},
		{"second launcher", "cmd/x.go", "package p\nvar _ = \"--gossip\"", unconfined, "command line"},
		{"workload", "simulation/run.go", "package p\nfunc f() { w.queues.start() }", namedWorkloads, "f names a workload"},
		{"promise", "wal/x.go", "package p\n// TO" + "DO write it", todoComments, "write it"},
	} {
		t.Run(c.name, func(t *testing.T) {
			f, err := parse(token.NewFileSet(), c.path, c.path, c.text)
			if err != nil {
				t.Fatal(err)
			}
			switch got := c.check(f); {
			case c.want == "" && len(got) > 0:
				t.Errorf("complained about what is permitted: %q", got)
			case c.want != "" && (len(got) != 1 || !strings.Contains(got[0], c.want)):
				t.Errorf("got %q, want one complaint with %q", got, c.want)
			}
		})
	}
}

// TestMapGuardBites gives the map order check cases that it must report and cases that it must accept.
func TestMapGuardBites(t *testing.T) {
	const text = `package p

import (
	"maps"
	"slices"
)

func f(m map[int]int, list []int) (sum int) {
	for range m { // line 9: found
	}
	for _, v := range m { // any order: a sum has none
		sum += v
	}
	// any order: it is
	// summed up
	for _, v := range m {
		sum += v
	}
	for range list {
	}
	_ = slices.Sorted(maps.Keys(m))
	_ = slices.Collect(maps.Keys(m)) // line 22: found
	return sum
}
`
	f, err := parse(token.NewFileSet(), "partitions/p.go", "p.go", text)
	if err != nil {
		t.Fatal(err)
	}
	got, err := mapRanges("p", []*file{f}, list(t, "maps", "slices"))
	if err != nil {
		t.Fatal(err)
	}
	if len(got) != 2 || !strings.HasPrefix(got[0], "partitions/p.go:9:") || !strings.HasPrefix(got[1], "partitions/p.go:22:") {
		t.Errorf("got %q, want lines 9 and 22", got)
	}
}
