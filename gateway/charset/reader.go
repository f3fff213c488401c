package charset

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"slices"
)

// Error describes text whose encoding is unsupported, ambiguous or invalid.
type Error struct{ Message string }

// Error returns what is wrong, and what to do about it.
func (e *Error) Error() string { return e.Message }

// marks lists the byte-order marks: U+FEFF in each encoding. UTF-32 comes before UTF-16, whose mark
// is a prefix of UTF-32's.
var marks = []struct {
	mark        string
	order       binary.ByteOrder // of UTF-16; nil for the others
	unsupported string           // the name of the encoding, if it is not supported
}{
	{mark: "\xef\xbb\xbf"},
	{mark: "\xff\xfe\x00\x00", unsupported: "UTF-32"},
	{mark: "\x00\x00\xfe\xff", unsupported: "UTF-32"},
	{mark: "\xff\xfe", order: binary.LittleEndian},
	{mark: "\xfe\xff", order: binary.BigEndian},
}

// headBytes is the maximum number of bytes examined to detect the encoding.
const headBytes = 4096

// NewReader returns a reader that converts the text to UTF-8 without a byte-order mark. It blocks
// only until it has the first line, from which it detects the encoding. It returns an *Error if the
// encoding is unsupported or ambiguous. The reader returns an *Error for invalid UTF-16.
func NewReader(from io.Reader) (io.Reader, error) {
	head, err := readHead(from)
	if err == io.EOF {
		from = bytes.NewReader(nil) // a terminal would need a second EOF
	} else if err != nil {
		return nil, err
	}
	mark, order, err := detect(head)
	if err != nil {
		return nil, err
	}
	return decoded(io.MultiReader(bytes.NewReader(head[mark:]), from), order), nil
}

// detect returns the length of a text's byte-order mark, and its byte order if it is UTF-16.
func detect(head []byte) (mark int, order binary.ByteOrder, err error) {
	for _, m := range marks {
		switch {
		case !bytes.HasPrefix(head, []byte(m.mark)):
			continue
		case m.unsupported != "":
			return 0, nil, &Error{"the text is " + m.unsupported + ", which is not supported; save it as UTF-8"}
		}
		return len(m.mark), m.order, nil
	}
	order, guessed := detectUTF16(head)
	if guessed == maybeWide {
		return 0, nil, &Error{"ambiguous encoding: the text may be UTF-16 without a byte-order mark; save it as UTF-8"}
	}
	return 0, order, nil
}

// decoded returns a reader that decodes UTF-16 in the given byte order, or from itself if order is
// nil.
func decoded(from io.Reader, order binary.ByteOrder) io.Reader {
	if order == nil {
		return from
	}
	return newWideReader(from, order)
}

// Decode returns a whole file's text as UTF-8, without its byte-order mark. Its errors are those of
// NewReader and CheckLine. The result is a part of file, unless that is UTF-16.
func Decode(file []byte) ([]byte, error) {
	mark, order, err := detect(file[:min(len(file), headBytes)])
	if err != nil {
		return nil, err
	}
	text := file[mark:]
	if order != nil {
		if text, err = io.ReadAll(newWideReader(bytes.NewReader(text), order)); err != nil {
			return nil, err
		}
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

// TrimLine returns a line without its ending, LF or CRLF. It also removes a byte-order mark, which starts a
// later line if files were concatenated.
func TrimLine(line []byte) []byte {
	if rest, ended := bytes.CutSuffix(line, []byte("\n")); ended {
		line = bytes.TrimSuffix(rest, []byte("\r"))
	}
	return bytes.TrimPrefix(line, []byte("\ufeff"))
}

// readHead reads until it has a complete first line in any encoding, or headBytes. If the text ends
// first, the error is io.EOF.
func readHead(from io.Reader) (head []byte, err error) {
	head = make([]byte, 0, headBytes)
	for err == nil && len(head) < headBytes && !lineComplete(head) {
		var n int
		n, err = from.Read(head[len(head):headBytes])
		head = head[:len(head)+n]
	}
	return head, err
}

// lineComplete reports whether head contains a line feed, including its second byte if the text may
// be UTF-16.
func lineComplete(head []byte) bool {
	if bytes.IndexByte(head, '\n') < 0 {
		return false
	}
	if len(head)%2 == 0 || bytes.IndexByte(head, 0) < 0 {
		return true
	}
	_, guessed := detectUTF16(append(slices.Clip(head), 0))
	return guessed == notWide
}
