package console

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"troupe/gateway/tools/schemaclient"
	"troupe/partitions/id"
)

// row is a record prepared for display. It holds truncated copies, because a record may be 64 MiB
// and its batch belongs to the broker.
type row struct {
	Partition   int32
	Offset      id.Offset
	Time        id.Timestamp
	Key, Value  part
	Headers     []headerPart
	MoreHeaders int  // left out of Headers
	Tombstone   bool // the record deletes its key from a compacted topic
	MayWrite    bool // the user may produce to its topic
}

// part is a key or value.
type part struct {
	Kind   kind
	Line   string
	Tokens []token
	Size   int
	Cut    bool // the text was truncated

	Schema    *schemaUse // nil unless the text was decoded with a schema
	Undecoded string     // why it was not, although it names one
}

// schemaUse names the schema of a key or value.
type schemaUse struct {
	Format        string
	ID            int // 0 if the record has a GUID instead
	GUID, Message string
	Version       *schemaclient.SubjectVersion // only on the record's page, and if it is known
}

// Label returns the format of the stored bytes.
func (p part) Label() string {
	if p.Schema != nil {
		return p.Schema.Format
	}
	return string(p.Kind)
}

type headerPart struct {
	Name string
	part
}

// Limits on how much of a value is shown: in its row, in the row's details, and on the record's
// page.
const (
	lineCharacters = 320
	keyCharacters  = 160
	plainBytes     = 60 // fit into a line of any page
	partBytes      = 4 << 10
	wholeBytes     = 256 << 10
	headersShown   = 20
)

// rowOf copies up to limit bytes of each part of a record. With wholeBytes it includes all headers,
// and shortens them if they would take more room than headersShown of that size.
func rowOf(number int32, r *decodedRecord, limit int, compacted bool) *row {
	shown := &row{Partition: number, Offset: r.Offset, Time: r.Timestamp}
	shown.Value, shown.Key = r.show(schemaclient.Value, limit), r.show(schemaclient.Key, limit)
	shown.Key.Line = oneLine(shown.Key.Line, keyCharacters)
	shown.Tombstone = compacted && r.Key != nil && r.Value == nil
	headers, room := r.Headers, headersShown*limit
	if limit < wholeBytes {
		headers = headers[:min(len(headers), headersShown)]
	}
	shown.MoreHeaders = len(r.Headers) - len(headers)
	for i, h := range headers {
		share := min(limit, room/(len(headers)-i))
		room -= min(share, len(h.Value))
		shown.Headers = append(shown.Headers, headerPart{oneLine(h.Key, lineCharacters), partOf(h.Value, share)})
	}
	return shown
}

func partOf(b []byte, limit int) part {
	p := decode(b, limit).part(limit)
	p.Size = len(b)
	return p
}

// part prepares up to limit bytes of the text for display.
func (d decoded) part(limit int) part {
	text, cut := d.pretty(limit)
	line := oneLine(strings.TrimSpace(d.Text), lineCharacters)
	return part{Kind: d.Kind, Line: line, Tokens: d.tokens(text), Cut: cut}
}

// show prepares a key or value for display: as JSON if its schema decodes it, otherwise as stored.
func (r *decodedRecord) show(which schemaclient.Part, limit int) part {
	data, d := dataOf(r.Record, which), r.part(which)
	if d.JSON == nil {
		p := partOf(data, limit)
		if d.err != nil {
			p.Undecoded = reasonOf(d.err)
		}
		return p
	}
	p := decoded{asJSON, string(d.JSON[:min(len(d.JSON), limit+utf8.UTFMax)])}.part(limit)
	p.Cut = p.Cut || len(d.JSON) > limit
	p.Size, p.Schema = len(data), &schemaUse{Format: formatName(d.Type), ID: d.ID, GUID: d.GUID, Message: d.Message}
	return p
}

// ID returns the record's partition and offset as they appear in URLs.
func (r *row) ID() string { return fmt.Sprintf("%d-%d", r.Partition, r.Offset) }

// Plain reports whether the row's single line shows the whole record.
func (r *row) Plain() bool {
	return !r.LongKey() && len(r.Headers) == 0 && len(r.Value.Line) <= plainBytes && !r.Value.Cut && r.Value.Undecoded == "" && r.Value.Kind != asJSON && r.Value.Kind != packed && len(r.Value.Tokens) == 1 && r.Value.Tokens[0].Text == r.Value.Line
}

// LongKey reports whether the key is too long for its line, so that the row's details must show it.
func (r *row) LongKey() bool { return strings.HasSuffix(r.Key.Line, "…") }
