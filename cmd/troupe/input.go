package main

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"

	"troupe/cmd/troupe/charset"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
	"troupe/partitions/batch"
)

// maxLine is the longest line that becomes a record: what the largest batch of any topic can hold.
const maxLine = batch.MaxBytes

// input reads the files of a produce command line by line; a line is a record.
type input struct {
	files []string // "-" is standard input
	in    io.Reader
	keys  keyRule
	raw   bool   // the bytes between two line feeds are a record, whatever they are
	null  []byte // the value that stands for none; nil where no value does

	remarks []string // about files that may have been meant otherwise than they were read
	check   inputCheck
}

// warnings returns what the user should know about the input. Reading must have ended.
func (i *input) warnings() []string {
	if i.raw {
		return nil
	}
	return slices.Concat(i.remarks, i.check.warnings())
}

// each calls f with key and value of every line; they are f's only until it returns. The key is nil where a line has none, the
// value where it is the text that stands for none.
func (i *input) each(f func(key, value []byte) error) error {
	for _, name := range i.files {
		if err := i.eachOf(name, f); err != nil {
			return err
		}
	}
	return nil
}

func (i *input) eachOf(name string, f func(key, value []byte) error) error {
	from := i.in
	if name != "-" {
		file, err := os.Open(name)
		if err != nil {
			return fmt.Errorf("%w; specify a readable file, or omit it to read standard input", err)
		}
		defer file.Close()
		if info, err := file.Stat(); err == nil && info.IsDir() {
			return fmt.Errorf("%s is a directory; specify the files in it instead", name)
		}
		from = file
	} else {
		name = "standard input"
	}
	if !i.raw {
		head := &headReader{Reader: from}
		defer i.noteArchive(name, head)
		text, err := charset.NewReader(head)
		if err != nil {
			return unreadable(name, err)
		}
		from = text
	}
	lines := bufio.NewScanner(from)
	lines.Buffer(make([]byte, 64<<10), maxLine+1)
	lines.Split(splitLines())
	number, returns := 0, 0
	for lines.Scan() {
		line := lines.Bytes()
		if line[len(line)-1] != '\n' { // the last
			if lines.Err() != nil {
				break // what could still be read of a line is no line
			}
			if number == 0 {
				returns = bytes.Count(line[:len(line)-1], []byte("\r"))
			}
		}
		number++
		line, err := i.text(line)
		if err != nil {
			return unreadable(fmt.Sprintf("%s, line %d", name, number), err)
		}
		key, value := i.keys.split(line)
		i.check.observe(linePosition{name, number}, key, value, i.null)
		if i.null != nil && bytes.Equal(value, i.null) {
			value = nil
		}
		if err := f(key, value); err != nil {
			return err
		}
	}
	err := lines.Err()
	if errors.Is(err, bufio.ErrTooLong) {
		return fmt.Errorf("line %d of %s exceeds the maximum record size of %s", number+1, name,
			terminal.BytesText(maxLine))
	}
	if err != nil {
		return unreadable(fmt.Sprintf("%s, after line %d", name, number), err)
	}
	if returns > 0 && !i.raw { // lines of an old Mac, or one message of many segments
		i.remarks = append(i.remarks,
			fmt.Sprintf("%s has no line feeds and was read as one record containing %s; to split it into lines, "+
				"convert the line endings to LF",
				name, terminal.Plural(int64(returns), "carriage return")))
	}
	return nil
}

// unreadable tells where a text cannot be read. One in a wrong encoding may be no text at all.
func unreadable(where string, err error) error {
	var wrong *charset.Error
	if errors.As(err, &wrong) {
		return fmt.Errorf("%s: %w, or use --raw to send the bytes unchanged", where, err)
	}
	return fmt.Errorf("%s: %w", where, err)
}

// splitLines returns a function that finds the lines for a bufio.Scanner: a line feed ends each but perhaps the last. bufio.ScanLines takes a carriage
// return away from that one, too, where nothing tells that it was part of a line's end.
func splitLines() bufio.SplitFunc {
	searched := 0 // bytes of an incomplete line; a long one is offered again after every read
	return func(data []byte, atEOF bool) (advance int, line []byte, err error) {
		if i := bytes.IndexByte(data[searched:], '\n'); i >= 0 {
			advance = searched + i + 1
		} else if atEOF {
			advance = len(data)
		}
		if advance == 0 {
			searched = len(data)
			return 0, nil, nil
		}
		searched = 0
		return advance, data[:advance], nil
	}
}

// byteOrderMark stands at the beginning of a line, too, where marked files were joined.
const byteOrderMark = "\ufeff"

// text takes from a line, which is never empty, what its file's program has put around it.
func (i *input) text(line []byte) ([]byte, error) {
	ended := line[len(line)-1] == '\n'
	if ended {
		line = line[:len(line)-1]
	}
	if i.raw || len(line) == 0 {
		return line, nil
	}
	if ended && line[len(line)-1] == '\r' {
		line = line[:len(line)-1]
	}
	if len(line) >= len(byteOrderMark) && string(line[:len(byteOrderMark)]) == byteOrderMark {
		line = line[len(byteOrderMark):]
	}
	return line, charset.CheckLine(line)
}

// keyRule tells a line's key from its value. The zero rule gives no line a key.
type keyRule struct {
	delimiter []byte         // the key is what stands before it, the value what stands behind
	pattern   *regexp.Regexp // the key is its first group, or all of it; the value is the whole line
}

// parseKeyRule reads --key-delimiter and --key-regex, of which at most one may be given.
func parseKeyRule(delimiter, pattern string) (keyRule, error) {
	switch {
	case delimiter != "" && pattern != "":
		return keyRule{}, terminal.Usagef("--key-delimiter and --key-regex cannot be used together")
	case delimiter == `\t`: // shells hand it on as it was typed
		return keyRule{delimiter: []byte("\t")}, nil
	case pattern == "":
		return keyRule{delimiter: []byte(delimiter)}, nil
	}
	compiled, err := regexp.Compile(pattern)
	if err != nil {
		return keyRule{}, terminal.Usagef("--key-regex: %v", err)
	}
	return keyRule{pattern: compiled}, nil
}

// given tells whether lines are supposed to have keys.
func (r keyRule) given() bool { return r.pattern != nil || len(r.delimiter) > 0 }

func (r keyRule) split(line []byte) (key, value []byte) {
	switch {
	case r.pattern != nil:
		groups := r.pattern.FindSubmatch(line)
		if groups == nil {
			return nil, line
		}
		return groups[min(1, len(groups)-1)], line
	case len(r.delimiter) > 0:
		if before, after, found := bytes.Cut(line, r.delimiter); found {
			return before, after
		}
	}
	return nil, line
}

// parseHeaders reads the key:value pairs of -H.
func parseHeaders(pairs []string) ([]client.Header, error) {
	var headers []client.Header
	for _, pair := range pairs {
		key, value, ok := strings.Cut(pair, ":")
		if !ok || key == "" {
			return nil, terminal.Usagef("invalid value %q for --header: must be key:value", pair)
		}
		headers = append(headers, client.Header{Key: key, Value: []byte(strings.TrimPrefix(value, " "))})
	}
	return headers, nil
}
