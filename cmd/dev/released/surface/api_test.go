package surface

import (
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"troupe/simulation/testenv"
)

// counters matches array types with a counter for each value of an enumeration, which may grow.
var counters = regexp.MustCompile(` type \[\d+\]int$`)

// TestAPISurface lists the exported names and signatures of every package that another module can
// import. Unlike TestNamesSurface, it leaves out the values of constants: those of brokers' packages,
// such as the newest feature level, change with each release.
func TestAPISurface(t *testing.T) {
	testenv.Long(t)
	list := exec.Command("go", "list", "-f", `{{if and .GoFiles (ne .Name "main")}}{{.ImportPath}}{{end}}`, module+"...")
	output, err := list.Output()
	if err != nil {
		t.Fatal(err)
	}
	paths := slices.DeleteFunc(strings.Fields(string(output)), func(path string) bool {
		return slices.Contains(strings.Split(path, "/"), "internal")
	})
	all := load(t, paths)
	n := newNames(all)
	for _, p := range all {
		for _, name := range p.Scope().Names() {
			n.object(p.Scope().Lookup(name))
		}
	}
	for i, line := range n.lines {
		if strings.Contains(line, " const ") {
			line, _, _ = strings.Cut(line, " = ")
		}
		n.lines[i] = counters.ReplaceAllString(line, " type [N]int")
	}
	Hold(t, "api", n.lines)
}
