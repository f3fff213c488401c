package queues

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// letterLog is a log of stored batches.
type letterLog [][]byte

// add appends a batch whose records have consecutive offsets from base.
func (l *letterLog) add(t *testing.T, base id.Offset, codec batch.Codec, records ...batch.Record) {
	t.Helper()
	b := batch.NewBuilder(codec)
	for _, r := range records {
		b.Append(1, r.Key, r.Value, r.Headers)
	}
	stored, err := b.Build(batch.NoProducer, batch.NoEpoch, batch.NoSequence)
	if err != nil {
		t.Fatal(err)
	}
	batch.Stamp(stored, base, 1)
	*l = append(*l, stored)
}

func (l letterLog) read(from, _ id.Offset, maxBytes int) (batches [][]byte, _ error) {
	for _, b := range l {
		if h, _ := batch.ParseHeader(b); h.NextOffset() > from && (batches == nil || maxBytes >= len(b)) {
			batches, maxBytes = append(batches, b), maxBytes-len(b)
		} else if batches != nil {
			break
		}
	}
	return batches, nil
}

func (l letterLog) options(maxBytes int) LetterOptions {
	return LetterOptions{
		Cluster: 11, Topic: "jobs", Partition: 3, Now: 77, MaxBatchBytes: maxBytes, Read: l.read,
		Lend: func(f func(*batch.Decompressor)) { f(new(batch.Decompressor)) },
	}
}

func letterJob(copyRecords bool, records ...DeadRecords) *DeadLetters {
	config := &Config{Name: "mail", Topic: 17, CopyRecords: copyRecords}
	return &DeadLetters{Queue: testQueue, Config: config, Records: records, Until: 1 << 20}
}

func rejectedSpan(first, next id.Offset) DeadRecords {
	return DeadRecords{Span: Span{first, next}, Count: 2, Cause: Rejected}
}

// buildLetters returns the records of a job's first batch, which must pass a broker's validation.
func buildLetters(t *testing.T, j *DeadLetters, o LetterOptions) ([]batch.Record, id.Offset) {
	t.Helper()
	b, through, err := j.Build(o)
	if err != nil {
		t.Fatal(err)
	}
	built, err := b.Build(batch.NoProducer, batch.NoEpoch, batch.NoSequence)
	if err == nil {
		_, err = batch.Validate(built, batch.Limits{
			Bytes: o.MaxBatchBytes, Decompressed: 1 << 30, Records: 1 << 20, Headers: 1 << 20, RecordHeaders: 1024,
			RequireKey: o.RequireKey,
		})
	}
	records, decodeErr := batch.Decode(nil, built, 1<<30)
	if err = errors.Join(err, decodeErr); err != nil {
		t.Fatal(err)
	}
	return records, through
}

func TestDeadLetterHeaders(t *testing.T) {
	var log letterLog
	log.add(t, 5, batch.None, batch.Record{
		Key: []byte("k"), Value: []byte("v"), Headers: []batch.RecordHeader{{Key: "trace", Value: []byte("abc")}},
	}, batch.Record{Key: []byte{}}, batch.Record{Value: []byte("w")})
	records := []DeadRecords{
		rejectedSpan(5, 6), {Span: Span{6, 7}, Count: 5, Cause: Exhausted},
		{Span: Span{7, 8}, Count: 1, Cause: Rejected, Reason: "no such user"},
	}
	var got []string
	for _, copyRecords := range []bool{true, false} {
		letters, _ := buildLetters(t, letterJob(copyRecords, records...), log.options(1000))
		for _, r := range letters {
			line := fmt.Sprintf("%d %#v %#v", r.Timestamp, r.Key, r.Value)
			for _, h := range r.Headers {
				line += fmt.Sprintf(" %s=%s", strings.Replace(h.Key, "__dlq.errors.", ".", 1), h.Value)
			}
			got = append(got, strings.ReplaceAll(line, "[]byte", ""))
		}
	}
	const source, id = " .topic=jobs .partition=3 .offset=", " .topic.id=17 .group.id=11-7 .copy="
	const first = source + "5 .group=mail .delivery.count=2 .message=Offset rejected by client." + id
	const second = source + "6 .group=mail .delivery.count=5 .message=Offset delivery count exceeded the threshold." + id
	const third = source + "7 .group=mail .delivery.count=1 .message=no such user" + id
	want := []string{
		"77 {0x6b} {0x76} trace=abc" + first + "complete",
		"77 {} (nil)" + second + "complete",
		"77 (nil) {0x77}" + third + "complete",
		"77 (nil) (nil)" + first + "disabled",
		"77 (nil) (nil)" + second + "disabled",
		"77 (nil) (nil)" + third + "disabled",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestDeadLetterOfLargeRecord(t *testing.T) {
	small, large := []byte("small"), bytes.Repeat([]byte("x"), 1000)
	header := func(value []byte) []batch.RecordHeader { return []batch.RecordHeader{{Key: "h", Value: value}} }
	for name, c := range map[string]struct {
		original batch.Record
		maxBytes int
		key      []byte
		headers  int
	}{
		"value":        {batch.Record{Key: small, Value: large, Headers: header(small)}, 1000, small, 1},
		"header":       {batch.Record{Key: small, Value: small, Headers: header(large)}, 1000, small, 0},
		"key":          {batch.Record{Key: large, Value: small, Headers: header(small)}, 1000, nil, 0},
		"many headers": {batch.Record{Key: small, Headers: slices.Repeat(header(nil), 1020)}, 1 << 20, small, 0},
	} {
		var log letterLog
		log.add(t, 0, batch.None, c.original)
		letters, _ := buildLetters(t, letterJob(true, rejectedSpan(0, 1)), log.options(c.maxBytes))
		r := letters[0]
		if d, own, _ := ParseDeadLetter(r.Headers); d.Copy != CopyTooLarge || r.Value != nil ||
			!bytes.Equal(r.Key, c.key) || len(own) != c.headers {
			t.Errorf("large %s: got %+v with key %q, %d headers and %d bytes", name, d, r.Key, len(own), len(r.Value))
		}
		expiring := log.options(c.maxBytes)
		expiring.OriginalsExpire = true
		if _, _, err := letterJob(true, rejectedSpan(0, 1)).Build(expiring); err == nil || !strings.Contains(err.Error(), "without a copy") {
			t.Errorf("large %s of an original that expires: %v", name, err)
		}
	}
}

func TestLargeDeadLetterIsCompressedAsItsOriginal(t *testing.T) {
	var log letterLog
	small, large := batch.Record{Value: []byte("small")}, batch.Record{Value: make([]byte, 5000)}
	log.add(t, 0, batch.Zstd, small, large, small)
	o := log.options(1000)
	o.Copy, o.OriginalsExpire = true, true
	for first, want := range []batch.Record{small, large, small} {
		letters, _ := buildLetters(t, letterJob(false, rejectedSpan(id.Offset(first), 3)), o)
		if len(letters) != 1 || !bytes.Equal(letters[0].Value, want.Value) {
			t.Errorf("from offset %d: %d letters, the first with %d bytes", first, len(letters), len(letters[0].Value))
		}
	}
}

func TestDeadLettersStopAtTheFirstProblem(t *testing.T) {
	var log letterLog
	log.add(t, 0, batch.None, batch.Record{Key: []byte("k")}, batch.Record{}, batch.Record{Key: []byte("k")})
	compacted := log.options(1000)
	compacted.RequireKey = true
	letters, through := buildLetters(t, letterJob(true, rejectedSpan(0, 3)), compacted)
	if len(letters) != 1 || through != 1 {
		t.Errorf("got %d dead letters through offset %d, want only the one before the null key", len(letters), through)
	}

	failing := log.options(1000)
	failing.Read = func(id.Offset, id.Offset, int) ([][]byte, error) { return nil, errors.New("I/O error") }
	damaged := letterLog{slices.Clone(log[0])}
	damaged[0][len(damaged[0])-1]++
	for want, o := range map[string]LetterOptions{
		"has no key": compacted, "max.message.bytes is 100": log.options(100), "I/O error": failing,
		"checksum": damaged.options(1000),
	} {
		if _, _, err := letterJob(true, rejectedSpan(1, 3)).Build(o); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}

// Every dead record gets exactly one dead letter, in order, whatever the log's gaps and batch sizes.
func TestDeadLettersCoverEveryRecord(t *testing.T) {
	for seed := range uint64(100) {
		random := rand.New(rand.NewPCG(seed, 0))
		var log letterLog
		var dead []DeadRecords
		values, end := map[id.Offset][]byte{}, id.Offset(0)
		for range 10 {
			end += id.Offset(random.IntN(3))
			records := make([]batch.Record, 1+random.IntN(4))
			for i := range records {
				records[i].Value = fmt.Appendf(nil, "%*d", random.IntN(300), end+id.Offset(i))
				values[end+id.Offset(i)] = records[i].Value
			}
			log.add(t, end, []batch.Codec{batch.None, batch.Snappy}[random.IntN(2)], records...)
			end += id.Offset(len(records))
		}
		logStart, want := id.Offset(random.IntN(5)), []string(nil)
		for first := id.Offset(0); first < end+2; first += id.Offset(4 + random.IntN(3)) {
			dead = append(dead, rejectedSpan(first, first+id.Offset(1+random.IntN(4))))
			for offset := first; offset < dead[len(dead)-1].Next; offset++ {
				if value := values[offset]; value != nil && offset >= logStart {
					want = append(want, fmt.Sprint(offset, CopyComplete, value))
				} else {
					want = append(want, fmt.Sprint(offset, CopyDeleted, []byte(nil)))
				}
			}
		}
		var got []string
		for o := log.options(700 + random.IntN(5000)); len(dead) > 0; {
			job := letterJob(true, dead...)
			job.LogStart = logStart
			letters, through := buildLetters(t, job, o)
			for _, r := range letters {
				d, _, _ := ParseDeadLetter(r.Headers)
				got = append(got, fmt.Sprint(d.Offset, d.Copy, r.Value))
			}
			dead = slices.DeleteFunc(dead, func(r DeadRecords) bool { return r.Next <= through })
			if len(dead) > 0 {
				dead[0].First = max(dead[0].First, through)
			}
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Fatalf("seed %d (-want +got):\n%s", seed, diff)
		}
	}
}

func TestParseDeadLetterIgnoresTheOriginalsHeaders(t *testing.T) {
	inner := DeadLetter{Topic: "other", TopicID: 9, Partition: 1, Offset: 2, Queue: "q", Count: 3, Copy: CopyComplete}
	outer := DeadLetter{Topic: "jobs", Partition: 4, Offset: 5, Queue: "mail", Count: 6, Message: "m"}
	own := inner.AppendHeaders(nil)
	headers := outer.AppendHeaders(slices.Clone(own))[:len(own)+6] // as Kafka writes it
	got, gotOwn, ok := ParseDeadLetter(headers)
	if !ok || got != outer || !cmp.Equal(gotOwn, own) {
		t.Errorf("got %+v, %v with %d own headers", got, ok, len(gotOwn))
	}
	for _, missing := range []int{0, 1, 2, 3} {
		if d, _, ok := ParseDeadLetter(slices.Delete(slices.Clone(own), missing, missing+1)); ok {
			t.Errorf("without %s: got %+v", own[missing].Key, d)
		}
	}
}

func FuzzParseDeadLetter(f *testing.F) {
	f.Add("3", "5", "2", "17")
	f.Add("-1", "9223372036854775807", "40000", "")
	f.Fuzz(func(t *testing.T, partition, offset, count, topicID string) {
		headers := (&DeadLetter{Topic: "jobs", Queue: "mail"}).AppendHeaders(nil)
		for i, text := range map[int]string{1: partition, 2: offset, 4: count, 6: topicID} {
			headers[i].Value = []byte(text)
		}
		d, _, ok := ParseDeadLetter(headers)
		if !ok {
			return
		}
		again, _, _ := ParseDeadLetter(d.AppendHeaders(nil))
		if again != d || d.Partition < 0 || d.Offset+1 <= 0 || d.Count < 0 {
			t.Fatalf("parsed %+v, and then %+v", d, again)
		}
	})
}
