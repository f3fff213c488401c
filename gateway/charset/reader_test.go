package charset

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf16"
	"unicode/utf8"
)

// wide encodes a text as UTF-16.
func wide(order binary.AppendByteOrder, text string) string {
	var saved []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		saved = order.AppendUint16(saved, unit)
	}
	return string(saved)
}

// TestDecode decodes texts as common programs save them, both whole and a byte at a time.
func TestDecode(t *testing.T) {
	little, big := binary.LittleEndian, binary.BigEndian
	const text = "ann:fürst 😀\r\nben:上\n"
	for _, c := range []struct{ name, saved, want string }{
		{"nothing", "", ""},
		{"plain", text, text},
		{"a mark of UTF-8", "\xef\xbb\xbf" + text, text},
		{"a mark alone", "\xef\xbb\xbf", ""},
		{"little end first", "\xff\xfe" + wide(little, text), text},
		{"big end first", "\xfe\xff" + wide(big, text), text},
		{"a mark and one character", "\xff\xfe" + wide(little, "上"), "上"},
		{"longer than the buffers", "\xff\xfe" + wide(little, strings.Repeat(text, 9999)), strings.Repeat(text, 9999)},
		{"a code page", "z\xfcrich\r\n", "z\xfcrich\r\n"},
		{"the beginning of a mark", "\xef\xbb\n", "\xef\xbb\n"},
		{"data", "bin\x00\xff\r\nlast\r", "bin\x00\xff\r\nlast\r"},
		{"words with zeros between them", "HOME=/root\x00PATH=/bin\x00a\x00für", "HOME=/root\x00PATH=/bin\x00a\x00für"},
		{"a log file with a hole", "first\n\x00\x00\x00\x00\x00b\n", "first\n\x00\x00\x00\x00\x00b\n"},
		{"cut off", "\xff\xfe" + wide(little, "ab") + "c", "ab\ufffd"},
		{"half of a character", "\xff\xfe\x00\xdea\x00", "\ufffda"},
	} {
		t.Run(c.name, func(t *testing.T) {
			if got, err := Decode([]byte(c.saved)); string(got) != c.want || err != nil {
				t.Errorf("%.99q, %v, want %.99q", got, err, c.want)
			}
			slow, err := NewReader(iotest.OneByteReader(strings.NewReader(c.saved)))
			if err != nil {
				t.Fatal(err)
			}
			if got, err := io.ReadAll(iotest.OneByteReader(slow)); string(got) != c.want || err != nil {
				t.Errorf("byte by byte: %.99q, %v, want %.99q", got, err, c.want)
			}
		})
	}
}

// TestDecodeRefuses checks that a text in an unsupported encoding is refused before its first wide
// line is returned.
func TestDecodeRefuses(t *testing.T) {
	little, big := binary.LittleEndian, binary.BigEndian
	for name, saved := range map[string]string{
		"UTF-32":                  "\xff\xfe\x00\x00a\x00\x00\x00",
		"UTF-32, big end first":   "\x00\x00\xfe\xff\x00\x00\x00a",
		"UTF-32 without a mark":   "a\x00\x00\x00\n\x00\x00\x00",
		"without a mark":          wide(little, "ann:fürst 😀\r\nben:上\n"),
		"the same, big end first": wide(big, "上\n"),
		"without a line feed":     wide(little, "secret"),
		"big end first, likewise": wide(big, "secret"),
		"Russian without a mark":  wide(little, "Привет, мир\n"),
		"Chinese without a mark":  wide(little, "日志: 第一条记录\n"),
	} {
		if _, err := Decode([]byte(saved)); !errors.Is(err, ErrWide) {
			t.Errorf("%s: got %v", name, err)
		}
		from, err := NewReader(strings.NewReader(saved))
		if err == nil {
			line, _ := bufio.NewReader(from).ReadBytes('\n')
			err = CheckLine(TrimLine(line))
		}
		if !errors.Is(err, ErrWide) {
			t.Errorf("%s, as a stream: got %v", name, err)
		}
	}
	_, err := Decode([]byte("first\n" + wide(little, "second\r\n")))
	if !errors.Is(err, ErrWide) || !strings.HasPrefix(err.Error(), "line 2: ") {
		t.Errorf("appended by PowerShell: got %v", err)
	}
}

// The HTTP API reserves memory on the assumption that a body in UTF-8 is not copied.
func TestDecodeDoesNotCopyUTF8(t *testing.T) {
	file := []byte("\ufeffa\nb\n")
	if text, err := Decode(file); err != nil || &text[0] != &file[3] {
		t.Errorf("got a copy or an error: %q, %v", text, err)
	}
}

// TestReaderWaitsForNoMoreThanALine checks that the first line is returned before the second is
// written.
func TestReaderWaitsForNoMoreThanALine(t *testing.T) {
	const line, data = "first\n", "data\x00\xff\x00\xff\n"
	for saved, want := range map[string]string{
		line: line, "\xef\xbb\xbf" + line: line, data: data,
		"\xff\xfe" + wide(binary.LittleEndian, line): line,
	} {
		in, writer := io.Pipe()
		go io.WriteString(writer, saved)
		from, err := NewReader(in)
		if err != nil {
			t.Fatal(err)
		}
		got := make([]byte, len(want))
		if _, err := io.ReadFull(from, got); err != nil || string(got) != want {
			t.Errorf("%q: %q, %v", saved, got, err)
		}
		in.Close()
	}
}

// TestCheckLine distinguishes lines that PowerShell has appended from others.
func TestCheckLine(t *testing.T) {
	for line, want := range map[string]bool{
		"h\x00i\x00\r\x00": true, "\x00h\x00i\x00\r\x00": true,
		"h\x00\xfc\x00\r\x00": true, wide(binary.LittleEndian, "Привет, мир\r"): true, "\x00": true,
		"": false, "hi there": false, "name\x00value": false, "a\x00b\x00c": false, "hi\x00\x00\x00\x00": false,
	} {
		if err := CheckLine([]byte(line)); (err != nil) != want {
			t.Errorf("%q: %v", line, err)
		}
	}
}

// FuzzDecode checks that encoded text round-trips, and that arbitrary bytes keep the package's
// invariants.
func FuzzDecode(f *testing.F) {
	f.Add([]byte("a text\n"))
	f.Add([]byte("\xff\xfea\x00\n\x00"))
	f.Add([]byte("a\x00\n\x00"))
	f.Add([]byte("\xfe\xff\xd8\x3d\xde\x00"))
	f.Fuzz(func(t *testing.T, saved []byte) {
		got, err := Decode(saved)
		if err != nil && !errors.Is(err, ErrWide) {
			t.Fatal(err)
		}
		if err == nil && !bytes.HasSuffix(saved, got) && !utf8.Valid(got) {
			t.Errorf("%q became %q: neither as it was nor UTF-8", saved, got)
		}
		if text := string(saved); utf8.ValidString(text) && !strings.Contains(text, "\x00") {
			for mark, order := range map[string]binary.AppendByteOrder{"\xff\xfe": binary.LittleEndian, "\xfe\xff": binary.BigEndian} {
				if got, err := Decode([]byte(mark + wide(order, text))); err != nil || string(got) != text {
					t.Errorf("%q became %q, %v", text, got, err)
				}
			}
		}
	})
}
