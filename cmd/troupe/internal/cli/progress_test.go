package cli

import (
	"bytes"
	"strings"
	"testing"
	"time"
)

// TestProgress checks that progress rewrites one line on a terminal, and prints periodic lines
// elsewhere.
func TestProgress(t *testing.T) {
	for _, c := range []struct {
		name  string
		live  bool
		since time.Duration
		want  string
	}{
		{"a log, early", false, PlainInterval / 2, ""},
		{"a log", false, PlainInterval, "1 record, 5 B in "},
		{"a terminal, early", true, 0, ""},
		{"a terminal", true, progressInterval, "\r\x1b[K1 record, 5 B in "},
	} {
		t.Run(c.name, func(t *testing.T) {
			var out bytes.Buffer
			p := NewProgress(&out)
			p.live, p.shown = c.live, time.Now().Add(-c.since)
			if c.since == 0 {
				p.shown = time.Now().Add(time.Hour)
			}
			p.Add(1, 5)
			if got := out.String(); !strings.HasPrefix(got, c.want) || c.want == "" && got != "" || strings.HasSuffix(got, "\n") == (c.live || got == "") {
				t.Errorf("%q, want %q", got, c.want)
			}
		})
	}
}
