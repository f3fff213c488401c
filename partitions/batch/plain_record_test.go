package batch

import (
	"bytes"
	"slices"
	"testing"
)

// encodePlainRecord returns a record without headers.
func encodePlainRecord(timestamp, delta int64, key, value []byte) []byte {
	fields := appendVarint(appendVarint([]byte{0}, timestamp), delta)
	fields = append(appendBytes(appendBytes(fields, key), value), 0)
	return append(appendVarint(nil, int64(len(fields))), fields...)
}

func sameBytesOrNil(a, b []byte) bool { return bytes.Equal(a, b) && (a == nil) == (b == nil) }

// The fast parser must agree with the general one on valid records, and with any byte of their
// fields changed, and when they are cut short.
func TestPlainRecordsAgreeWithTheGeneralParser(t *testing.T) {
	accepted := 0
	compare := func(body []byte) {
		var fast, general view
		end := readPlainRecord(body, &fast)
		if end == 0 {
			return
		}
		accepted++
		rest, ok := readAnyRecord(body, &general)
		if !ok || len(rest) != len(body)-end || fast.timestampDelta != general.timestampDelta ||
			fast.offsetDelta != general.offsetDelta || general.headers != 0 ||
			!sameBytesOrNil(fast.key, general.key) || !sameBytesOrNil(fast.value, general.value) {
			t.Fatalf("%x: the fast parser has %+v, the general one %+v (ok: %v)", body, fast, general, ok)
		}
	}
	fields := [][]byte{nil, {}, {2}, bytes.Repeat([]byte{0}, 70)}
	for _, number := range []int64{0, -1, 64, 8191, 8192} {
		for _, key := range fields {
			for _, value := range fields {
				body := append(encodePlainRecord(number, max(number, 0), key, value), make([]byte, plainPrefix)...)
				for at := range body {
					compare(slices.Clip(body[:at]))
					was := body[at]
					for b := range 256 {
						body[at] = byte(b)
						compare(body)
					}
					body[at] = was
				}
			}
		}
	}
	if accepted == 0 {
		t.Error("the fast parser accepted nothing")
	}
}

func BenchmarkReadRecord(b *testing.B) {
	const records = 1000
	var body []byte
	for i := range records {
		body = append(body, encodePlainRecord(int64(i/100), int64(i), nil, make([]byte, 100+i*7%90))...)
	}
	for _, parser := range []struct {
		name string
		read func([]byte, *view) ([]byte, bool)
	}{{"general", readAnyRecord}, {"fast", readRecord}} {
		b.Run(parser.name, func(b *testing.B) {
			var v view
			for b.Loop() {
				for rest := body; len(rest) > 0; {
					rest, _ = parser.read(rest, &v)
				}
			}
		})
	}
}
