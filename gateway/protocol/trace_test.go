package protocol

import (
	"strings"
	"testing"
)

const sampleTrace = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"

// Every request can carry a trace context, and is otherwise unchanged by it.
func TestRequestsBringTraceContexts(t *testing.T) {
	for _, s := range samples() {
		if !s.isRequest() {
			continue
		}
		if first := s.body()[0]; first < 0x80 || first >= 0x80+maxFixmapKeys {
			t.Errorf("%s has no map of fewer than %d keys: it begins with %x", s.name, maxFixmapKeys, first)
		}
		_, body, err := ParseRequest(EncodeTracedRequest(1, 7, s.Message, sampleTrace).Payload())
		if err != nil {
			t.Fatalf("%s: %v", s.name, err)
		}
		got := s.empty()
		trace, err := body.DecodeRequest(got)
		if err != nil || trace == nil {
			t.Errorf("%s: %v, with the trace context %v", s.name, err, trace)
			continue
		}
		if trace.TraceID() != sampleTrace[3:35] || trace.Parent[1] != 0xf0 || trace.Flags != 1 {
			t.Errorf("%s: the trace context is %+v", s.name, trace)
		}
		if string(encodeBody(got)) != string(s.body()) {
			t.Errorf("%s is another request with a trace context: %+v", s.name, got)
		}
	}
}

// A malformed trace context is ignored, and so is one in a nested map.
func TestMalformedTraceContextsAreIgnored(t *testing.T) {
	for _, text := range []string{
		"0", "00", "00-", strings.Repeat("x", 10_000), strings.ToUpper(sampleTrace), sampleTrace[:54], sampleTrace + "0", sampleTrace + "-0",
		"ff" + sampleTrace[2:], "0g" + sampleTrace[2:], strings.Replace(sampleTrace, "-", "0", 1), strings.Replace(sampleTrace, "4bf9", "4-f9", 1),
		"00-00000000000000000000000000000000-00f067aa0ba902b7-01", "00-4bf92f3577b34da6a3ce929d0e0e4736-0000000000000000-01", "01" + sampleTrace[2:] + "more",
	} {
		_, body, err := ParseRequest(EncodeTracedRequest(1, 7, &PingRequest{}, text).Payload())
		if err != nil {
			t.Fatal(err)
		}
		if trace, err := body.DecodeRequest(new(PingRequest)); trace != nil || err != nil {
			t.Errorf("%.60q: %v, %v", text, trace, err)
		}
	}
	if later, err := ParseTraceContext("01" + sampleTrace[2:] + "-more"); err != nil || later.Flags != 1 {
		t.Errorf("a later version: %v, %v", later, err)
	}
	for name, body := range map[string]string{
		"a number":           "\x81\xabtraceparent\x07",
		"nil":                "\x81\xabtraceparent\xc0",
		"an array":           "\x81\xabtraceparent\x91\xa1x",
		"in another's value": "\x81\xa1x\x81\xabtraceparent\xd9\x37" + sampleTrace,
	} {
		if trace, err := Body(body).DecodeRequest(new(PingRequest)); trace != nil || err != nil {
			t.Errorf("%s: %v, %v", name, trace, err)
		}
	}
}
