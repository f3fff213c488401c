package queues

import (
	"bytes"
	"encoding/hex"
	"flag"
	"fmt"
	"os"
	"reflect"
	"slices"
	"testing"
)

var updateGolden = flag.Bool("update", false, "rewrite the golden files; released formats must not change")

var sampleUpdates = []Update{
	{Queue: 3, Next: 100, Ranges: []Range{{Span: Span{0, 100}}}},
	{Queue: 3, Next: 300, Lock: 2 << 32, Totals: Totals{1, 2, 3, 4, 5, 6, 7, 8, 9}, Ranges: []Range{
		{Span: Span{100, 101}},
		{Span: Span{102, 104}, Phase: Available, Count: 2},
		{Span: Span{104, 200}, Phase: Locked, Count: 1, Millis: 30_000, Until: 1_800_000_000_000, Lock: 2 << 32,
			Holder: Holder{MemberHash("member"), 77}},
		{Span: Span{200, 201}, Phase: Delayed, Count: 3, Millis: 4000, Until: 1_800_000_004_000},
		{Span: Span{290, 291}, Phase: Dead, Count: 5, Cause: Exhausted, Reason: "timeout"},
	}},
	{Queue: 1},
	{Queue: 2},
	{Queue: 2, Drop: true},
}

// keyedUpdate has the format of feature level 10.
var keyedUpdate = Update{Queue: 3, Next: 300, Lock: 3 << 32, Ranges: []Range{
	{Span: Span{102, 103}, Phase: Locked, Count: 3, Millis: 1000, Until: 5000, Lock: 3 << 32, Key: hashKey([]byte("a"))},
	{Span: Span{103, 104}, Phase: Locked, Count: 3, Millis: 1000, Until: 5000, Lock: 3 << 32, Key: nullKey},
}}

// zonedUpdates have the format of feature level 29.
var zonedUpdates = []Update{
	{Queue: 3, Next: 900, Ranges: []Range{{Span: Span{300, 900}}}, Zones: &ZoneUpdate{From: 300, Changes: []ZoneChange{
		{Zone{Span{300, 500}, 150, Cursor{1_800_000_060_000, 310}, 1_800_000_090_000}, Cursor{1_800_000_060_000, 310}},
		{Zone{Span{600, 900}, 0, Cursor{-1, 899}, -1}, Cursor{-1, 600}},
	}}},
	{Queue: 1, Next: 5, Zones: &ZoneUpdate{Clear: true}},
}

// keptUpdates have the format of feature level 31.
var keptUpdates = []Update{
	{Queue: 3, Next: 900, Ranges: []Range{{Span: Span{102, 104}}}, Kept: []Range{
		{Span: Span{102, 104}, Phase: Dead, Count: 12, Cause: Exhausted, Reason: "timeout", Until: 1_800_000_000_000},
	}},
	{Queue: 3, Next: 900, Zones: &ZoneUpdate{From: 900}, Kept: []Range{{Span: Span{102, 103}}}},
}

func sampleTable(t testing.TB) (table Table) {
	for _, u := range sampleUpdates {
		if err := table.Apply(u.AppendTo(nil)); err != nil {
			t.Fatal(err)
		}
	}
	return table
}

func TestFormats(t *testing.T) {
	var got bytes.Buffer
	dump := func(u Update) {
		b := u.AppendTo(nil)
		if parsed, err := ParseUpdate(b); err != nil || !reflect.DeepEqual(parsed, u) {
			t.Errorf("%v was decoded as %v, %v", u, parsed, err)
		}
		for n := range b {
			if _, err := ParseUpdate(b[:n]); err == nil {
				t.Errorf("%d of %d bytes were accepted", n, len(b))
			}
		}
		fmt.Fprintf(&got, "%v\n%s\n", u, hex.Dump(b))
	}
	for _, u := range sampleUpdates {
		dump(u)
	}
	fmt.Fprintf(&got, "table\n%s", hex.Dump(sampleTable(t).Encode()))
	dump(keyedUpdate)
	table := sampleTable(t)
	for _, updates := range [][]Update{zonedUpdates, keptUpdates} {
		for _, u := range updates {
			if dump(u); table.Apply(u.AppendTo(nil)) != nil {
				t.Errorf("%v was rejected", u)
			}
		}
		fmt.Fprintf(&got, "table\n%s", hex.Dump(table.Encode()))
	}

	const path = "testdata/formats.txt"
	if *updateGolden {
		if err := os.WriteFile(path, got.Bytes(), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if want, err := os.ReadFile(path); err != nil || !bytes.Equal(got.Bytes(), want) {
		t.Errorf("the encoding differs from %s (%v):\n%s", path, err, &got)
	}
}

func FuzzQueueUpdate(f *testing.F) {
	f.Add(keyedUpdate.AppendTo(nil))
	for _, u := range slices.Concat(zonedUpdates, keptUpdates, sampleUpdates) {
		f.Add(u.AppendTo(nil))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		table := sampleTable(t)
		if table.Apply(b) != nil {
			return
		}
		if u, _ := ParseUpdate(b); !bytes.Equal(u.AppendTo(nil), b) {
			t.Errorf("%v has two encodings", u)
		}
		if _, err := ParseTable(table.Encode()); err != nil || table.Check() != nil {
			t.Errorf("the update broke the table: %v, %v", err, table.Check())
		}
	})
}

func FuzzQueueTable(f *testing.F) {
	table := sampleTable(f)
	f.Add(table.Encode())
	if err := table.Apply(zonedUpdates[0].AppendTo(nil)); err != nil {
		f.Fatal(err)
	}
	f.Add(table.Encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		if table, err := ParseTable(b); err == nil && (table.Check() != nil || !bytes.Equal(table.Encode(), b)) {
			t.Errorf("accepted an invalid table: %v", table.Check())
		}
	})
}
