package schema

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"unicode/utf8"

	"troupe/gateway/charset"
	"troupe/gateway/schema"
	"troupe/gateway/tools/display"
	"troupe/gateway/tools/schemaclient"
)

// maxSchemaFile leaves room for a schema of the max size in UTF-16, or inside a JSON string.
const maxSchemaFile = 4 * schema.MaxTextBytes

// readSchemaFile reads a schema from a file, or from in for "-". Its Type is "" if neither the file's
// name nor its content shows it.
func readSchemaFile(name string, in io.Reader) (schemaclient.Schema, error) {
	if name == "-" {
		name = "standard input"
	} else {
		file, err := os.Open(name)
		if err != nil {
			return schemaclient.Schema{}, fmt.Errorf("%w; specify a schema file, or - for standard input", err)
		}
		defer file.Close()
		in = file
	}
	text, err := readSchemaText(in)
	if err != nil {
		return schemaclient.Schema{}, fmt.Errorf("%s: %w", name, err)
	}
	if s, ok := unwrapSchema(text); ok {
		return s, nil
	}
	switch extension := strings.ToLower(filepath.Ext(name)); extension {
	case ".avdl", ".avpr":
		return schemaclient.Schema{}, fmt.Errorf("%s: the registry takes Avro schemas, not IDL or protocols; convert the "+
			"file with `avro-tools idl2schemata`", name)
	case ".avsc":
		return schemaclient.Schema{Type: string(schema.Avro), Text: text}, nil
	case ".proto":
		return schemaclient.Schema{Type: string(schema.Protobuf), Text: text}, nil
	}
	return schemaclient.Schema{Type: string(guessSchemaType(text)), Text: text}, nil
}

// readSchemaText returns a file's text as UTF-8 with line feeds.
func readSchemaText(in io.Reader) (string, error) {
	data, err := io.ReadAll(io.LimitReader(in, maxSchemaFile+1))
	switch {
	case err != nil:
		return "", err
	case bytes.HasPrefix(data, []byte("Obj\x01")):
		return "", errors.New("this is an Avro data file; extract its schema with `avro-tools getschema`")
	case len(data) > maxSchemaFile:
		return "", fmt.Errorf("the file exceeds the max schema size of %s", display.BytesText(schema.MaxTextBytes))
	}
	if data, err = charset.Decode(data); err != nil {
		return "", err
	}
	text := strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(data))
	for i, line := range strings.Split(text, "\n") {
		if !utf8.ValidString(line) { // encoding/json would replace the bytes
			return "", fmt.Errorf("line %d is not valid UTF-8; save the file as UTF-8", i+1)
		}
	}
	if strings.TrimSpace(text) == "" {
		return "", errors.New("the schema is empty")
	}
	return text, nil
}

// unwrapSchema reads a schema that was saved from a registry's REST API, or from `schema show --output json`.
func unwrapSchema(text string) (s schemaclient.Schema, ok bool) {
	var saved struct {
		schemaclient.Schema
		OwnType    string          `json:"type"`
		OwnRuleSet json.RawMessage `json:"rule_set"`
	}
	if json.Unmarshal([]byte(text), &saved) != nil || saved.Text == "" {
		return s, false
	}
	s = saved.Schema
	if saved.OwnRuleSet != nil {
		s.RuleSet = saved.OwnRuleSet
	}
	kind, err := schema.ParseType(cmp.Or(s.Type, saved.OwnType))
	s.Type = string(kind)
	return s, err == nil // a type such as "record" belongs to a schema with a property named schema
}

// schemaSigns identify a schema's type, even if it has syntax errors. The first match counts.
var schemaSigns = []struct {
	pattern string
	kind    schema.Type
}{
	{`(?m)^\s*(syntax\s*=|edition\s*=|message\s+\w+|enum\s+\w+)`, schema.Protobuf},
	{`"\$schema"\s*:`, schema.JSON},
	{`"type"\s*:\s*"(record|enum|fixed|map|int|long|float|double|bytes)"|\A\s*["\[]`, schema.Avro},
	{`"type"\s*:\s*"(object|integer|number)"|"(properties|\$ref|\$id|oneOf|anyOf|allOf)"\s*:`, schema.JSON},
}

func guessSchemaType(text string) schema.Type {
	for _, sign := range schemaSigns {
		if regexp.MustCompile(sign.pattern).MatchString(text) {
			return sign.kind
		}
	}
	return ""
}
