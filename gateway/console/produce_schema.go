package console

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"troupe/gateway/protocol"
	"troupe/gateway/tools/schemaclient"
	"troupe/partitions/batch"
)

// This file lets the produce form take a key or value as JSON, and encodes it with a schema.

// schemaFormat is the format of such a key or value.
const schemaFormat = "schema"

// schemaChoice selects the schema of a key or value. Blank fields mean the topic's subject, its
// latest version, and the first Protobuf message.
type schemaChoice struct{ Subject, Version, Message string }

func (v *visit) readSchemaChoice(part schemaclient.Part) schemaChoice {
	prefix := part.String() + "-"
	return schemaChoice{v.r.PostFormValue(prefix + "subject"), v.form(prefix + "version"), v.form(prefix + "message")}
}

// flags returns the equivalent flags of troupe produce.
func (c schemaChoice) flags(prefix, defaultSubject string) string {
	subject := cmp.Or(c.Subject, defaultSubject)
	if c.Version != "" {
		subject += "@" + c.Version
	}
	flags := " " + prefix + "schema " + shell(subject)
	if c.Message != "" {
		flags += " " + prefix + "message " + shell(c.Message)
	}
	return flags
}

// blankForm returns an empty form, with the schema format for each part that has a subject.
func (v *visit) blankForm(topic string) (f produceForm) {
	subjects, _ := v.subjectsOf(topic) // the user can still choose the format
	if slices.Contains(subjects, subjectOf(topic, schemaclient.Key)) {
		f.KeyFormat = schemaFormat
	}
	if slices.Contains(subjects, subjectOf(topic, schemaclient.Value)) {
		f.ValueFormat = schemaFormat
	}
	return f
}

// encodeRecord replaces the JSON of each part that has the schema format. A null key stays null.
func (v *visit) encodeRecord(topic string, f produceForm, r *protocol.Record) error {
	for _, one := range []struct {
		part   schemaclient.Part
		format string
		choice schemaChoice
		data   *[]byte
	}{
		{schemaclient.Key, f.KeyFormat, f.KeySchema, &r.Key},
		{schemaclient.Value, f.ValueFormat, f.ValueSchema, &r.Value},
	} {
		if one.format != schemaFormat && one.choice != (schemaChoice{}) && *one.data != nil {
			return &formError{fmt.Sprintf("the %v has a schema but the format %s: choose the format JSON with schema, "+
				"or clear the %[1]v's subject, version and message", one.part, cmp.Or(one.format, "text"))}
		}
		if one.format != schemaFormat || *one.data == nil {
			continue
		}
		one.choice.Subject = cmp.Or(one.choice.Subject, subjectOf(topic, one.part))
		var err error
		if *one.data, err = v.encode(one.part, one.choice, *one.data); err != nil {
			return err
		}
		// Consumers would prefer such a header to the new prefix.
		r.Headers = slices.DeleteFunc(r.Headers, func(h protocol.Header) bool { return h.Name == one.part.Header() })
	}
	return nil
}

// encode returns the schema ID prefix and the encoding of a JSON document.
func (v *visit) encode(part schemaclient.Part, choice schemaChoice, document []byte) (encoded []byte, err error) {
	version, err := parseVersion(choice.Version)
	if err != nil {
		return nil, err
	}
	if !utf8.Valid(document) {
		return nil, &formError{fmt.Sprintf("the %v is not valid UTF-8", part)}
	}
	entered := string(document)
	if compact := new(bytes.Buffer); json.Compact(compact, document) == nil { // JSON Schema stores the text
		document = compact.Bytes()
	}
	ctx, cancel := context.WithTimeout(v.r.Context(), v.registryTimeouts.page)
	defer cancel()
	err = v.withSchemaTurn(ctx, func() error {
		e, err := schemaclient.NewEncoder(ctx, v.registryClient(), choice.Subject, version, choice.Message)
		if _, ok := errors.AsType[*schemaclient.Error](err); ok || rejected(err) {
			return fmt.Errorf("cannot load the schema of the %v: %w", part, err)
		} else if err != nil {
			return &formError{err.Error()}
		}
		encoded, err = e.Encode(document)
		if err != nil && part == schemaclient.Key { // a string may be given without quotes
			quoted, _ := json.Marshal(entered)
			if text, textErr := e.Encode(quoted); textErr == nil {
				encoded, err = text, nil
			}
		}
		if err != nil {
			return &formError{fmt.Sprintf("the %v does not match version %d of subject %s: %v", part, e.Version.Version,
				oneLine(choice.Subject, nameCharacters), err)}
		}
		return nil
	})
	return encoded, err
}

// decodeCopy changes the form for a copy of a record to JSON, for each part that can be decoded and
// whose schema is still a live version.
func (v *visit) decodeCopy(topic string, f *produceForm, stored *batch.Record) {
	r, headers := v.decodeRecord(stored), slices.Clone(stored.Headers)
	ctx, cancel := context.WithTimeout(v.r.Context(), v.registryTimeouts.details)
	defer cancel()
	for _, part := range []schemaclient.Part{schemaclient.Key, schemaclient.Value} {
		p := r.part(part)
		if p.JSON == nil {
			continue
		}
		document, cut := decoded{asJSON, string(p.JSON)}.pretty(maxProduceFormBytes / 4)
		found := v.findVersion(ctx, &p.Decoded, subjectOf(topic, part))
		if cut || found == nil || !survivesForm(found.Subject, false) {
			continue
		}
		choice := schemaChoice{found.Subject, strconv.Itoa(found.Version), p.Message}
		if part == schemaclient.Key {
			f.Key, f.KeyFormat, f.KeySchema = escapeHidden(string(p.JSON)), schemaFormat, choice
		} else {
			f.Value, f.ValueFormat, f.ValueSchema = escapeHidden(document), schemaFormat, choice
		}
		headers = slices.DeleteFunc(headers, func(h batch.RecordHeader) bool { return h.Key == part.Header() })
	}
	f.Headers, f.HeadersFormat = encodeHeaders(headers)
}

// escapeHidden escapes the characters of a JSON document that a form would hide or alter.
func escapeHidden(document string) string {
	var b strings.Builder
	for _, r := range document {
		if !hidden(r) {
			b.WriteRune(r)
			continue
		}
		for _, unit := range utf16.AppendRune(nil, r) {
			fmt.Fprintf(&b, `\u%04x`, unit)
		}
	}
	return b.String()
}
