package partitions

import (
	"testing"

	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// digestOfRecords packs records into batches of the given size and returns the digest of a range.
func digestOfRecords(t *testing.T, records []batch.Record, codec batch.Codec, size int, from, until id.Offset) RecordDigest {
	t.Helper()
	d := RecordDigest{Next: from}
	for i := 0; i < len(records); i += size {
		builder := batch.NewBuilder(codec)
		for _, r := range records[i:min(i+size, len(records))] {
			builder.Append(r.Timestamp, r.Key, r.Value, r.Headers)
		}
		b, err := builder.Build(-1, -1, -1)
		if err != nil {
			t.Fatal(err)
		}
		batch.Stamp(b, records[i].Offset, 1)
		if err := d.Add(b, until, new(batch.Decompressor)); err != nil {
			t.Fatal(err)
		}
	}
	return d
}

func TestRecordDigest(t *testing.T) {
	records := func() []batch.Record {
		return []batch.Record{
			{Offset: 0, Timestamp: 5, Key: []byte("a"), Value: []byte("1")},
			{Offset: 1, Timestamp: 6, Key: []byte("ab"), Value: []byte("c"), Headers: []batch.RecordHeader{{Key: "h"}}},
			{Offset: 2, Timestamp: 7, Key: []byte{}},
			{Offset: 3, Timestamp: 8, Key: []byte("d"), Value: []byte("4")},
		}
	}
	want := digestOfRecords(t, records(), batch.None, 1, 1, 3)
	if want.Records != 2 || want.Next != 3 || want.Sum != 0xd5bb66a4d5ffabe4 { // pinned: brokers of different versions compare it
		t.Errorf("digest of offsets 1 and 2: %#x, %+v", want.Sum, want)
	}
	if got := digestOfRecords(t, records(), batch.Gzip, 4, 1, 3); got.Sum != want.Sum || got.Records != 2 {
		t.Errorf("one compressed batch: got %+v, want %+v", got, want)
	}
	for name, change := range map[string]func([]batch.Record){
		"offset":             func(r []batch.Record) { r[1].Offset, r[2].Offset = 2, 3 },
		"timestamp":          func(r []batch.Record) { r[1].Timestamp++ },
		"key and value":      func(r []batch.Record) { r[1].Key, r[1].Value = []byte("a"), []byte("bc") },
		"null key":           func(r []batch.Record) { r[2].Key = nil },
		"empty value":        func(r []batch.Record) { r[2].Value = []byte{} },
		"header key":         func(r []batch.Record) { r[1].Headers[0].Key = "i" },
		"empty header value": func(r []batch.Record) { r[1].Headers[0].Value = []byte{} },
	} {
		changed := records()
		change(changed)
		if digestOfRecords(t, changed, batch.None, 1, 1, 3).Sum == want.Sum {
			t.Errorf("%s: the digest did not change", name)
		}
	}
}
