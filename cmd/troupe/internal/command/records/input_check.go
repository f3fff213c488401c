package records

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"unicode"
	"unicode/utf8"

	"troupe/gateway/charset"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/display"
)

// linePosition identifies a line of the input. The zero value is no line.
type linePosition struct {
	file   string
	number int
}

func (p linePosition) String() string { return fmt.Sprintf("line %d of %s", p.number, p.file) }

// lineCount counts the lines of one kind, and remembers the first.
type lineCount struct {
	count int64
	first linePosition
}

func (c *lineCount) add(at linePosition) {
	c.count++
	if c.count == 1 {
		c.first = at
	}
}

func (c lineCount) String() string {
	if c.count == 1 {
		return c.first.String()
	}
	return fmt.Sprintf("%v and %s", c.first, display.Plural(c.count-1, "more line"))
}

// inputCheck notes the lines that are probably mistakes, and those that a broker is likely to
// reject. It never changes a record.
type inputCheck struct {
	paddedNull, paddedKey lineCount
	keyless               linePosition // the first line without a key
	keylessIsBlank        bool
	keylessIsJSON         bool
	longest               linePosition
	longestBytes          int
}

// observe checks one line. null is the text of a null value, or nil if there is none.
func (c *inputCheck) observe(at linePosition, key, value, null []byte) {
	if null != nil && !bytes.Equal(value, null) && bytes.Equal(bytes.TrimFunc(value, isPadding), null) {
		c.paddedNull.add(at)
	}
	first, _ := utf8.DecodeRune(key)
	last, _ := utf8.DecodeLastRune(key)
	if isPadding(first) || isPadding(last) {
		c.paddedKey.add(at)
	}
	if key == nil && c.keyless.number == 0 {
		c.keyless, c.keylessIsBlank = at, len(bytes.TrimFunc(value, isPadding)) == 0
	}
	c.observeSize(at, len(key)+len(value))
}

// observeJSON checks a line of JSON, in which white space is explicit.
func (c *inputCheck) observeJSON(at linePosition, key, value []byte) {
	if key == nil && c.keyless.number == 0 {
		c.keyless, c.keylessIsJSON = at, true
	}
	c.observeSize(at, len(key)+len(value))
}

func (c *inputCheck) observeSize(at linePosition, size int) {
	if size > c.longestBytes {
		c.longest, c.longestBytes = at, size
	}
}

func isPadding(r rune) bool { return unicode.IsSpace(r) || r == '\u200b' }

// warnings describes the suspicious lines.
func (c *inputCheck) warnings() (all []string) {
	if c.paddedNull.count > 0 {
		all = append(all, fmt.Sprintf("warning: %v: the value differs from --null-value only by white space, "+
			"so it is an ordinary value and not a tombstone", c.paddedNull))
	}
	if c.paddedKey.count > 0 {
		all = append(all, fmt.Sprintf("warning: %v: the key starts or ends with white space, which is part of the key",
			c.paddedKey))
	}
	return all
}

// explain adds the line to the error of a rejected record. The broker's message counts the records
// of a batch, which the user never sees.
func (c *inputCheck) explain(err error, topic string) error {
	var brokerErr *protocol.Error
	switch {
	case !errors.As(err, &brokerErr):
	case brokerErr.Details.MissingKey && c.keylessIsJSON:
		return fmt.Errorf(`%v has no "key", but topic %s is compacted (%v)`, c.keyless, topic, brokerErr.Code)
	case brokerErr.Details.MissingKey && c.keylessIsBlank:
		return fmt.Errorf("%v is blank and so has no key, but topic %s is compacted; remove the line (%v)",
			c.keyless, topic, brokerErr.Code)
	case brokerErr.Details.MissingKey && c.keyless.number > 0:
		return fmt.Errorf("%v has no key, but topic %s is compacted; give every line a key with --key-delimiter "+
			"or --key-regex (%v)", c.keyless, topic, brokerErr.Code)
	case brokerErr.Code == protocol.CodeBatchTooLarge && c.longestBytes > 0:
		return fmt.Errorf("%w; the longest record is %v (%s)", err, c.longest,
			display.BytesText(int64(c.longestBytes)))
	}
	return err
}

// uncompressedReader fails if its input is compressed. It checks the first bytes as they are read, because
// peeking at them would block on a terminal. No magic has a line feed, so no line gets through.
type uncompressedReader struct {
	io.Reader
	head [charset.ArchiveBytes]byte
	size int
}

func (r *uncompressedReader) Read(b []byte) (int, error) {
	n, err := r.Reader.Read(b)
	r.size += copy(r.head[r.size:], b[:n])
	if format, command := charset.Archive(r.head[:r.size]); format != "" {
		return 0, fmt.Errorf("the input is compressed with %s; to send its lines, run `%s FILE | troupe produce ...`, "+
			"or use --raw to send the bytes unchanged", format, command)
	}
	return n, err
}

// opensDocument reports whether a file's first line is that of indented JSON, which has only brackets.
func opensDocument(line []byte) bool {
	text := bytes.TrimSpace(line)
	return len(text) > 0 && len(bytes.Trim(text, "{[ ")) == 0
}
