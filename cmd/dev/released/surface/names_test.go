package surface

import (
	"fmt"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"troupe/simulation/testenv"
)

const module = "troupe/"

// clientPackages are the packages that users' programs import.
var clientPackages = []string{module + "gateway/client", module + "gateway/troupetest"}

// handedOut are the packages whose types the client packages expose. A type brings its constants,
// variables and constructors with it.
var handedOut = []string{module + "partitions/id", module + "partitions/batch", module + "gateway/protocol"}

// undocumented is a method of troupetest for this module's own tests. It exposes the whole broker.
const undocumented = "Broker.Inside"

// TestNamesSurface lists the exported names of the client packages with their types.
func TestNamesSurface(t *testing.T) {
	testenv.Long(t)
	Hold(t, "names", exportedNames(t, handedOut, clientPackages))
}

// exportedNames returns a line for each name that packages export or expose.
func exportedNames(t *testing.T, exposed, packages []string) []string {
	// The order matters: an import alone loads only the parts of a package that the importer
	// mentions.
	all := load(t, slices.Concat(exposed, packages))
	n := newNames(all)
	n.packages = all
	for _, p := range all[len(exposed):] {
		for _, name := range p.Scope().Names() {
			n.object(p.Scope().Lookup(name))
		}
	}
	return n.lines
}

// load reads the packages' export data.
func load(t *testing.T, paths []string) (all []*types.Package) {
	t.Helper()
	list := exec.Command("go", append([]string{"list", "-export", "-deps", "-f", "{{.ImportPath}} {{.Export}}"}, paths...)...)
	list.Stderr = os.Stderr
	said, err := list.Output()
	if err != nil {
		t.Fatal(err)
	}
	exports := map[string]string{}
	for line := range strings.Lines(string(said)) {
		path, file, _ := strings.Cut(strings.TrimSpace(line), " ")
		exports[path] = file
	}
	from := importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) { return os.Open(exports[path]) })
	for _, path := range paths {
		p, err := from.Import(path)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, p)
	}
	return all
}

// names collects a line for each exported name.
type names struct {
	lines    []string
	reached  map[*types.TypeName]bool
	packages []*types.Package
	// moved is a type that is being listed under its former name, from.
	moved, from *types.TypeName
	// public has the alias under which each type of an internal package is listed.
	public map[*types.TypeName]*types.TypeName
}

func newNames(all []*types.Package) *names {
	n := &names{reached: map[*types.TypeName]bool{}, public: map[*types.TypeName]*types.TypeName{}}
	for _, p := range all {
		for _, name := range p.Scope().Names() {
			alias, ok := p.Scope().Lookup(name).(*types.TypeName)
			if !ok || !alias.Exported() || !alias.IsAlias() {
				continue
			}
			if t, ok := types.Unalias(alias.Type()).(*types.Named); ok && internal(t.Obj().Pkg()) && n.public[t.Obj()] == nil {
				n.public[t.Obj()] = alias
			}
		}
	}
	return n
}

// internal reports whether p is an internal package of this module. It omits quota, whose aliased type
// was released under its internal name.
func internal(p *types.Package) bool {
	return p != nil && strings.HasPrefix(p.Path(), module) && strings.Contains(p.Path(), "/internal/") &&
		p.Name() != "quota"
}

func (n *names) add(o types.Object, name, format string, arguments ...any) {
	n.lines = append(n.lines, local(o.Pkg())+"."+name+" "+fmt.Sprintf(format, arguments...))
}

func (n *names) object(o types.Object) {
	if !o.Exported() {
		return
	}
	switch o := o.(type) {
	case *types.Const:
		n.add(o, o.Name(), "const %s = %s", n.text(o.Type()), o.Val().ExactString())
	case *types.Var:
		n.add(o, o.Name(), "var %s", n.text(o.Type()))
	case *types.Func:
		n.add(o, o.Name(), "%s", n.text(o.Type()))
	case *types.TypeName:
		n.reach(o)
	}
}

// reach lists a type of this module with its members and values, the first time that it is seen.
func (n *names) reach(o *types.TypeName) {
	if n.reached[o] || o.Pkg() == nil || !strings.HasPrefix(o.Pkg().Path(), module) || !o.Exported() {
		return
	}
	n.reached[o] = true
	if t, ok := types.Unalias(o.Type()).(*types.Named); ok && n.public[t.Obj()] == o {
		n.members(o)
		return
	}
	if o.IsAlias() {
		n.add(o, o.Name(), "type = %s", n.text(types.Unalias(o.Type())))
		// A type that has moved and left an alias is still listed in full under its former name.
		if moved, ok := types.Unalias(o.Type()).(*types.Named); ok && moved.Obj().Pkg() != nil && strings.HasPrefix(moved.Obj().Pkg().Path(), module) {
			outer, from := n.moved, n.from
			n.moved, n.from = moved.Obj(), o
			n.members(o)
			n.moved, n.from = outer, from
		}
		return
	}
	n.members(o)
	n.values(o)
}

// members lists a type's definition, fields and methods.
func (n *names) members(o *types.TypeName) {
	switch under := o.Type().Underlying().(type) {
	case *types.Struct:
		n.add(o, o.Name(), "type struct")
		for f := range under.Fields() {
			if f.Exported() {
				n.add(o, o.Name()+"."+f.Name(), "field %s", n.text(f.Type()))
			}
		}
	default:
		n.add(o, o.Name(), "type %s", n.text(under))
	}
	methods := types.NewMethodSet(types.NewPointer(o.Type()))
	for m := range methods.Methods() {
		if m.Obj().Exported() && !types.IsInterface(o.Type()) && o.Name()+"."+m.Obj().Name() != undocumented {
			n.add(o, o.Name()+"."+m.Obj().Name(), "method %s", n.text(m.Type()))
		}
	}
}

// values lists the constants, variables and constructors of a type, such as error codes and the
// parser of broker IDs.
func (n *names) values(o *types.TypeName) {
	for _, p := range n.packages {
		for _, name := range p.Scope().Names() {
			if c, ok := p.Scope().Lookup(name).(*types.Const); ok && types.Identical(c.Type(), o.Type()) {
				n.object(c)
			}
		}
	}
	for _, name := range o.Pkg().Scope().Names() {
		switch other := o.Pkg().Scope().Lookup(name).(type) {
		case *types.Func:
			if results := other.Signature().Results(); results.Len() > 0 && types.Identical(results.At(0).Type(), o.Type()) {
				n.object(other)
			}
		}
	}
}

// text formats a type without parameter names, on which no program can depend.
func (n *names) text(t types.Type) string {
	switch t := t.(type) {
	case *types.Alias:
		if internal(t.Obj().Pkg()) {
			return n.text(t.Rhs())
		}
		n.reach(t.Obj())
		return types.TypeString(t, local)
	case *types.Named:
		if o := t.Obj(); !o.Exported() && o.Pkg() != nil && strings.HasPrefix(o.Pkg().Path(), module) {
			return "(hidden)" // so that it can be renamed
		}
		if alias := n.public[t.Obj()]; alias != nil {
			return n.text(alias.Type())
		}
		if t.Obj() == n.moved {
			return local(n.from.Pkg()) + "." + n.from.Name()
		}
		n.reach(t.Obj())
		if former := formerName(t); former != "" {
			return local(t.Obj().Pkg()) + "." + former
		}
		var arguments []string
		for a := range t.TypeArgs().Types() {
			arguments = append(arguments, n.text(a))
		}
		name := types.TypeString(t.Obj().Type(), local)
		if len(arguments) > 0 {
			name, _, _ = strings.Cut(name, "[")
			name += "[" + strings.Join(arguments, ", ") + "]"
		}
		return name
	case *types.Pointer:
		return "*" + n.text(t.Elem())
	case *types.Slice:
		return "[]" + n.text(t.Elem())
	case *types.Array:
		return fmt.Sprintf("[%d]%s", t.Len(), n.text(t.Elem()))
	case *types.Map:
		return "map[" + n.text(t.Key()) + "]" + n.text(t.Elem())
	case *types.Chan:
		return []string{"chan ", "chan<- ", "<-chan "}[t.Dir()] + n.text(t.Elem())
	case *types.Signature:
		return strings.TrimSuffix("func"+n.tuple(t.Params(), t.Variadic())+" "+n.tuple(t.Results(), false), " ()")
	case *types.Interface:
		var methods []string
		for m := range t.Methods() {
			method := m.Name() + strings.TrimPrefix(n.text(m.Type()), "func")
			if !m.Exported() { // other packages can neither call nor implement it
				method = "(hidden)"
			}
			methods = append(methods, method)
		}
		slices.Sort(methods)
		methods = slices.Compact(methods)
		return "interface{" + strings.Join(methods, "; ") + "}"
	}
	return t.String()
}

// formerName returns the name of an alias of t in t's own package, or "". A renamed type keeps such
// an alias, and signatures that use either name are identical.
func formerName(t *types.Named) string {
	p := t.Obj().Pkg()
	if p == nil || !strings.HasPrefix(p.Path(), module) {
		return ""
	}
	for _, name := range p.Scope().Names() {
		if o, ok := p.Scope().Lookup(name).(*types.TypeName); ok && o.Exported() && o.IsAlias() && types.Unalias(o.Type()) == t {
			return name
		}
	}
	return ""
}

// local returns a package's path relative to the module.
func local(p *types.Package) string { return strings.TrimPrefix(p.Path(), module) }

func (n *names) tuple(t *types.Tuple, variadic bool) string {
	var all []string
	for v := range t.Variables() {
		all = append(all, n.text(v.Type()))
	}
	if variadic {
		all[len(all)-1] = "..." + strings.TrimPrefix(all[len(all)-1], "[]")
	}
	return "(" + strings.Join(all, ", ") + ")"
}
