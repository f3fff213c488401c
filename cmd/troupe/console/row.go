package console

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// row is a record as a list shows it. It holds copies of what fits: a record may have 64 MiB, and its batch belongs to the broker.
type row struct {
	Partition  int32
	Offset     id.Offset
	Time       id.Timestamp
	Key, Value part
	Headers    []headerPart
	Tombstone  bool // the record deletes its key from a compacted topic
}

// part is a key or value.
type part struct {
	Kind   kind
	Line   string
	Tokens []token
	Size   int
	Cut    bool // there is more than is shown
}

type headerPart struct {
	Name string
	part
}

// How much of a value is shown: in a line, below it, and on a page of its own.
const (
	lineCharacters = 160
	plainBytes     = 60 // fit into a line of any page
	partBytes      = 4 << 10
	wholeBytes     = 256 << 10
	headersShown   = 20
)

// rowOf copies up to most bytes of each part of a record.
func rowOf(number int32, r *batch.Record, most int, compacted bool) *row {
	shown := &row{Partition: number, Offset: r.Offset, Time: r.Timestamp, Key: partOf(r.Key, most), Value: partOf(r.Value, most)}
	shown.Tombstone = compacted && r.Key != nil && r.Value == nil
	for _, h := range r.Headers[:min(len(r.Headers), headersShown)] {
		shown.Headers = append(shown.Headers, headerPart{oneLine(h.Key, lineCharacters), partOf(h.Value, most)})
	}
	return shown
}

func partOf(b []byte, most int) part {
	d := decode(b)
	p := part{Kind: d.Kind, Size: len(b), Line: oneLine(strings.TrimSpace(d.Text), lineCharacters)}
	text := d.pretty()
	if p.Cut = len(text) > most; p.Cut {
		for most > 0 && !utf8.RuneStart(text[most]) {
			most--
		}
		text = text[:most]
	}
	p.Tokens = d.tokens(text)
	return p
}

// ID is the record's place in its topic, as addresses name it.
func (r *row) ID() string { return fmt.Sprintf("%d-%d", r.Partition, r.Offset) }

// Plain tells whether the line shows all there is.
func (r *row) Plain() bool {
	return !r.LongKey() && len(r.Headers) == 0 && len(r.Value.Line) <= plainBytes && !r.Value.Cut && r.Value.Kind != asJSON && r.Value.Kind != packed && len(r.Value.Tokens) == 1 && r.Value.Tokens[0].Text == r.Value.Line
}

// LongKey reports whether the key is too long for its line, so that the row's details must show it.
func (r *row) LongKey() bool { return strings.HasSuffix(r.Key.Line, "…") }
