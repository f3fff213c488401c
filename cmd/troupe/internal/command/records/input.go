package records

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"

	"troupe/cmd/troupe/terminal"
	"troupe/gateway/charset"
	"troupe/gateway/client"
	"troupe/gateway/tools/display"
	"troupe/gateway/tools/recordjson"
	"troupe/partitions/batch"
)

// maxLine is the longest line that can become a record: the size of the largest possible batch.
const maxLine = batch.MaxBytes

// input reads the files of a produce command. Each line is one record.
type input struct {
	files []string // "-" is standard input
	in    io.Reader
	keys  keyRule
	raw   bool   // split only at line feeds, and convert nothing
	null  []byte // the text that means a null value; nil if there is none

	// With json, a line describes a whole record. keepPartition makes its partition count.
	json, keepPartition bool
	parser              recordjson.Parser
	guessesLines        bool // the user has not said that the input is lines
	// These apply to every record. partition is nil if the client chooses it.
	topic                    string
	headers                  []client.Header
	partition                *int32
	key                      []byte // nil if each line has its own
	keyEncoder, valueEncoder partEncoder
	due                      dueTime

	remarks []string // warnings about files that may have been misinterpreted
	check   inputCheck
}

// warnings returns what the user should know about the input. Reading must have ended.
func (i *input) warnings() []string {
	if i.raw {
		return nil
	}
	return slices.Concat(i.remarks, i.check.warnings())
}

// each calls f with the record of every line. Its key and value are valid only until f returns.
func (i *input) each(f func(*client.Record) error) error {
	for _, name := range i.files {
		if err := i.eachOf(name, f); err != nil {
			return err
		}
	}
	return nil
}

func (i *input) eachOf(name string, f func(*client.Record) error) error {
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
		text, err := charset.NewReader(&uncompressedReader{Reader: from})
		if err != nil {
			return readError(name, err)
		}
		from = text
	}
	lines := bufio.NewScanner(from)
	lines.Buffer(make([]byte, 64<<10), i.maxLine()+1)
	lines.Split(splitLines())
	number, carriageReturns := 0, 0
	for lines.Scan() {
		line := lines.Bytes()
		if line[len(line)-1] != '\n' { // the last line
			if lines.Err() != nil {
				break // discard a line that a read error cut short
			}
			if number == 0 {
				carriageReturns = bytes.Count(line[:len(line)-1], []byte("\r"))
			}
		}
		number++
		line, err := i.trimLine(line)
		if err != nil {
			return readError(fmt.Sprintf("%s, line %d", name, number), err)
		}
		if number == 1 && i.guessesLines && opensDocument(line) {
			return fmt.Errorf("%s looks like indented JSON, which would be cut into a record per line; convert it with "+
				"`jq -c .` (or `jq -c '.[]'` for an array), or add --format lines to send its lines as they are", name)
		}
		if err := i.passLine(linePosition{name, number}, line, f); err != nil {
			return err
		}
	}
	err := lines.Err()
	if errors.Is(err, bufio.ErrTooLong) {
		return fmt.Errorf("line %d of %s exceeds the maximum record size of %s", number+1, name,
			display.BytesText(maxLine))
	}
	if err != nil {
		return readError(fmt.Sprintf("%s, after line %d", name, number), err)
	}
	if carriageReturns > 0 && !i.raw { // classic Mac OS line endings, or one message with CR-separated segments
		i.remarks = append(i.remarks,
			fmt.Sprintf("%s has no line feeds and was read as one record containing %s; to split it into lines, "+
				"convert the line endings to LF",
				name, display.Plural(int64(carriageReturns), "carriage return")))
	}
	return nil
}

func (i *input) maxLine() int {
	if i.json {
		return maxLine * len(`\u0000`) // the longest form of a byte
	}
	return maxLine
}

// passLine calls f with the record of a line.
func (i *input) passLine(at linePosition, line []byte, f func(*client.Record) error) (err error) {
	if (i.json || i.valueEncoder.encoder != nil) && len(bytes.TrimSpace(line)) == 0 {
		return nil
	}
	r := &client.Record{Topic: i.topic, Headers: i.headers}
	var parsed recordjson.Parsed
	if i.json {
		parsed, err = i.parseJSONRecord(line, r)
		if err == nil {
			err = i.adoptKey(r)
		}
		i.check.observeJSON(at, r.Key, r.Value)
	} else {
		r.Key, r.Value = i.keys.split(line)
		err = i.adoptKey(r)
		i.check.observe(at, r.Key, r.Value, i.null)
		if i.null != nil && bytes.Equal(r.Value, i.null) {
			r.Value = nil
		}
	}
	if err == nil {
		err = cmp.Or(i.keyEncoder.encode(r, &r.Key, parsed.KeySchema), i.valueEncoder.encode(r, &r.Value, parsed.ValueSchema))
	}
	if err != nil {
		return fmt.Errorf("%v: %w", at, err)
	}
	if i.partition != nil {
		r.ToPartition(*i.partition)
	}
	i.due.stamp(r)
	return f(r)
}

func (i *input) parseJSONRecord(line []byte, r *client.Record) (recordjson.Parsed, error) {
	p, err := i.parser.Parse(line)
	switch {
	case err != nil:
		return p, err
	case i.keepPartition && p.Partition < 0:
		return p, errors.New(`--keep-partition requires a "partition" of 0 or more`)
	case i.keepPartition:
		r.ToPartition(p.Partition)
	}
	r.Key, r.Value, r.Timestamp, r.Headers = p.Key, p.Value, p.Time, append(p.Headers, i.headers...)
	return p, p.CheckTime()
}

// readError adds the location to a read error. For an encoding error it suggests --raw, since the
// input may be binary.
func readError(where string, err error) error {
	if errors.Is(err, charset.ErrWide) {
		return fmt.Errorf("%s: %w, or use --raw to send the bytes unchanged", where, err)
	}
	return fmt.Errorf("%s: %w", where, err)
}

// splitLines returns a split function that keeps each line's line feed; the last line may have
// none. bufio.ScanLines would strip a trailing carriage return from that line too, although it may
// be data.
func splitLines() bufio.SplitFunc {
	searched := 0 // bytes of an incomplete line already scanned; the scanner passes them again after every read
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

// trimLine removes the line ending and a byte-order mark. In raw mode it removes only the line feed.
func (i *input) trimLine(line []byte) ([]byte, error) {
	if i.raw {
		return bytes.TrimSuffix(line, []byte("\n")), nil
	}
	line = charset.TrimLine(line)
	return line, charset.CheckLine(line)
}

// keyRule splits a line into key and value. With the zero rule, no line has a key.
type keyRule struct {
	delimiter []byte         // the key precedes it, and the value follows it
	pattern   *regexp.Regexp // the key is its first group, or the whole match; the value is the whole line
}

// parseKeyRule reads --key-delimiter and --key-regex, of which at most one may be given.
func parseKeyRule(delimiter, pattern string) (keyRule, error) {
	switch {
	case delimiter != "" && pattern != "":
		return keyRule{}, terminal.Usagef("--key-delimiter and --key-regex cannot be used together")
	case delimiter == `\t`: // shells pass \t unchanged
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

// given reports whether lines are expected to have keys.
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
