package schema

import (
	"fmt"
	"strings"
	"testing"
)

func TestAvroInputIsNotChanged(t *testing.T) {
	for _, c := range []struct{ schema, input, want string }{
		{`["null","float","long"]`, `123456789`, `{"long":123456789}`},
		{`["null","float","long"]`, `1.5`, `{"float":1.5}`},
		{`["double","long"]`, `9007199254740993`, `{"long":9007199254740993}`},
		{`["float","double"]`, `0.123456789012`, `{"double":0.123456789012}`},
		{`["float","double"]`, `0.12345678901234567890123`, `{"double":0.12345678901234568}`},
		{`[{"type":"map","values":"float"},{"type":"record","name":"C","fields":[{"name":"v","type":"long"}]}]`, `{"v":123456789}`, `{"C":{"v":123456789}}`},
		{`["null","bytes","string"]`, `"café"`, `{"string":"café"}`},
		{`["null","bytes","string"]`, `{"bytes":"café"}`, `{"bytes":"caf`},
		{`{"type":"map","values":"int"}`, `{"a":1,"a":2}`, `the field "a" is given twice`},
		{`["float","int"]`, `7`, `{"float":7`},
		{`{"type":"map","values":"int"}`, `{"tag-\ud83d":1}`, "half of a surrogate pair"},
		{`"string"`, `"\ud83d\ude00"`, "😀"},
	} {
		s := mustParse(t, Avro, c.schema)
		data, err := s.Encode(nil, []byte(c.input), "")
		if err == nil {
			data, err = s.Decode(data)
		}
		if got := fmt.Sprintf("%s %v", data, err); !strings.Contains(got, c.want) {
			t.Errorf("%s as %s: got %s, want %s", c.input, c.schema, got, c.want)
		}
	}
}
