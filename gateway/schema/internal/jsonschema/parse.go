package jsonschema

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"

	lib "github.com/santhosh-tekuri/jsonschema/v6"

	"troupe/gateway/schema/internal/format"
	"troupe/gateway/schema/internal/jsontree"
)

// Schema is a compiled JSON Schema.
type Schema struct {
	text string
	root *node
}

// baseURL is where the schema appears to be, unless it has an $id. It is never fetched.
const (
	baseURL = "registry:///"
	rootURL = baseURL + ".root"
)

// Parse compiles a schema. A $ref to another document resolves only to one of the references; of
// two with the same name, the later one counts.
func Parse(text string, references []format.Reference) (*Schema, error) {
	tree, err := jsontree.Parse([]byte(text))
	if err != nil {
		return nil, err
	}
	if tree.Kind != jsontree.Object && tree.Kind != jsontree.Bool {
		return nil, fmt.Errorf("a JSON Schema is an object or a boolean, not %s", tree.Describe())
	}
	s, err := compile(tree, &loader{references: references})
	if errors.As(err, new(metaschemaError)) {
		return compile(tree, &loader{references: references, lenient: true})
	}
	return s, err
}

// metaschemaError means that a document is not valid under the metaschema of its draft.
type metaschemaError struct{ error }

func (e metaschemaError) Unwrap() error { return e.error }

func compile(tree *jsontree.Value, l *loader) (*Schema, error) {
	v := &validator{}
	document, err := l.document(tree)
	if err != nil {
		return nil, err
	}
	compiler := lib.NewCompiler()
	compiler.UseLoader(l) // The default loader reads files.
	compiler.UseRegexpEngine((&patternSet{validator: v}).compile)
	compiler.AssertFormat()
	if err := compiler.AddResource(rootURL, document); err != nil {
		return nil, err
	}
	compiled, err := compiler.Compile(rootURL)
	if err != nil {
		return nil, compileError(err)
	}
	b := builder{validator: v, nodes: map[*lib.Schema]*node{}}
	if l.dynamicAnchors > 1 {
		b.fingerprint = l.fingerprint()
	}
	root, err := b.build(compiled)
	if err != nil {
		return nil, err
	}
	return &Schema{text: string(tree.Append(nil, false)), root: root}, nil
}

// Render returns the schema without white space. Normalizing sorts the keys of all objects.
func (s *Schema) Render(normalize bool) string {
	if !normalize {
		return s.text
	}
	tree, _ := jsontree.Parse([]byte(s.text)) // It parsed before.
	return string(tree.Append(nil, true))
}

// plain removes the made-up URLs from one of the library's messages.
func plain(message string) string {
	return strings.ReplaceAll(strings.ReplaceAll(message, rootURL, ""), baseURL, "")
}

func compileError(err error) error {
	if e, ok := errors.AsType[*lib.LoadURLError](err); ok {
		return fmt.Errorf("$ref %q: %w", format.Clip(plain(e.URL)), e.Err)
	}
	if e, ok := errors.AsType[*lib.SchemaValidationError](err); ok {
		return metaschemaError{fmt.Errorf("%s: %w", plain(e.URL), validationError(e.Err))}
	}
	return errors.New(plain(err.Error()))
}

// loader gives the compiler the references, and nothing else.
type loader struct {
	references []format.Reference
	lenient    bool              // documents pass through tidy
	ids        map[string]string // texts by $id; nil until needed
	// The remaining fields cover all documents that were loaded.
	trees                             []*jsontree.Value
	bytes, subschemas, dynamicAnchors int
}

// maxLoadedBytes bounds the loads of references, each of which can have many URLs.
const maxLoadedBytes = 16 << 20

// Load returns the reference with the longest name that the URL ends in. A name is what a $ref
// says, whereas the URL is the result of resolving that against some $id.
func (l *loader) Load(location string) (any, error) {
	if unescaped, err := url.PathUnescape(location); err == nil {
		location = unescaped
	}
	text, longest := "", 0
	for _, ref := range l.references {
		name, _, _ := strings.Cut(ref.Name, "#")
		if unescaped, err := url.PathUnescape(name); err == nil {
			name = unescaped
		}
		name = relativePrefix.ReplaceAllString(name, "")
		if len(name) >= max(longest, 1) && (location == name || strings.HasSuffix(location, "/"+name)) {
			text, longest = ref.Text, len(name)
		}
	}
	if longest == 0 {
		if text = l.findByID(location); text == "" {
			return nil, errors.New("no reference has that name, and the registry fetches nothing")
		}
	}
	if l.bytes += len(text); l.bytes > maxLoadedBytes {
		return nil, format.Limitf("the references expand to more than %d bytes", maxLoadedBytes)
	}
	tree, err := jsontree.Parse([]byte(text))
	if err != nil {
		return nil, err
	}
	return l.document(tree)
}

var relativePrefix = regexp.MustCompile(`^(\.{0,2}/)+`)

// findByID returns the text of the reference whose $id is the URL, or "".
func (l *loader) findByID(location string) string {
	if l.ids == nil {
		l.ids = map[string]string{}
		for _, ref := range l.references {
			if tree, err := jsontree.Parse([]byte(ref.Text)); err == nil {
				id, _ := tree.GetString("$id")
				l.ids[strings.TrimSuffix(id, "#")] = ref.Text
			}
		}
	}
	return l.ids[location]
}

// fingerprint identifies the content of all loaded documents.
func (l *loader) fingerprint() string {
	var sums []string
	for _, tree := range l.trees {
		sums = append(sums, fmt.Sprintf("%x", sha256.Sum256(tree.Append(nil, true))))
	}
	slices.Sort(sums)
	return fmt.Sprintf("%x", sha256.Sum256([]byte(strings.Join(sums, ""))))
}

var knownDraft = regexp.MustCompile(`^https?://json-schema\.org/(draft-0[467]/|draft/(2019-09|2020-12)/)?schema#?$`)

// document converts a schema for the compiler. If it names no known draft, its keywords decide.
func (l *loader) document(tree *jsontree.Value) (any, error) {
	var s survey
	s.add(tree)
	l.trees = append(l.trees, tree)
	l.dynamicAnchors += s.dynamicAnchors
	// The compiler takes quadratic time.
	if l.subschemas += s.subschemas; l.subschemas > format.MaxSubschemas {
		return nil, format.Limitf("the schema and its references have more than %d subschemas", format.MaxSubschemas)
	}
	document, err := toAny(tree)
	if l.lenient {
		tidy(document, true)
	}
	if object, ok := document.(map[string]any); ok {
		if draft, _ := tree.GetString("$schema"); !knownDraft.MatchString(draft) {
			object["$schema"] = s.draft().String()
		}
	}
	return document, err
}

// survey describes a document without interpreting it.
type survey struct {
	subschemas, dynamicAnchors        int
	booleanBounds, tuples, newerWords bool
}

func (s *survey) add(v *jsontree.Value) {
	if v.Kind == jsontree.Object || v.Kind == jsontree.Bool {
		s.subschemas++
	}
	for i, key := range v.Keys {
		switch kind := v.Items[i].Kind; key {
		case "exclusiveMinimum", "exclusiveMaximum":
			s.booleanBounds = s.booleanBounds || kind == jsontree.Bool
		case "items":
			s.tuples = s.tuples || kind == jsontree.Array
		case "$dynamicAnchor", "$recursiveAnchor":
			s.dynamicAnchors++
		case "$defs", "prefixItems", "dependentRequired", "dependentSchemas", "unevaluatedProperties", "unevaluatedItems":
			s.newerWords = true
		}
	}
	for _, item := range v.Items {
		s.add(item)
	}
}

// draft returns draft 7, the default of other registries, unless the document needs another.
// Pydantic, for one, writes draft 2020-12 without saying so.
func (s *survey) draft() *lib.Draft {
	switch {
	case s.booleanBounds:
		return lib.Draft4
	case s.newerWords && !s.tuples:
		return lib.Draft2020
	}
	return lib.Draft7
}

// maxNumberBytes and a three-digit exponent bound the library's exact arithmetic.
const maxNumberBytes = 400

// toAny converts a value to the library's representation.
func toAny(v *jsontree.Value) (_ any, err error) {
	switch v.Kind {
	case jsontree.Null:
		return nil, nil
	case jsontree.Bool:
		return v.Text == "true", nil
	case jsontree.String:
		return v.Text, nil
	case jsontree.Number:
		_, exponent, _ := strings.Cut(strings.ToLower(v.Text), "e")
		if len(v.Text) > maxNumberBytes || len(strings.TrimLeft(exponent, "+-0")) > 3 {
			return nil, format.Limitf("the number %s has too many digits", v.Describe())
		}
		return json.Number(v.Text), nil
	}
	items := make([]any, len(v.Items))
	for i, item := range v.Items {
		if items[i], err = toAny(item); err != nil {
			return nil, err
		}
	}
	if v.Kind == jsontree.Array {
		return items, nil
	}
	object := make(map[string]any, len(items))
	for i, key := range v.Keys {
		object[key] = items[i]
	}
	return object, nil
}
