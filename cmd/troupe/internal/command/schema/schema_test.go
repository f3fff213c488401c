package schema

import (
	"encoding/binary"
	"strings"
	"testing"
	"unicode/utf16"
)

func TestSchemaFilesAsPeopleSaveThem(t *testing.T) {
	windows := strings.ReplaceAll(orderSchema, "\n", "\r\n")
	for _, c := range []struct{ text, kind, want string }{
		{"\ufeff" + windows, "AVRO", orderSchema},
		{wide(windows), "AVRO", orderSchema},
		{strings.ReplaceAll(orderSchema, "\n", "\r"), "AVRO", orderSchema},
		{`{"subject":"s","version":1,"id":4,"schema":"\"int\""}`, "AVRO", `"int"`},
		{`{"schemaType":"JSON","schema":"{}"}`, "JSON", `{}`},
		{`{"type":"record","schema":"x"}`, "AVRO", `{"type":"record","schema":"x"}`},
		{"// \"type\": \"int\"\nmessage A {}", "PROTOBUF", "// \"type\": \"int\"\nmessage A {}"},
		{`{"type":"object"}`, "JSON", `{"type":"object"}`},
		{`{"type":"string"}`, "", `{"type":"string"}`},
	} {
		got, err := readSchemaFile("-", strings.NewReader(c.text))
		if err != nil || got.Type != c.kind || got.Text != c.want {
			t.Errorf("%q: got %+v, %v", c.text, got, err)
		}
	}
	for text, want := range map[string]string{
		"{\n\"doc\": \"Gr\xf6\xdfe\"}":       "line 2 is not valid UTF-8",
		"\ufeff \r\n":                        "empty",
		"Obj\x01\x04":                        "Avro data file",
		strings.Repeat(" ", maxSchemaFile+1): "max schema size",
	} {
		if _, err := readSchemaFile("-", strings.NewReader(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.20q: got %v, want %q", text, err, want)
		}
	}
}

const orderSchema = `{"type": "record", "name": "Order", "doc": "Größe",
  "fields": [{"name": "id", "type": "long"}]}
`

// wide encodes a text as Windows PowerShell does: UTF-16 with a byte-order mark.
func wide(text string) string {
	saved := []byte("\xff\xfe")
	for _, unit := range utf16.Encode([]rune(text)) {
		saved = binary.LittleEndian.AppendUint16(saved, unit)
	}
	return string(saved)
}
