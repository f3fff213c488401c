package config

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"

	"troupe/cmd/troupe/charset"
)

// readFile reads the settings of a YAML file: sections that hold keys, or dotted names.
//
// It walks the document's nodes, because they alone know on which line a key stands.
func readFile(name string) ([]Assignment, error) {
	saved, err := os.ReadFile(name)
	if err != nil {
		return nil, fmt.Errorf("cannot read the configuration file: %w; check --config and TROUPE_CONFIG", err)
	}
	text, err := charset.Decode(saved)
	if err != nil {
		return nil, wrong(name, "%v", err)
	}
	decoder := yaml.NewDecoder(bytes.NewReader(text))
	var document, second yaml.Node
	switch err := decoder.Decode(&document); {
	case errors.Is(err, io.EOF):
		return nil, nil // empty, or nothing but comments
	case err != nil:
		return nil, notYAML(name, text, err)
	}
	if err := decoder.Decode(&second); !errors.Is(err, io.EOF) {
		return nil, wrong(name, "the file must contain only one YAML document")
	}
	f := &file{name: name, lines: map[string]int{}}
	if err := f.walk("", document.Content[0]); err != nil {
		return nil, err
	}
	return f.found, nil
}

// tabbed is a line that begins with a tab, behind spaces or not.
var tabbed = regexp.MustCompile(`(?m)^ *\t[\t ]*`)

// notYAML tells why a text is no YAML. The parser's own words name neither a tab nor the line of a byte that is no UTF-8, and the
// line that they do name may be the one before.
func notYAML(name string, text []byte, err error) error {
	at := func(offset int) string { return fmt.Sprintf("%s:%d", name, 1+bytes.Count(text[:offset], []byte("\n"))) }
	for offset := 0; offset < len(text); {
		r, size := utf8.DecodeRune(text[offset:])
		if r == utf8.RuneError && size == 1 {
			return wrong(at(offset), "invalid UTF-8 byte %#x; save the file as UTF-8", text[offset])
		}
		offset += size
	}
	// Tabs are legal in some places: they are the cause where spaces do better.
	spaced := tabbed.ReplaceAllFunc(text, func(indent []byte) []byte { return bytes.Repeat([]byte("  "), bytes.Count(indent, []byte("\t"))) })
	if found := tabbed.FindIndex(text); found != nil {
		if again := yaml.Unmarshal(spaced, new(yaml.Node)); again == nil || again.Error() != err.Error() {
			return wrong(at(found[0]), "the line is indented with a tab; YAML requires spaces")
		}
	}
	parts := parserError.FindStringSubmatch(err.Error())
	if parts == nil {
		return wrong(name, "invalid YAML: %v", err)
	}
	line, cause := parts[1], causes[parts[2]]
	if line == "" && cause != "" {
		line = "1" // which the parser does not number
	}
	if line != "" {
		name += ":" + line
	}
	return wrong(name, "invalid YAML: %s", cmp.Or(cause, parts[2]))
}

// parserError is what the YAML parser says, its line apart.
var parserError = regexp.MustCompile(`^yaml: (?:line (\d+): )?(.+)$`)

// causes are what people have written where the parser speaks of its tokens.
var causes = map[string]string{
	"found character that cannot start any token": "a value that starts with @, % or ` must be quoted",
	"mapping values are not allowed in this context": "the line is indented too far, or its value contains a colon " +
		"and must be quoted",
	"did not find expected key":      "this line or the next is not indented enough",
	"found unexpected end of stream": "unclosed quote on or above this line",
}

// file is a document being walked.
type file struct {
	name  string
	lines map[string]int // where each setting stands
	found []Assignment
}

func (f *file) at(line int) string { return fmt.Sprintf("%s:%d", f.name, line) }

// walk takes what stands under a name: "" is the document itself.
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
		return wrong(f.at(node.Line), "%q is a section, not a setting; put its settings on indented lines below it, "+
			"as NAME: VALUE (with a space after the colon)", name)
	case node.Kind == yaml.ScalarNode && name != "":
		if line, twice := f.lines[name]; twice {
			return wrong(f.at(node.Line), "%s is already set on line %d", name, line)
		}
		f.lines[name] = node.Line
		f.found = append(f.found, Assignment{Name: name, Value: node.Value, From: f.at(node.Line)})
		return nil
	case name == "":
		return wrong(f.at(node.Line),
			"the file must contain sections with settings in them, such as `gateway: {address: 127.0.0.1:9642}`")
	}
	return wrong(f.at(node.Line), "%s must be a single value, not a list or a YAML alias", name)
}
