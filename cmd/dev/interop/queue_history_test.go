package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

var workLines = []logLine{{"a", `a "GET" 404 1`}, {"a", `a "GET" 200 2`}, {"a", `a "GET" 200 3`}}

func TestWorkHistory(t *testing.T) {
	// An event is its initial, the offset and the delivery count.
	for _, test := range []struct{ events, want string }{
		{"r01 r02 r11 p11 r21 c11 p21 c21", ""},
		{"r02 r12 p12 c12 r11 r01 r21 p21", ""}, // two stale deliveries
		{"r01 r02 r11 p11", "offset 2 was never delivered"},
		{"r01 r02 r11 p11 r21", "offset 2 was never processed"},
		{"r01 r02 r11 p11 c11 r12 r21 p21", "offset 1 was redelivered"},
		{"r01 r02 r11 r12 p12 c12 r11 r21 p21", "offset 1 was redelivered"},
		{"r01 r01 r11 p11 r21 p21", "offset 0 was delivered twice with delivery count 1"},
		{"r01 r03 r11 p11 r21 p21", "offset 0 has the out-of-range delivery count 3"},
		{"r01 r11 p11 r02 r21 p21", "offset 0 with the same key was unfinished"},
		{"r01 r02 r11 r21 p11 p21", "offset 1 with the same key was unfinished"},
	} {
		var events strings.Builder
		for e := range strings.FieldsSeq(test.events) {
			name := map[byte]string{'r': "received", 'p': "processed", 'c': "confirmed"}[e[0]]
			fmt.Fprintf(&events, "%s %c %c java %s\n", name, e[1], e[2], workLines[e[1]-'0'].text)
		}
		h, err := parseWork(events.String(), workLines)
		if err == nil {
			err = h.check(workRules{deliveryLimit: 2, keyOrder: true, exactCounts: true})
		}
		if (err == nil) != (test.want == "") || !strings.Contains(fmt.Sprint(err), test.want) {
			t.Errorf("%s: got %v, want %q", test.events, err, test.want)
		}
	}
}

func TestDeadLetters(t *testing.T) {
	letter := func(offset, copyOf int) *kgo.Record {
		r := &kgo.Record{Key: []byte("a"), Value: []byte(workLines[copyOf].text)}
		for name, value := range map[string]any{"topic": sourceTopic, "group": queueName, "offset": offset, "delivery.count": 2} {
			r.Headers = append(r.Headers, kgo.RecordHeader{Key: "__dlq.errors." + name, Value: fmt.Append(nil, value)})
		}
		return r
	}
	for want, letters := range map[string][]*kgo.Record{
		"<nil>":                     {letter(0, 0), letter(0, 0)},
		"no dead letter":            nil,
		"status is not 404":         {letter(0, 0), letter(1, 1)},
		"differs from the original": {letter(0, 1)},
	} {
		if err := checkDeadLetters(letters, workLines, 2); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
