package surface

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"os"
	"reflect"
	"strings"
	"testing"

	"troupe/gateway/protocol"
)

// TestProtocolSurface lists the APIs with their versions, the errors, and every field that the
// current code decodes from each kind of released frame.
func TestProtocolSurface(t *testing.T) {
	holdProtocol(t, "")
	if !*record { // the frames of earlier releases have older versions
		holdProtocol(t, "-3")
		holdProtocol(t, "-9")
		holdProtocol(t, "-15")
		holdProtocol(t, "-19")
		holdProtocol(t, "-25")
	}
}

func holdProtocol(t *testing.T, suffix string) {
	var lines []string
	for _, a := range protocol.Versions() {
		for v := a.Min; v <= a.Max; v++ {
			lines = append(lines, fmt.Sprintf("api.%d.%d %s", a.API, v, a.Name))
		}
	}
	for _, k := range protocol.Kinds() {
		lines = append(lines, fmt.Sprintf("error.%d %s, retriable: %v, took effect: %v", k.Code, k.Name, k.Retriable, k.Outcome))
	}
	for name, frame := range frames(t, "frames"+suffix+".txt") {
		message, err := decode(name, frame[4:])
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		lines = append(lines, flat(strings.ReplaceAll(name, " ", "."), reflect.ValueOf(message))...)
	}
	Hold(t, "protocol"+suffix, lines)
}

// frames returns the released frames by message name. -record copies them from the golden frames of
// package protocol.
func frames(t *testing.T, file string) map[string][]byte {
	t.Helper()
	const pinned = "../../../../gateway/protocol/testdata/golden.txt"
	if *record {
		text, err := os.ReadFile(pinned)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, text, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	all := map[string][]byte{}
	for _, part := range strings.Split(string(text), "# ")[1:] {
		name, dump, _ := strings.Cut(part, "\n")
		var frame []byte
		for line := range strings.Lines(dump) {
			if len(line) < 60 {
				continue
			}
			b, err := hex.DecodeString(strings.ReplaceAll(line[10:58], " ", ""))
			if err != nil {
				t.Fatal(err)
			}
			frame = append(frame, b...)
		}
		all[name] = bytes.ReplaceAll(frame, []byte("<10000 bytes>"), bytes.Repeat([]byte("batch"), 2000))
	}
	return all
}

// decode decodes a frame's payload as the message or error that name identifies.
func decode(name string, payload []byte) (any, error) {
	if strings.HasSuffix(name, "Request") {
		header, body, err := protocol.ParseRequest(payload)
		if err != nil {
			return nil, err
		}
		m := header.API.NewRequest()
		return m, body.Decode(m)
	}
	header, body, err := protocol.ParseResponse(payload)
	if err != nil || header.Err != nil {
		return header.Err, err
	}
	for _, a := range protocol.Versions() {
		if a.Name+"Response" == name {
			m := a.API.NewResponse()
			return m, body.Decode(m)
		}
	}
	return nil, fmt.Errorf("no API has it")
}

// flat returns a line for each field of a message, including nested ones.
func flat(name string, v reflect.Value) (lines []string) {
	if v.CanInterface() {
		switch x := v.Interface().(type) {
		case protocol.Records:
			for r := range x.All() {
				lines = append(lines, fmt.Sprintf("%s[%d] %q %q %v %v", name, r.Offset, r.Key, r.Value, r.Timestamp, r.Headers))
			}
			return lines
		case []byte:
			if len(x) > 100 {
				return []string{fmt.Sprintf("%s %d bytes, the first are %q", name, len(x), x[:10])}
			}
			return []string{fmt.Sprintf("%s %q", name, x)}
		}
	}
	switch v.Kind() {
	case reflect.Pointer:
		if v.IsNil() {
			return []string{name + " none"}
		}
		return flat(name, v.Elem())
	case reflect.Struct:
		for i := range v.NumField() {
			if f := v.Type().Field(i); f.IsExported() {
				lines = append(lines, flat(name+"."+f.Name, v.Field(i))...)
			}
		}
		return lines
	case reflect.Slice:
		for i := range v.Len() {
			lines = append(lines, flat(fmt.Sprintf("%s[%d]", name, i), v.Index(i))...)
		}
		return lines
	}
	return []string{fmt.Sprintf("%s %v", name, v)}
}
