package rest

import (
	"strings"
	"testing"
)

func TestRepeatedFieldsAreRefused(t *testing.T) {
	const ack = `"receipt":"t:0:1:1:0:1","type":"release"`
	for body, refused := range map[string]bool{
		`{"acks":[{` + ack + `}]}`:                           false,
		`{"acks":[{` + ack + `,"type":"accept"}]}`:           true,
		`{"Acks":[{` + ack + `,"TYP\u0045":"accept"}]}`:      true,
		`{"acks":[{` + ack + `,"delay_ms":9,"delay_ms":0}]}`: true,
		`{"acks":null,"acks":[{` + ack + `}]}`:               true,
		`{"records":[{"value":{"a":1,"a":2}},{"value":[]}]}`: false, // the value is the user's own
		`{"records":[{"value":1},{"value":1,"value":2}]}`:    true,
	} {
		_, err := parseAcks([]byte(body))
		if strings.Contains(body, "records") {
			_, err = parseV2([]byte(body), false, anyPartition, 0)
		}
		if (err != nil) != refused || refused && !strings.Contains(err.Error(), "twice") {
			t.Errorf("%s: %v", body, err)
		}
	}
}
