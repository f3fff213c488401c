package timeline

import (
	"encoding/json"
	"fmt"
	"io"
	"strconv"
	"strings"
	"unicode"
)

// legend precedes the first line of a text trace.
const legend = `# Each line has the time in seconds, the source, the event and its details. Setup before a
# scenario's 0s has negative times. orders/0 is partition 0 of the topic orders. Topics that start
# with __ are the cluster's own. A committed offset is the next one that the group reads.
#       time  source       event          details
`

// printer writes events as text and as JSON. It stops at the first error.
type printer struct {
	text, json io.Writer // either may be nil
	filter     Filter
	started    bool // the legend is written
	err        error
}

func (p *printer) print(e *Event) {
	if p.err != nil || p.text == nil && p.json == nil || !p.filter.matches(e) {
		return
	}
	// An append repeats what the producer's event says, so text has it only on request.
	if p.text != nil && (e.Kind != KindAppend || p.filter.names(KindAppend)) {
		line := e.String() + "\n"
		if !p.started {
			p.started, line = true, legend+line
		}
		_, p.err = io.WriteString(p.text, line)
	}
	if p.json != nil && p.err == nil {
		p.err = json.NewEncoder(p.json).Encode(e)
	}
}

// String returns the event's line in a text trace. Control characters are escaped, and further
// lines of the detail are indented, so that no text can imitate an event or control a terminal.
func (e Event) String() string {
	lines := strings.Split(strings.TrimRight(e.description(), "\n"), "\n")
	for i, line := range lines {
		lines[i] = printable(line)
	}
	return strings.TrimRight(fmt.Sprintf("%12.6f  %-12s %-14s %s",
		e.At.Seconds(), printable(e.Source), printable(e.label()), strings.Join(lines, "\n"+continuation)), " ")
}

// continuation starts the further lines of an event.
const continuation = "              | "

// printable escapes the characters that are not graphic, except for tabs.
func printable(s string) string {
	var b strings.Builder
	for _, r := range s {
		if unicode.IsGraphic(r) || r == '\t' {
			b.WriteRune(r)
		} else {
			b.WriteString(strings.Trim(strconv.QuoteRune(r), "'"))
		}
	}
	return b.String()
}

// MarshalJSON returns an object with the fields that apply to the event. At is in nanoseconds, like
// the durations of a report.
func (e Event) MarshalJSON() ([]byte, error) {
	object := struct {
		At               int64
		Kind             Kind
		Source, What     string
		Partition, Group string `json:",omitempty"`
		Offset           *int64 `json:",omitempty"`
		Count            int64  `json:",omitempty"`
		Detail           string `json:",omitempty"`
	}{int64(e.At), e.Kind, e.Source, e.label(), e.Partition, e.Group, nil, e.Count, e.Detail}
	if e.hasOffset() {
		object.Offset = &e.Offset
	}
	return json.Marshal(object)
}
