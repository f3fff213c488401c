package view

import (
	"io"
	"os"
	"strconv"
	"strings"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
	"troupe/gateway/tools/recordjson"
)

// Format appends a record to dst as specified by --format.
type Format func(dst []byte, r *client.Record) []byte

// FormatHelp is the help text of --format.
const FormatHelp = `record format: json, or a template with %k (key), %v (value), %o (offset), ` +
	`%p (partition), %t (time), %h (headers) and the escapes %% \n \t \\`

// ParseFormat compiles the text of --format. A template prints null for a null value; the json
// format uses JSON's null. If out is a terminal, the record's control characters are escaped.
func ParseFormat(text, null string, out io.Writer) (Format, error) {
	if strings.EqualFold(text, "json") {
		return EscapedFor(out, recordjson.Append), nil
	}
	var parts []Format
	var literal []byte
	for i := 0; i < len(text); i++ {
		c := text[i]
		if (c != '%' && c != '\\') || i+1 == len(text) {
			literal = append(literal, c)
			continue
		}
		i++
		if c == '\\' || text[i] == '%' {
			replacement, ok := escapes[text[i]]
			if !ok {
				return nil, terminal.Usagef(`--format: unknown escape \%c; valid escapes are \n \t \r \0 \\`, text[i])
			}
			literal = append(literal, replacement)
			continue
		}
		field, ok := fields[text[i]]
		if !ok {
			return nil, terminal.Usagef("--format: unknown field %%%c; valid fields are %%k %%v %%o %%p %%t %%h %%%%",
				text[i])
		}
		if text[i] == 'v' && null != "" {
			field = valueOr(null)
		}
		parts = append(parts, constant(literal), EscapedFor(out, field))
		literal = nil
	}
	parts = append(parts, constant(literal))
	return func(dst []byte, r *client.Record) []byte {
		for _, part := range parts {
			dst = part(dst, r)
		}
		return dst
	}, nil
}

// EscapedFor returns format, changed so that a record cannot control out if that is a terminal. The
// result is not safe for concurrent use.
func EscapedFor(out io.Writer, format Format) Format {
	if !terminal.IsTerminal(out) || isNullDevice(out) {
		return format
	}
	var raw []byte
	return func(dst []byte, r *client.Record) []byte {
		raw = format(raw[:0], r)
		return cli.AppendEscaped(dst, raw)
	}
}

// isNullDevice reports whether out is /dev/null, where escaping would only slow a measurement down.
func isNullDevice(out io.Writer) bool {
	file, ok := out.(*os.File)
	if !ok {
		return false
	}
	own, err := file.Stat()
	null, nullErr := os.Stat(os.DevNull)
	return err == nil && nullErr == nil && os.SameFile(own, null)
}

// escapes are the characters after a backslash, and the percent sign after another.
var escapes = map[byte]byte{'n': '\n', 't': '\t', 'r': '\r', '0': 0, '\\': '\\', '%': '%'}

// fields are the letters after a percent sign.
var fields = map[byte]Format{
	'k': func(dst []byte, r *client.Record) []byte { return append(dst, r.Key...) },
	'v': func(dst []byte, r *client.Record) []byte { return append(dst, r.Value...) },
	'o': func(dst []byte, r *client.Record) []byte { return strconv.AppendInt(dst, int64(r.Offset), 10) },
	'p': func(dst []byte, r *client.Record) []byte { return strconv.AppendInt(dst, int64(r.Partition), 10) },
	't': func(dst []byte, r *client.Record) []byte { return append(dst, recordjson.Time(r)...) },
	'h': func(dst []byte, r *client.Record) []byte {
		for i, h := range r.Headers {
			if i > 0 {
				dst = append(dst, ',')
			}
			dst = append(append(append(dst, h.Key...), '='), h.Value...)
		}
		return dst
	},
}

// valueOr returns a format that prints the value, or null if the value is nil.
func valueOr(null string) Format {
	return func(dst []byte, r *client.Record) []byte {
		if r.Value == nil {
			return append(dst, null...)
		}
		return append(dst, r.Value...)
	}
}

func constant(text []byte) Format {
	return func(dst []byte, _ *client.Record) []byte { return append(dst, text...) }
}
