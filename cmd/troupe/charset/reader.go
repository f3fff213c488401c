package charset

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"slices"
)

// Error is text in an encoding that cannot be read, or not for certain.
type Error struct{ Message string }

// Error returns what is wrong, and what to do about it.
func (e *Error) Error() string { return e.Message }

// The byte-order marks: what U+FEFF at the beginning of a text looks like in each encoding. UTF-32 stands before UTF-16, whose
// mark it begins with.
var marks = []struct {
	mark  string
	order binary.ByteOrder // of UTF-16; nil for the others
	wrong string           // an encoding that nobody reads
}{
	{mark: "\xef\xbb\xbf"},
	{mark: "\xff\xfe\x00\x00", wrong: "UTF-32"},
	{mark: "\x00\x00\xfe\xff", wrong: "UTF-32"},
	{mark: "\xff\xfe", order: binary.LittleEndian},
	{mark: "\xfe\xff", order: binary.BigEndian},
}

// headBytes are looked at to tell an encoding.
const headBytes = 4096

// NewReader returns a reader of the same text as UTF-8, without its byte-order mark. It reads the first line to tell the
// encoding, and waits for no more than that. It returns an *Error for an encoding that it cannot read, and for text that may
// be UTF-16 as well as something else; what it returns reads an *Error where UTF-16 is broken.
func NewReader(from io.Reader) (io.Reader, error) {
	head, err := readHead(from)
	if err == io.EOF {
		from = bytes.NewReader(nil) // a terminal would have to be told the end twice
	} else if err != nil {
		return nil, err
	}
	for _, m := range marks {
		rest, found := bytes.CutPrefix(head, []byte(m.mark))
		switch {
		case !found:
			continue
		case m.wrong != "":
			return nil, &Error{"the text is " + m.wrong + ", which is not supported; save it as UTF-8"}
		}
		return decoded(io.MultiReader(bytes.NewReader(rest), from), m.order), nil
	}
	order, guessed := unmarked(head)
	if guessed == maybeWide {
		return nil, &Error{"ambiguous encoding: the text may be UTF-16 without a byte-order mark; save it as UTF-8"}
	}
	return decoded(io.MultiReader(bytes.NewReader(head), from), order), nil
}

// decoded reads UTF-16 of an order; nil: the text as it is.
func decoded(from io.Reader, order binary.ByteOrder) io.Reader {
	if order == nil {
		return from
	}
	return newWideReader(from, order)
}

// Decode returns a whole file's text as UTF-8, without its byte-order mark. Its errors are those of NewReader and CheckLine.
func Decode(file []byte) ([]byte, error) {
	from, err := NewReader(bytes.NewReader(file))
	if err != nil {
		return nil, err
	}
	text, err := io.ReadAll(from)
	if err != nil {
		return nil, err
	}
	number := 0
	for line := range bytes.SplitSeq(text, []byte{'\n'}) {
		number++
		if err := CheckLine(line); err != nil {
			return nil, &Error{fmt.Sprintf("line %d: %v", number, err)}
		}
	}
	return text, nil
}

// readHead reads until the first line is complete in any encoding, headBytes are there, or the text ends. The error is then
// io.EOF.
func readHead(from io.Reader) (head []byte, err error) {
	head = make([]byte, 0, headBytes)
	for err == nil && len(head) < headBytes && !lineComplete(head) {
		var n int
		n, err = from.Read(head[len(head):headBytes])
		head = head[:len(head)+n]
	}
	return head, err
}

// lineComplete tells whether a line's end is there, with its second byte where the text may be UTF-16.
func lineComplete(head []byte) bool {
	if bytes.IndexByte(head, '\n') < 0 {
		return false
	}
	if len(head)%2 == 0 || bytes.IndexByte(head, 0) < 0 {
		return true
	}
	_, guessed := unmarked(append(slices.Clip(head), 0))
	return guessed == notWide
}
