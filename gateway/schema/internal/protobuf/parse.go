package protobuf

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/bufbuild/protocompile"
	"github.com/bufbuild/protocompile/linker"
	"github.com/bufbuild/protocompile/reporter"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/descriptorpb"

	"troupe/gateway/schema/internal/format"
)

// rootName is the file name of a schema itself. Clients expect it in a serialized descriptor.
const rootName = "default"

// Schema is a compiled .proto file.
type Schema struct {
	file linker.Result
	text string
	// spelled has the map entries that text spells out.
	spelled  map[slot]bool
	counting Counting
	// missing lists the imports that have no reference.
	missing []string
	// runtime is built on first use, since a broker only registers and compares most schemas.
	runtime func() (*runtimeFile, error)
}

// Parse compiles a .proto file or a base64 descriptor. References are named by import path; of two
// with the same name, the later one counts.
func Parse(text string, references []format.Reference) (*Schema, error) {
	imports := importSet{}
	for _, ref := range references {
		imports[ref.Name] = ref.Text
	}
	file, root, err := imports.compile(text)
	if err != nil {
		return nil, err
	}
	s := &Schema{file: file, text: render(file, shortNames), spelled: root.spelled()}
	if s.text != text || root.isLenient() {
		// Compiling the rendering validates a descriptor, and makes the result the same for all
		// spellings. It also shows whether a short name is shadowed, which the printer ignores.
		qualified := render(file, fullNames)
		s.file, root, err = imports.compile(s.text)
		if err != nil || root.isLenient() || render(s.file, fullNames) != qualified {
			if s.file, _, err = imports.compile(qualified); err != nil {
				return nil, err
			}
			s.text = render(s.file, fullNames)
		}
	}
	if len(s.spelled) > 0 {
		s.text = renderSpelled(s.file, s.spelled)
	}
	s.missing = slices.DeleteFunc(slices.Clone(file.FileDescriptorProto().Dependency), imports.has)
	s.runtime = sync.OnceValues(func() (*runtimeFile, error) { return newRuntimeFile(s.file) })
	return s, nil
}

// Serialized returns the file's descriptor in base64. Its messages have the positions of the text. It
// lacks unknown options and missing imports, with which clients could not load it.
func (s *Schema) Serialized() string {
	file := proto.CloneOf(s.file.FileDescriptorProto())
	moveHiddenEntries(file, s.spelled)
	dropImports(file, s.missing)
	for _, e := range elementsOf(file) {
		e.setUninterpreted(nil)
	}
	// Marshal fails only on invalid UTF-8 in an option, and then still returns the bytes.
	b, _ := proto.MarshalOptions{Deterministic: true, AllowPartial: true}.Marshal(file)
	return base64.StdEncoding.EncodeToString(b)
}

// importSet maps import paths to the texts of references.
type importSet map[string]string

var errNoImport = errors.New("no such import: add a reference with that name")

// standardImports finds only google/protobuf/*.
var standardImports = protocompile.WithStandardImports(protocompile.CompositeResolver{})

func (imports importSet) has(path string) bool {
	_, err := standardImports.FindFileByPath(path)
	return err == nil || imports[path] != "" || builtins[path] != ""
}

// find loads an imported file.
func (imports importSet) find(path string) (*source, error) {
	// The standard files import each other, so a reference cannot replace one of them.
	if result, err := standardImports.FindFileByPath(path); err == nil {
		return &source{SearchResult: result}, nil
	}
	if text := cmp.Or(imports[path], builtins[path]); text != "" {
		return load(path, text)
	}
	return nil, errNoImport
}

// compile returns a compiled file and its source.
func (imports importSet) compile(text string) (linker.Result, *source, error) {
	root, err := load(rootName, text)
	if err != nil {
		return nil, nil, plainError(err)
	}
	file, err := link(func(path string) (*source, error) {
		if path == rootName {
			return root, nil
		}
		return imports.find(path)
	})
	if err != nil {
		file, err = imports.compileLeniently(root) // The compiler has changed only a copy of root.
	}
	return file, root, err
}

// link compiles the file rootName.
func link(open func(path string) (*source, error)) (linker.Result, error) {
	find := func(path string) (protocompile.SearchResult, error) {
		f, err := open(path)
		if err != nil {
			return protocompile.SearchResult{}, err
		}
		return f.SearchResult, nil
	}
	compiler := protocompile.Compiler{Resolver: protocompile.ResolverFunc(find), MaxParallelism: 1}
	files, err := compiler.Compile(context.Background(), rootName)
	if err != nil {
		return nil, plainError(err)
	}
	file := files[0].(linker.Result)
	return file, checkOptionDepth(file)
}

// plainError removes rootName, which the user never wrote, from a compiler's error.
func plainError(err error) error {
	if e, ok := errors.AsType[loadError](err); ok {
		if err = e.error; e.path != rootName {
			return fmt.Errorf("reference %q: %w", format.Clip(e.path), err)
		}
	}
	e, ok := errors.AsType[reporter.ErrorWithPos](err)
	if !ok || e.GetPosition().Filename != rootName {
		return err
	}
	if at := e.GetPosition(); at.Line > 0 {
		return fmt.Errorf("line %d, column %d: %w", at.Line, at.Col, e.Unwrap())
	}
	return e.Unwrap()
}

// checkOptionDepth limits the nesting of custom options, which a descriptor holds as opaque bytes.
func checkOptionDepth(file linker.Result) error {
	b, err := proto.Marshal(file.FileDescriptorProto())
	if err != nil {
		return err
	}
	options := proto.UnmarshalOptions{Resolver: linker.ResolverFromFile(file), RecursionLimit: format.MaxDepth}
	if err := options.Unmarshal(b, &descriptorpb.FileDescriptorProto{}); err != nil {
		return fmt.Errorf("invalid option: %w", err)
	}
	return nil
}
