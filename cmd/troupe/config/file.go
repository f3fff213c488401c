package config

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"go.yaml.in/yaml/v3"

	"troupe/cmd/troupe/internal/smallfile"
	"troupe/cmd/troupe/internal/yamltext"
	"troupe/gateway/charset"
)

// readFile reads the settings of a YAML file: sections that hold keys, or dotted names.
func readFile(name string) ([]Assignment, error) {
	saved, err := smallfile.Read(name)
	if err != nil {
		return nil, fmt.Errorf("cannot read the configuration file: %w; check --config and TROUPE_CONFIG", err)
	}
	text, err := charset.Decode(saved)
	if err != nil {
		return nil, errorAt(name, "%v", err)
	}
	return parseFile(name, text)
}

// parseFile returns the settings in a file's text, if all their names and values are valid. It walks
// the document's nodes, because only those have line numbers.
func parseFile(name string, text []byte) ([]Assignment, error) {
	decoder := yaml.NewDecoder(bytes.NewReader(text))
	var document, second yaml.Node
	switch err := decoder.Decode(&document); {
	case errors.Is(err, io.EOF):
		return nil, nil // empty, or nothing but comments
	case err != nil:
		return nil, errorAt(name, "%v", err)
	}
	if err := decoder.Decode(&second); !errors.Is(err, io.EOF) {
		return nil, errorAt(name, "the file must contain only one YAML document")
	}
	f := &file{name: name, lines: map[string]int{}}
	if err := f.walk("", document.Content[0]); err != nil {
		return nil, err
	}
	for _, a := range f.found {
		if err := a.apply(new(Config)); err != nil {
			return nil, err
		}
	}
	return f.found, nil
}

// file is a document being walked.
type file struct {
	name  string
	lines map[string]int // the line of each setting
	found []Assignment
}

func (f *file) at(line int) string { return fmt.Sprintf("%s:%d", f.name, line) }

// walk collects the settings under a name. The name of the document itself is "".
func (f *file) walk(name string, node *yaml.Node) error {
	switch {
	case node.Kind == yaml.MappingNode:
		for i := 0; i+1 < len(node.Content); i += 2 {
			key := node.Content[i]
			below := key.Value
			if name != "" {
				below = name + "." + key.Value
			}
			if err := f.walk(below, node.Content[i+1]); err != nil {
				return err
			}
		}
		return nil
	case node.Kind == yaml.ScalarNode && node.Tag == "!!null" && (name == "" || isSection(name)):
		return nil // everything below is commented out
	case node.Kind == yaml.ScalarNode && isSection(name):
		return errorAt(f.at(node.Line), "%q is a section, not a setting; put its settings on indented lines below it, "+
			"as NAME: VALUE (with a space after the colon)", name)
	case node.Kind == yaml.ScalarNode && name != "":
		return f.add(name, node.Value, node.Line)
	case node.Kind == yaml.SequenceNode && isList(name):
		joined, ok := yamltext.JoinList(node)
		if !ok {
			return errorAt(f.at(node.Line), "%s must be a list of single values, such as [a, b]", name)
		}
		return f.add(name, joined, node.Line)
	case name == "":
		return errorAt(f.at(node.Line),
			"the file must contain sections with settings in them, such as `gateway: {address: 127.0.0.1:9642}`")
	}
	return errorAt(f.at(node.Line), "%s must be a single value, not a list or a YAML alias", name)
}

func (f *file) add(name, value string, line int) error {
	if first, twice := f.lines[name]; twice {
		return errorAt(f.at(line), "%s is already set on line %d", name, first)
	}
	f.lines[name] = line
	f.found = append(f.found, Assignment{Name: name, Value: value, From: f.at(line)})
	return nil
}

// isList reports whether a setting takes a comma-separated list.
func isList(name string) bool {
	s, ok := find(name)
	return ok && (s.Kind == Hosts || s.Kind == Networks || s.Kind == Seeds || s.Kind == Listeners || s.Kind == listenerPaths ||
		s.Kind == origins)
}
