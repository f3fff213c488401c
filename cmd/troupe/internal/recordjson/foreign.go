package recordjson

import (
	"bytes"
	"encoding/json"
	"errors"
	"slices"
)

// origin has the fields that kcat and rpk always print. They tell an export from an application's own
// JSON that happens to have a payload or a timestamp.
type origin struct {
	Topic     *string `json:"topic"`
	Partition *int32  `json:"partition"`
	Offset    *int64  `json:"offset"`
}

func (o origin) complete() bool { return o.Topic != nil && o.Partition != nil && o.Offset != nil }

// kcatLine is a line of kcat -J. It lacks the fields of decoded Avro, so that such lines are refused.
type kcatLine struct {
	origin
	TimeType string            `json:"tstype"` // ignored
	Broker   int32             `json:"broker"` // ignored
	Time     json.RawMessage   `json:"ts"`
	Headers  []json.RawMessage `json:"headers"` // names and values in turn
	Key      json.RawMessage   `json:"key"`
	Payload  json.RawMessage   `json:"payload"`
}

// rpkLine is a line of rpk topic consume. A missing value stays an error: depending on rpk's version,
// it is a tombstone or may also be an empty value.
type rpkLine struct {
	origin
	Time    json.RawMessage `json:"timestamp"`
	Headers []inputHeader   `json:"headers"`
	Key     json.RawMessage `json:"key"`
	Value   json.RawMessage `json:"value"`
}

// decodeForeign decodes a line that kcat or rpk has printed. For any other, it returns otherwise.
func decodeForeign(line []byte, otherwise error) (input, error) {
	if k := new(kcatLine); decodeLine(line, k, "") == nil && k.complete() && k.Payload != nil {
		j := input{Partition: *k.Partition, Time: k.Time, Key: k.Key, Value: k.Payload}
		for pair := range slices.Chunk(k.Headers, 2) {
			var name *string
			if len(pair) != 2 || json.Unmarshal(pair[0], &name) != nil {
				return j, errors.New(`kcat's "headers" must have names and values in turn, such as ["k","v"]`)
			}
			j.Headers = append(j.Headers, inputHeader{Key: name, Value: pair[1]})
		}
		return j, nil
	}
	r := new(rpkLine)
	if decodeLine(line, r, "") != nil || !r.complete() {
		return input{}, otherwise
	}
	// rpk prints this escape for an invalid byte, and jq turns it into the character.
	if bytes.Contains(bytes.ReplaceAll(line, []byte(`\\`), nil), []byte(`\ufffd`)) || bytes.ContainsRune(line, '\ufffd') {
		return input{}, errors.New("the record has U+FFFD, with which rpk replaces binary data; if the character " +
			`is intended, rename "timestamp" to "time"`)
	}
	return input{Partition: *r.Partition, Time: r.Time, Key: r.Key, Value: r.Value, Headers: r.Headers}, nil
}
