package charset

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// ErrWide is the error for text in an encoding that is not supported.
var ErrWide = errors.New("zero bytes at the start or end of a line suggest UTF-32, or UTF-16 without a byte-order " +
	"mark, which Windows PowerShell appends with >>; save the whole text as UTF-8")

// NewReader returns a reader that converts the text to UTF-8 without a byte-order mark. It blocks
// until it has three bytes. The caller must pass each line to CheckLine.
func NewReader(from io.Reader) (io.Reader, error) {
	text := bufio.NewReader(transform.NewReader(bufio.NewReaderSize(from, 64<<10), unicode.BOMOverride(transform.Nop)))
	if _, err := text.Peek(1); err != nil && err != io.EOF {
		return nil, err
	}
	// In little-endian UTF-16, the first line's only zero byte may be the one after its line feed.
	head, _ := text.Peek(text.Buffered())
	if _, rest, _ := bytes.Cut(head, []byte("\n")); isPadding(len(rest) - len(bytes.TrimLeft(rest, "\x00"))) {
		return nil, ErrWide
	}
	return text, nil
}

// Decode returns a whole file's text as UTF-8, without its byte-order mark. Its errors are those of
// CheckLine. The result is a part of file, unless that may be UTF-16.
func Decode(file []byte) (text []byte, err error) {
	text = bytes.TrimPrefix(file, []byte("\ufeff"))
	if len(file) > 0 && file[0] >= 0xfe { // the library copies its input, and HTTP bodies are large
		if text, _, err = transform.Bytes(unicode.BOMOverride(transform.Nop), file); err != nil {
			return nil, err
		}
	}
	number := 0
	for line := range bytes.SplitSeq(text, []byte{'\n'}) {
		number++
		if err := CheckLine(line); err != nil {
			return nil, fmt.Errorf("line %d: %w", number, err)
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

// CheckLine returns ErrWide for a line of undecoded UTF-16 or UTF-32. In those encodings a line feed
// has zero bytes, whatever the script, and splitting leaves them at an end of a line. line excludes
// its line feed.
func CheckLine(line []byte) error {
	if isPadding(len(line)-len(bytes.TrimLeft(line, "\x00"))) || isPadding(len(line)-len(bytes.TrimRight(line, "\x00"))) {
		return ErrWide
	}
	return nil
}

// isPadding reports whether so many zero bytes in a row can be part of a character. Longer runs are
// the holes that a crash or a truncation leaves in a log file.
func isPadding(zeros int) bool { return zeros > 0 && zeros < 4 }
