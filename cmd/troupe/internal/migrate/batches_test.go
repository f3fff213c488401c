package migrate

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/tools/task"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

func marker(at id.Offset, producer id.Producer, commit bool) []byte {
	b := batch.NewMarker(batch.Marker{Producer: producer, Number: 1, Commit: commit}, 1)
	batch.Stamp(b, at, 7)
	return b
}

// legacyMessage encodes a message in format 0 or 1.
func legacyMessage(magic int8, offset int64, attributes int8, value []byte) []byte {
	b := (&kmsg.MessageV0{Offset: offset, Attributes: attributes, Value: value}).AppendTo(nil)
	if magic == 1 {
		b = (&kmsg.MessageV1{Offset: offset, Magic: 1, Attributes: attributes, Timestamp: 500 + offset, Value: value}).AppendTo(nil)
	}
	binary.BigEndian.PutUint32(b[8:], uint32(len(b)-12))
	binary.BigEndian.PutUint32(b[12:], crc32.ChecksumIEEE(b[16:]))
	return b
}

func gzipped(parts ...[]byte) []byte {
	var out bytes.Buffer
	w := gzip.NewWriter(&out)
	_, _ = w.Write(slices.Concat(parts...))
	_ = w.Close()
	return out.Bytes()
}

// chunkText lists the records as offset:value@timestamp, and empty batches as [first,next).
func chunkText(t *testing.T, c chunk) string {
	var parts []string
	for _, b := range c.batches {
		records, err := batch.Decode(nil, b, batch.MaxBytes)
		if err != nil {
			t.Fatal(err)
		}
		if base, next, _ := batch.Offsets(b); len(records) == 0 {
			parts = append(parts, fmt.Sprintf("[%d,%d)", base, next))
		}
		for _, r := range records {
			parts = append(parts, fmt.Sprintf("%d:%s@%d", r.Offset, r.Value, r.Timestamp))
		}
	}
	return strings.Join(append(parts, fmt.Sprint("next ", c.next)), " ")
}

func TestTranslate(t *testing.T) {
	type aborted = kmsg.FetchResponseTopicPartitionAbortedTransaction
	const gzipCodec, appendTime = 1, 8
	for _, c := range []struct {
		name    string
		from    id.Offset
		data    [][]byte
		aborted []aborted
		want    string
	}{
		{name: "marker at the end", data: [][]byte{buildBatch(0, 1, "a"), marker(1, 1, true)},
			want: "0:a@1000 [1,2) next 2"},
		{name: "interleaved transactions, aborts listed out of order",
			data: [][]byte{
				buildBatch(0, 1, "x"), buildBatch(1, 2, "a"), marker(2, 1, false), buildBatch(3, 1, "b"), marker(4, 1, true),
				buildBatch(5, 1, "y"), marker(6, 2, true), buildBatch(7, -1, "c"), marker(8, 1, false),
			},
			aborted: []aborted{{ProducerID: 1, FirstOffset: 5}, {ProducerID: 1, FirstOffset: 0}},
			want:    "[0,1) 1:a@1001 [2,3) 3:b@1003 [4,7) 7:c@1007 [8,9) next 9"},
		{name: "inside an aborted transaction", from: 5, data: [][]byte{buildBatch(4, 1, "x", "y"), marker(6, 1, false)},
			aborted: []aborted{{ProducerID: 1, FirstOffset: 2}}, want: "[5,7) next 7"},
		{name: "batches removed by compaction", from: 2, data: [][]byte{buildBatch(5, -1, "a"), batch.Hole(9, 12)},
			want: "[2,5) 5:a@1005 [6,12) next 12"},
		{name: "start inside a batch", from: 2, data: [][]byte{buildBatch(0, -1, "a", "b", "c", "d")},
			want: "2:c@1002 3:d@1003 next 4"},
		{name: "response cut inside a batch", data: [][]byte{buildBatch(0, -1, "a"), buildBatch(1, -1, "b")[:65]},
			want: "0:a@1000 next 1"},
		{name: "jump of a recovered partition", data: [][]byte{buildBatch(1<<48, -1, "a")},
			want: "281474976710656:a@281474976711656 next 281474976710657"},
		{name: "formats 0, 1 and 2", from: 1,
			data: [][]byte{
				legacyMessage(0, 0, 0, []byte("old")), legacyMessage(0, 1, 0, []byte("a")), legacyMessage(1, 3, 0, []byte("b")),
				legacyMessage(1, 4, appendTime, []byte("c")),
				legacyMessage(1, 6, gzipCodec, gzipped(legacyMessage(1, 0, 0, []byte("d")), legacyMessage(1, 1, 0, []byte("e")))),
				buildBatch(7, -1, "f"),
			},
			want: "1:a@-1 3:b@503 4:c@504 5:d@500 6:e@501 7:f@1007 next 8"},
	} {
		t.Run(c.name, func(t *testing.T) {
			resp := &kmsg.FetchResponseTopicPartition{RecordBatches: slices.Concat(c.data...), AbortedTransactions: c.aborted}
			got, err := new(translator).translate(resp, c.from, 0)
			if err != nil {
				t.Fatal(err)
			}
			if text := chunkText(t, got); text != c.want {
				t.Errorf("got  %s\nwant %s", text, c.want)
			}
		})
	}
}

func TestTranslateDoesNotRecompress(t *testing.T) {
	b := buildBatch(3, -1, "a", "b")
	got, err := new(translator).translate(&kmsg.FetchResponseTopicPartition{RecordBatches: b}, 3, 0)
	if err != nil || len(got.batches) != 1 || &got.batches[0][0] != &b[0] || got.epoch != 7 {
		t.Fatalf("got %+v, %v; want the same bytes, and epoch 7", got, err)
	}
}

func TestTranslateNeverSkipsDamage(t *testing.T) {
	flipped := buildBatch(1, -1, "b")
	flipped[22] |= 1 << 5 // it now looks like a marker
	for name, damaged := range map[string][]byte{
		"checksum": flipped, "legacy compression": legacyMessage(1, 1, 1, []byte("not gzip")), "length": make([]byte, 12),
	} {
		data := slices.Concat(legacyMessage(1, 0, 0, []byte("a")), damaged, buildBatch(2, -1, "c"))
		_, err := new(translator).translate(&kmsg.FetchResponseTopicPartition{RecordBatches: data}, 0, 0)
		if !errors.Is(err, errUnreadable) {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func FuzzTranslate(f *testing.F) {
	f.Add(slices.Concat(legacyMessage(1, 0, 0, []byte("a")), buildBatch(1, 1, "b", "c"), marker(3, 1, true)), uint8(2))
	f.Fuzz(func(t *testing.T, data []byte, from uint8) {
		c, err := new(translator).translate(&kmsg.FetchResponseTopicPartition{RecordBatches: data}, id.Offset(from), 0)
		at := c.from
		for _, b := range c.batches {
			base, next, ok := batch.Offsets(b)
			if err != nil || !ok || base < at || next > c.next {
				t.Fatalf("a batch covers %d to %d, outside %d to %d (%v)", base, next, at, c.next, err)
			}
			at = next
		}
	})
}

// Whatever the sizes of fetches, the writes are contiguous and within the target's limits.
func TestStreamSplitsAndJoins(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	s := &stream{buffer: &buffer{freed: make(chan struct{})}, ready: make(chan struct{}, 1)}
	var fetched, written id.Offset
	for round := 0; round < 60 || written < fetched; round++ {
		if round < 60 {
			c := chunk{from: fetched}
			for range 1 + random.IntN(1+round%3*1500) {
				c.batches, fetched = append(c.batches, batch.Hole(fetched, fetched+2)), fetched+2
			}
			c.next = fetched
			s.push(c, false)
		}
		if random.IntN(3) == 0 {
			continue
		}
		c := s.peek()
		if base, _, _ := batch.Offsets(c.batches[0]); c.from != written || base != written ||
			c.next != written+2*id.Offset(len(c.batches)) || len(c.batches) > 1024 {
			t.Fatalf("after offset %d, got %d batches from %d to %d", written, len(c.batches), c.from, c.next)
		}
		s.pop(c)
		written = c.next
	}
	if s.bytes != 0 || s.buffer.bytes != 0 {
		t.Errorf("an empty stream holds %d of %d bytes", s.bytes, s.buffer.bytes)
	}
}

func TestFullStreamsAreNotFetched(t *testing.T) {
	f := &fetchers{streams: map[int32][]*stream{1: {{bytes: maxStreamBytes}, {}}}}
	if streams, _, _ := f.plan(1); len(streams) != 1 || streams[0].bytes != 0 {
		t.Errorf("got %d streams, want only the empty one", len(streams))
	}
	f.buffer.bytes = maxBufferedBytes
	if streams, _, _ := f.plan(1); len(streams) != 0 {
		t.Errorf("got %d streams with a full buffer", len(streams))
	}
}

func TestThrottle(t *testing.T) {
	limit, now := &task.Throttle{Rate: 1000}, time.Now()
	if first, second := limit.Delay(now, 600), limit.Delay(now, 1000); first != 500*time.Millisecond ||
		second != 1500*time.Millisecond {
		t.Errorf("got pauses of %v and %v", first, second)
	}
}
