package troupetest_test

import (
	"encoding/binary"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/troupetest"
)

// inFrame puts a length in front of a payload.
func inFrame(payload string) string {
	return string(binary.BigEndian.AppendUint32(nil, uint32(len(payload)))) + payload
}

// An invalid request closes the connection without a response, as in Kafka, and costs memory only
// in proportion to its size.
func TestKafkaBadInput(t *testing.T) {
	b := troupetest.Start(t, troupetest.WithTopic("orders", 1))
	healthy := dialKafka(t, b)
	healthy.roundTrip(kmsg.NewPtrApiVersionsRequest())
	header := func(key, version byte) string { return string([]byte{0, key, 0, version, 0, 0, 0, 1, 0xff, 0xff}) }
	for _, c := range []struct{ name, sent string }{
		{"a TLS hello", "\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03"},
		{"HTTP", "GET / HTTP/1.1\r\nHost: here\r\n\r\n"},
		{"a frame of 2 GiB", "\x7f\xff\xff\xff"},
		{"a frame below 0", "\xff\xff\xff\xff"},
		{"nothing in a frame", inFrame("")},
		{"half a header", inFrame("\x00\x03\x00\x01\x00")},
		{"an unknown key", inFrame(string([]byte{0x03, 0xe7, 0, 0, 0, 0, 0, 1, 0xff, 0xff}))},
		{"a key below 0", inFrame(string([]byte{0xff, 0xff, 0, 0, 0, 0, 0, 1, 0xff, 0xff}))},
		{"an unknown version", inFrame(header(3, 99))},
		{"a client's name without an end", inFrame("\x00\x03\x00\x01\x00\x00\x00\x01\x7f\xff")},
		{"a list of 2 Gi topics", inFrame(header(3, 1) + "\x7f\xff\xff\xff")},
		{"4 Gi tags in the header", inFrame(header(3, 9) + "\xff\xff\xff\xff\x0f")},
		{"4 Gi tags in the body", inFrame(header(3, 9) + "\x00\x01\x00\x00\x00\xff\xff\xff\xff\x0f")},
		{"a million empty topics in Produce", inFrame(header(0, 9) + "\x00\x00\x00\x01\x00\x00\x00\x00\x81\x80\x40" + strings.Repeat("\x01\x01\x00", 1<<20-1))},
	} {
		t.Run(c.name, func(t *testing.T) {
			l := dialKafka(t, b)
			cost := allocated(func() {
				if _, err := io.WriteString(l.conn, c.sent); err != nil {
					t.Fatal(err)
				}
				_ = l.conn.SetReadDeadline(time.Now().Add(time.Minute))
				if got, err := io.ReadAll(l.conn); len(got) != 0 {
					t.Errorf("%d bytes come back (%v): %q", len(got), err, got)
				}
			})
			if limit := 5*len(c.sent) + allocSlack; cost > limit {
				t.Errorf("%d bytes sent made %d, at most %d", len(c.sent), cost, limit)
			}
		})
	}
	healthy.roundTrip(kmsg.NewPtrApiVersionsRequest()) // the other connection still works
}
