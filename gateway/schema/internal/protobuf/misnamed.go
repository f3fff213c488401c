package protobuf

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"

	"troupe/gateway/schema/internal/format"
)

// findMisnamed looks for a type in all references, for the case that one is named differently from
// its import. It returns the reference's name, or "" if none declares the type.
func (c *lenientCompiler) findMisnamed(scope protoreflect.FullName, name string) (string, error) {
	if len(c.missing) == 0 {
		return "", nil
	}
	if c.referenced == nil {
		c.referenced = c.imports.index()
	}
	name, absolute := strings.CutPrefix(name, ".")
	if absolute {
		scope = ""
	}
	for ; ; scope = scope.Parent() {
		switch paths := c.referenced[scope.Append(protoreflect.Name(name))]; {
		case len(paths) > 1:
			return "", fmt.Errorf("references %q and %q both declare %s: give one the name of its import",
				format.Clip(paths[0]), format.Clip(paths[1]), format.Clip(name))
		case len(paths) == 1:
			return paths[0], nil
		case scope == "":
			return "", nil
		}
	}
}

// index returns the valid references that declare each message, enum and extension.
func (imports importSet) index() map[protoreflect.FullName][]string {
	index := map[protoreflect.FullName][]string{}
	for _, path := range slices.Sorted(maps.Keys(imports)) {
		if f, err := imports.find(path); err == nil {
			for _, name := range declarations(f.descriptor()) {
				index[name] = append(index[name], path)
			}
		}
	}
	return index
}
