package console

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"unicode/utf8"

	"troupe/gateway/protocol"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// This file produces a stored record again: unchanged, or by way of the produce form.

// produceAgain appends a record's key, value and headers, byte for byte, to the topic in the form.
// In its own topic, the record stays in its partition, unless an index needs it in another.
func (v *visit) produceAgain() error {
	source := v.topicName()
	number, r, err := v.fetchRecord(source, v.r.PathValue("at"))
	if err != nil {
		return err
	}
	if v.recreated(source) {
		return v.redisplay(&formError{"nothing was produced: the topic was created again after you opened the record; " +
			"this is the record that is now at its offset"}, v.record)
	}
	t, err := v.writableTopic(cmp.Or(v.form("topic"), source))
	if err != nil {
		return v.redisplay(err, v.record)
	}
	if t.Topic != source || placesKey(t, r.Key) {
		if number, err = automaticPartition(v.form("partitioner"), r.Key, t); err != nil {
			return v.redisplay(err, v.record)
		}
	}
	record := protocol.Record{Key: r.Key, Value: r.Value}
	if record.Timestamp, err = v.timeOfCopy(source, t.Topic, r.Timestamp); err != nil {
		return v.redisplay(err, v.record)
	}
	for _, h := range r.Headers {
		record.Headers = append(record.Headers, protocol.Header{Name: h.Key, Value: h.Value})
	}
	produced, err := v.append(t, number, record)
	if err != nil {
		return v.redisplay(err, v.record)
	}
	return v.redirect(producedPath(t.Topic, produced, v.form("partitioner")))
}

// timeOfCopy returns the timestamp for a copy of a record: its due time if that is still ahead, or else NoTimestamp. It
// refuses to copy such a job to a topic that would not hold it back.
func (v *visit) timeOfCopy(source, target string, original id.Timestamp) (id.Timestamp, error) {
	switch {
	case original <= v.broker.Now().Time:
	case v.dueTimes(target) == catalog.DueTimesHonored:
		return original, nil
	case v.dueTimes(source) == catalog.DueTimesHonored:
		return 0, &formError{"nothing was produced: the record is not due yet, and " + v.dueTimes(target).Refusal(target).Error()}
	}
	return protocol.NoTimestamp, nil
}

func (v *visit) dueTimes(topic string) catalog.DueTimes {
	state := v.broker.Catalog()
	if t := state.Topic(id.Topic(topic)); t != nil {
		return state.DueTimesOf(t)
	}
	return catalog.DueTimesUnscheduled
}

// formOf fills in the produce form so that it yields the same key, value and headers as a record.
func formOf(r *batch.Record) (f produceForm) {
	f.Key, f.KeyFormat = encodeField(r.Key, false)
	f.Value, f.ValueFormat = encodeField(r.Value, true)
	f.Headers, f.HeadersFormat = encodeHeaders(r.Headers)
	switch {
	case r.Key == nil:
		f.KeyFormat = "text"
	case len(r.Key) == 0:
		f.KeyFormat = "empty"
	}
	return f
}

// keyFingerprint changes when the key of a copy is edited.
func (f produceForm) keyFingerprint() string { return fingerprint([]byte(f.KeyFormat + " " + f.Key)) }

// checkSize returns an error if the form could not be submitted.
func (f produceForm) checkSize() error {
	if len(url.QueryEscape(f.Key+strings.ReplaceAll(f.Value+f.Headers, "\n", "\r\n"))) > maxProduceFormBytes-maxFormBytes {
		return &formError{fmt.Sprintf("the record is too large to edit in a form of %s; "+
			"you can produce it again unchanged from the record's page", size(maxProduceFormBytes))}
	}
	return nil
}

// encodeField is the inverse of decodeField.
func encodeField(b []byte, multiline bool) (text, format string) {
	switch {
	case b == nil:
		return "", "null"
	case survivesForm(string(b), multiline):
		return string(b), "text"
	}
	return base64.StdEncoding.EncodeToString(b), "base64"
}

// survivesForm reports whether a browser shows text in a field and sends it back unchanged.
func survivesForm(text string, multiline bool) bool {
	return utf8.ValidString(text) && !strings.ContainsFunc(text, func(r rune) bool {
		return hidden(r) || r == '\n' && !multiline
	})
}

// formHeader is a header in the form's JSON format, which is that of troupe consume --format json.
type formHeader struct {
	Key         string  `json:"key"`
	KeyBase64   []byte  `json:"key_base64,omitempty"`
	Value       *string `json:"value"`
	ValueBase64 []byte  `json:"value_base64,omitempty"`
}

// encodeHeaders is the inverse of decodeHeaders. It uses name:value lines where they are exact.
func encodeHeaders(headers []batch.RecordHeader) (text, format string) {
	var lines, objects []string
	for _, h := range headers {
		value, object := string(h.Value), formHeader{Key: h.Key}
		if !survivesForm(h.Key, false) {
			object.Key, object.KeyBase64 = "", []byte(h.Key)
		}
		if !survivesForm(value, false) {
			object.ValueBase64 = h.Value
		} else if h.Value != nil {
			object.Value = &value
		}
		if object.Key != "" && object.Value != nil && !strings.Contains(h.Key, ":") && !strings.HasPrefix(value, " ") {
			lines = append(lines, h.Key+":"+value)
		}
		line, _ := json.Marshal(object) // strings and bytes always encode
		objects = append(objects, string(line))
	}
	if len(lines) == len(headers) {
		return strings.Join(lines, "\n"), "text"
	}
	return strings.Join(objects, "\n"), "JSON"
}

// decodeJSONHeader parses one line of the JSON format.
func decodeJSONHeader(line string) (protocol.Header, error) {
	var h *formHeader
	decoder := json.NewDecoder(strings.NewReader(line))
	decoder.DisallowUnknownFields()
	if decoder.Decode(&h) != nil || h == nil || strings.TrimSpace(line[decoder.InputOffset():]) != "" {
		return protocol.Header{}, &formError{"invalid header " + strconv.Quote(oneLine(line, 40)) +
			`: must be one object such as {"key":"name","value":"text"} or {"key":"name","value_base64":"AAE="}`}
	}
	header := protocol.Header{Name: cmp.Or(string(h.KeyBase64), h.Key), Value: h.ValueBase64}
	if h.Value != nil && h.ValueBase64 == nil {
		header.Value = append([]byte{}, *h.Value...)
	}
	return header, nil
}
