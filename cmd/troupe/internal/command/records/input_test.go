package records

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/google/go-cmp/cmp"

	"troupe/gateway/client"
)

// records reads each text as a separate file, and returns key=value for each record. A nil value
// appears as null.
func records(t *testing.T, i input, texts ...string) ([]string, error) {
	t.Helper()
	for _, text := range texts {
		name := filepath.Join(t.TempDir(), "lines")
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		i.files = append(i.files, name)
	}
	var read []string
	err := i.each(func(r *client.Record) error {
		text := string(r.Value)
		if r.Value == nil {
			text = "null"
		}
		read = append(read, string(r.Key)+"="+text)
		return nil
	})
	return read, err
}

// TestInput reads lines in the forms that common programs save.
func TestInput(t *testing.T) {
	const plain, windows = "ann:first\nben:second\n", "ann:first\r\nben:second\r\n"
	want := []string{"ann=first", "ben=second"}
	for _, c := range []struct {
		name  string
		input input
		files []string
		want  []string
	}{
		{"plain", input{}, []string{plain}, want},
		{"from Windows", input{}, []string{windows}, want},
		{"a byte-order mark", input{}, []string{"\ufeff" + windows}, want},
		{"UTF-16", input{}, []string{wide(windows)}, want},
		{"UTF-16 that is cut off", input{}, []string{wide("a:b\nc:d") + "e"}, []string{"a=b", "c=d\ufffd"}},
		{"each file has its own mark", input{}, []string{"\ufeff" + plain, wide(plain), plain}, append(append(want, want...), want...)},
		{"files joined with their marks", input{}, []string{"\ufeff" + plain + "\ufeff" + plain}, append(want, want...)},
		{"a carriage return that ends no line", input{}, []string{"a:b\rc\r\r\nlast:\r"}, []string{"a=b\rc\r", "last=\r"}},
		{"a code page", input{}, []string{"m\xfcller:\x80 5\n"}, []string{"m\xfcller=\x80 5"}},
		{"zeros", input{}, []string{"bin:\x00\xff\r\n\n"}, []string{"bin=\x00\xff", "="}},
		{"raw", input{raw: true}, []string{"\ufeffann:\x00\r\n\r\nlast:\r"}, []string{"\ufeffann=\x00\r", "=\r", "last=\r"}},
		{"raw UTF-16", input{raw: true}, []string{"a\x00\n\x00"}, []string{"=a\x00", "=\x00"}},
		{"a text for null", input{null: []byte("-")}, []string{"ann:-\nben:--\n-\n:\n"}, []string{"ann=null", "ben=--", "=null", "="}},
		{"the empty text for null", input{null: []byte{}}, []string{"ann:\r\nben:x\n"}, []string{"ann=null", "ben=x"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			c.input.keys.delimiter = []byte(":")
			got, err := records(t, c.input, c.files...)
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(c.want, got); diff != "" {
				t.Error(diff)
			}
		})
	}
}

// TestTabDelimiter accepts \t, as a shell passes it, for a tab.
func TestTabDelimiter(t *testing.T) {
	keys, err := parseKeyRule(`\t`, "")
	if err != nil {
		t.Fatal(err)
	}
	if key, value := keys.split([]byte("ann\tfirst")); string(key) != "ann" || string(value) != "first" {
		t.Errorf("%q, %q", key, value)
	}
}

// TestInputRefuses checks that the error for undecodable text names the file, the line and a
// remedy.
func TestInputRefuses(t *testing.T) {
	for _, c := range []struct {
		name, text, want string
		records          int
	}{
		{"UTF-32", "\xff\xfe\x00\x00a\x00\x00\x00\n\x00\x00\x00", "UTF-32", 0},
		{"UTF-16 without its mark", wide("a\r\nb\r\n")[2:], "UTF-16 without a byte-order mark", 0},
		{"appended by PowerShell", "first\n" + wide("second\r\n")[2:], "lines, line 2: zero bytes", 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			got, err := records(t, input{}, c.text)
			if err == nil || !strings.Contains(err.Error(), c.want) || !strings.Contains(err.Error(), "--raw") || len(got) != c.records {
				t.Errorf("%q, %v\nwant %d records and %q", got, err, c.records, c.want)
			}
		})
	}
}

// wide encodes a text as Windows PowerShell does: UTF-16 with a byte-order mark.
func wide(text string) string {
	saved := []byte("\xff\xfe")
	for _, unit := range utf16.Encode([]rune(text)) {
		saved = binary.LittleEndian.AppendUint16(saved, unit)
	}
	return string(saved)
}
