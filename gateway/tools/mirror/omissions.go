package mirror

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
)

// OmissionsGroup is the consumer group in which each run stores its Omissions, for a failover. They are
// the metadata of the commit for partition 0 of the run's first mirror.
const OmissionsGroup = ProgressGroup + "-omissions"

// Omissions describes the state of the source, other than records, that the target lacks.
type Omissions struct {
	// Losses would make clients skip, repeat or misread records.
	Losses []string `json:"losses,omitempty"`
	// Denials would give clients access that the source denies.
	Denials []string `json:"denials,omitempty"`
	// Notes are the other things that stay behind.
	Notes []string `json:"notes,omitempty"`
	// Pending is what a later pass can copy. It is not stored.
	Pending []string `json:"-"`
	// Registry reports that the schema registry is copied from the source cluster, so it fails with it.
	Registry bool `json:"registry,omitempty"`
}

// Addf appends a line to one of the lists of an Omissions.
func Addf(list *[]string, format string, values ...any) {
	*list = append(*list, fmt.Sprintf(format, values...))
}

// Merge adds other to o. It sorts the lists and removes duplicates.
func (o *Omissions) Merge(other Omissions) {
	union := func(a, b []string) []string { return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b)))) }
	*o = Omissions{
		Losses: union(o.Losses, other.Losses), Denials: union(o.Denials, other.Denials), Notes: union(o.Notes, other.Notes),
		Pending: union(o.Pending, other.Pending), Registry: o.Registry || other.Registry,
	}
}

// Metadata returns o as the metadata of a commit. It shortens the lists to fit, but empties none.
func (o Omissions) Metadata() string {
	const maxBytes, maxLines = 4000, 40
	for lines := maxLines; ; lines-- {
		short := o
		short.Losses, short.Denials, short.Notes = shorten(o.Losses, lines), shorten(o.Denials, lines), shorten(o.Notes, lines)
		if b, _ := json.Marshal(short); len(b) <= maxBytes { // cannot fail for these field types
			return string(b)
		}
	}
}

func shorten(all []string, lines int) (short []string) {
	for _, line := range all[:min(len(all), lines)] {
		short = append(short, strings.ToValidUTF8(line[:min(len(line), maxErrorBytes)], ""))
	}
	if len(all) > lines {
		Addf(&short, "%d more, which `troupe migrate run` has logged", len(all)-lines)
	}
	return short
}

// DecodeOmissions reverses [Omissions.Metadata].
func DecodeOmissions(metadata string) (o Omissions) {
	if json.Unmarshal([]byte(metadata), &o) != nil {
		Addf(&o.Notes, "unknown items: another program has changed the offsets of group %s", OmissionsGroup)
	}
	return o
}
