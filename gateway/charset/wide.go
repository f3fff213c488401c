package charset

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
)

// wideReader converts UTF-16 to UTF-8.
//
// The decoder in golang.org/x/text replaces invalid input with U+FFFD. The end of a truncated file,
// or a line that another program appended in UTF-8, would then be written to a topic as valid data.
type wideReader struct {
	from   *bufio.Reader
	order  binary.ByteOrder
	offset int64        // of the next unit, without the mark
	ready  bytes.Buffer // decoded and not yet read
	err    error        // returned once ready is empty
}

func newWideReader(from io.Reader, order binary.ByteOrder) *wideReader {
	return &wideReader{from: bufio.NewReaderSize(from, 64<<10), order: order}
}

// Read returns the available text without blocking for more.
func (w *wideReader) Read(p []byte) (n int, err error) {
	for w.err == nil && w.ready.Len() < len(p) && (w.ready.Len() == 0 || w.from.Buffered() >= 4) {
		var r rune
		if r, w.err = w.next(); w.err == nil {
			w.ready.WriteRune(r)
		}
	}
	if w.ready.Len() == 0 {
		return 0, w.err
	}
	return w.ready.Read(p)
}

// next reads one character.
func (w *wideReader) next() (rune, error) {
	first, err := w.unit()
	if err != nil || !utf16.IsSurrogate(first) {
		return first, err
	}
	second, err := w.unit()
	if err != nil && err != io.EOF {
		return 0, err
	}
	r := utf16.DecodeRune(first, second)
	if r == unicode.ReplacementChar {
		return 0, w.broken("an unpaired surrogate")
	}
	return r, nil
}

// unit reads two bytes; io.EOF is the end of the text.
func (w *wideReader) unit() (rune, error) {
	var unit [2]byte
	_, err := io.ReadFull(w.from, unit[:])
	if errors.Is(err, io.ErrUnexpectedEOF) {
		return 0, w.broken("an odd trailing byte")
	}
	w.offset += 2
	return rune(w.order.Uint16(unit[:])), err
}

func (w *wideReader) broken(what string) error {
	return &Error{fmt.Sprintf("the UTF-16 text has %s near byte %d: it was truncated or has other data appended; "+
		"save it as UTF-8", what, w.offset)}
}

// guess is the likely encoding of a text without a byte-order mark.
type guess int

const (
	notWide   guess = iota
	maybeWide       // UTF-16 or binary data
	surelyWide
)

// detectUTF16 guesses from the beginning of a text whether it is UTF-16 without a byte-order mark,
// and in which byte order. In UTF-16, spaces and line breaks contain a zero byte, whatever the
// script.
//
// ASCII words separated by zero bytes would decode as Chinese, and must pass through unchanged. A
// text is therefore certainly UTF-16 only if no code unit in its first line could be two ASCII
// characters.
func detectUTF16(head []byte) (binary.ByteOrder, guess) {
	if bytes.IndexByte(head, 0) < 0 || len(head)%2 != 0 {
		return nil, notWide
	}
	for _, order := range []binary.ByteOrder{binary.LittleEndian, binary.BigEndian} {
		units, ascii, pairs, ended := make([]uint16, len(head)/2), 0, 0, false
		for i := range units {
			units[i] = order.Uint16(head[2*i:])
			first, second := rune(units[i]>>8), rune(units[i]&0xff)
			switch {
			case first == 0 && second < utf8.RuneSelf:
				ascii++
				ended = ended || second == '\n'
			case !ended && first < utf8.RuneSelf && isText(first) && second < utf8.RuneSelf && isText(second):
				pairs++
			}
		}
		switch {
		case ascii == 0 || slices.ContainsFunc(utf16.Decode(units), func(r rune) bool { return !isText(r) }):
			continue
		case pairs == 0 && ascii > 1:
			return order, surelyWide
		case !isUTF8Text(head):
			return order, maybeWide
		}
	}
	return nil, notWide
}

// isUTF8Text reports whether head is UTF-8 text, ignoring zero bytes. Its last character may be cut
// off.
func isUTF8Text(head []byte) bool {
	for len(head) > 0 {
		r, size := utf8.DecodeRune(head)
		if r == utf8.RuneError && size == 1 {
			return !utf8.FullRune(head)
		}
		if r != 0 && !isText(r) {
			return false
		}
		head = head[size:]
	}
	return true
}

// isText reports whether a character occurs in ordinary text.
func isText(r rune) bool {
	return r == '\t' || r == '\r' || r == '\n' || unicode.IsGraphic(r) || unicode.Is(unicode.Cf, r)
}

// CheckLine returns an *Error for a UTF-16 line in a text that is otherwise not UTF-16. Windows
// PowerShell appends such lines with >>, whatever the file's encoding. line excludes its line feed.
func CheckLine(line []byte) error {
	if bytes.IndexByte(line, 0) < 0 {
		return nil
	}
	line = bytes.TrimPrefix(line, []byte{0}) // the second half of the line feed before it
	if len(line) < 4 {
		return nil // too short to be sure
	}
	line = line[:min(len(line), headBytes)]
	if _, guessed := detectUTF16(append(slices.Clip(line), '\n', 0)); guessed != surelyWide {
		return nil
	}
	return &Error{"this line is UTF-16 but earlier lines are not, probably because Windows PowerShell appended it " +
		"with >>; save the whole file as UTF-8"}
}
