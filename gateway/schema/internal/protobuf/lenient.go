package protobuf

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/bufbuild/protocompile/linker"
	"github.com/bufbuild/protocompile/walk"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"

	"troupe/gateway/schema/internal/format"
)

// maxMissingImports limits the imports without a reference, each of which is compiled as a file.
const maxMissingImports = 100

// lenientCompiler accepts five things that protoc refuses, and that clients of Confluent's registry
// rely on:
//
//   - A built-in type or option that is used without its import. The import is added.
//   - An import without a reference, if none of its types is used. It stands for an empty file.
//   - A type from a reference that does not have its import's name. An import with the reference's
//     name is added, by which clients find it.
//   - An unknown option. It stays uninterpreted.
//   - A name whose first part is shadowed, as confluent.field_meta is in the package io.confluent.
//     It is qualified.
type lenientCompiler struct {
	imports importSet
	files   map[string]*source
	// declared has the paths of the files that declare each message, enum and extension.
	declared map[protoreflect.FullName][]string
	missing  []string
	// referenced is like declared, for all references. It is built on first use.
	referenced map[protoreflect.FullName][]string
}

func (imports importSet) compileLeniently(root *source) (linker.Result, error) {
	c := &lenientCompiler{imports: imports, files: map[string]*source{}, declared: map[protoreflect.FullName][]string{}}
	if err := c.add(rootName, root); err != nil {
		return nil, err
	}
	file, err := link(func(path string) (*source, error) {
		if f := c.files[path]; f != nil {
			return f, nil
		}
		return imports.find(path)
	})
	switch {
	case err != nil && len(c.missing) > 0:
		return nil, fmt.Errorf("%w; %q: %w", err, format.Clip(c.missing[0]), errNoImport)
	case err != nil:
		return nil, err
	}
	root.unknown.restore(file.FileDescriptorProto())
	return file, nil
}

// require loads an imported file, unless that is done or in progress.
func (c *lenientCompiler) require(path string) error {
	if c.files[path] != nil {
		return nil
	}
	f, err := c.imports.find(path)
	if err == errNoImport {
		if c.missing = append(c.missing, path); len(c.missing) > maxMissingImports {
			return format.Limitf("more than %d imports have no reference", maxMissingImports)
		}
		f, err = load(path, `syntax = "proto3";`)
	}
	if err != nil {
		return plainError(err)
	}
	return c.add(path, f)
}

// add loads the imports of a file, and prepares it for the compiler.
func (c *lenientCompiler) add(path string, f *source) error {
	c.files[path] = f
	file := f.descriptor()
	for _, name := range declarations(file) {
		c.declared[name] = append(c.declared[name], path)
	}
	if f.Desc != nil { // a standard file
		return nil
	}
	visible := map[string]bool{path: true}
	for _, imported := range file.Dependency {
		if err := c.require(imported); err != nil {
			return err
		}
		c.reveal(imported, visible)
	}
	var err error
	resolve := func(scope protoreflect.FullName, name *string) bool {
		if name == nil {
			return false
		}
		if full := c.find(scope, *name, visible); full != "" {
			if strings.Contains(*name, ".") {
				*name = "." + string(full)
			}
			return true
		}
		full := strings.TrimPrefix(*name, ".")
		builtin := builtinPaths()[protoreflect.FullName(full)]
		if builtin == "" || visible[builtin] {
			return false
		}
		file.Dependency, visible[builtin] = append(file.Dependency, builtin), true
		*name, err = "."+full, cmp.Or(err, c.require(builtin))
		return true
	}
	resolveType := func(scope protoreflect.FullName, name *string) {
		if name == nil || resolve(scope, name) || err != nil {
			return
		}
		var reference string
		if reference, err = c.findMisnamed(scope, *name); reference != "" && !visible[reference] {
			file.Dependency, err = append(file.Dependency, reference), c.require(reference)
			c.reveal(reference, visible)
			resolve(scope, name)
		}
	}
	for _, e := range elementsOf(file) {
		switch d := e.Interface().(type) {
		case *descriptorpb.FieldDescriptorProto:
			resolveType(e.scope, d.TypeName)
			resolveType(e.scope, d.Extendee)
		case *descriptorpb.MethodDescriptorProto:
			resolveType(e.scope, d.InputType)
			resolveType(e.scope, d.OutputType)
		}
		f.unknown = append(f.unknown, e.takeUnknownOptions(resolve, f.parsed))
	}
	return err
}

// reveal marks a file and its public imports as visible.
func (c *lenientCompiler) reveal(path string, visible map[string]bool) {
	if visible[path] || c.files[path] == nil {
		return
	}
	visible[path] = true
	file := c.files[path].descriptor()
	for _, i := range file.PublicDependency {
		if i >= 0 && int(i) < len(file.Dependency) {
			c.reveal(file.Dependency[i], visible)
		}
	}
}

// find returns the innermost visible declaration of a name that is used in a scope, or "".
func (c *lenientCompiler) find(scope protoreflect.FullName, name string, visible map[string]bool) protoreflect.FullName {
	name, absolute := strings.CutPrefix(name, ".")
	if absolute {
		scope = ""
	}
	isVisible := func(path string) bool { return visible[path] }
	for !slices.ContainsFunc(c.declared[scope.Append(protoreflect.Name(name))], isVisible) {
		if scope == "" {
			return ""
		}
		scope = scope.Parent()
	}
	return scope.Append(protoreflect.Name(name))
}

// declarations returns the names of a file's messages, enums and extensions.
func declarations(file *descriptorpb.FileDescriptorProto) (names []protoreflect.FullName) {
	_ = walk.DescriptorProtos(file, func(name protoreflect.FullName, element proto.Message) error {
		switch e := element.(type) {
		case *descriptorpb.DescriptorProto, *descriptorpb.EnumDescriptorProto:
			names = append(names, name)
		case *descriptorpb.FieldDescriptorProto:
			if e.Extendee != nil {
				names = append(names, name)
			}
		}
		return nil
	})
	return names
}

// builtinPaths returns the file of each built-in declaration.
var builtinPaths = sync.OnceValue(func() map[protoreflect.FullName]string {
	paths := slices.Collect(maps.Keys(builtins))
	const standard = "any api descriptor duration empty field_mask source_context struct timestamp type wrappers"
	for name := range strings.FieldsSeq(standard) {
		paths = append(paths, "google/protobuf/"+name+".proto")
	}
	index := map[protoreflect.FullName]string{}
	for _, path := range paths {
		f, _ := importSet{}.find(path) // These files are valid.
		for _, name := range declarations(f.descriptor()) {
			index[name] = path
		}
	}
	return index
})

// dropImports removes some imports from a descriptor.
func dropImports(file *descriptorpb.FileDescriptorProto, dropped []string) {
	all := file.Dependency
	file.Dependency = slices.DeleteFunc(slices.Clone(all), func(path string) bool { return slices.Contains(dropped, path) })
	renumber := func(indexes []int32) (kept []int32) {
		for _, i := range indexes {
			if j := slices.Index(file.Dependency, all[i]); j >= 0 {
				kept = append(kept, int32(j))
			}
		}
		return kept
	}
	file.PublicDependency, file.WeakDependency = renumber(file.PublicDependency), renumber(file.WeakDependency)
}
