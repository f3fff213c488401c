package mirror

import (
	"slices"
	"strings"
	"testing"
)

func TestOmissionsFitInACommit(t *testing.T) {
	many := slices.Repeat([]string{strings.Repeat("<", 1000)}, 100)
	metadata := Omissions{Losses: many, Denials: many, Notes: many}.Metadata()
	if o := DecodeOmissions(metadata); len(metadata) > 4096 || len(o.Losses) == 0 || len(o.Denials) == 0 {
		t.Errorf("%d bytes hold %+v", len(metadata), o)
	}
}
