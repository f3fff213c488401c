package yamltext

import (
	"bytes"
	"fmt"
	"regexp"
	"strconv"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"
)

var (
	// tabbed matches the indentation of a line if it contains a tab.
	tabbed = regexp.MustCompile(`(?m)^ *\t[\t ]*`)
	// parserError splits a message of the YAML library into its line and the rest.
	parserError = regexp.MustCompile(`^yaml: (?:unmarshal errors:\s+)?(?:line (\d+): )?(.+)`)
	// unknownAnchor matches the message about a value that starts with an asterisk.
	unknownAnchor = regexp.MustCompile(`^unknown anchor '(.*)' referenced$`)
)

// causes translates the parser's messages, which describe its tokens.
var causes = map[string]string{
	"found character that cannot start any token": "a value that starts with @, % or ` must be quoted",
	"mapping values are not allowed in this context": "the line is indented too far, or its value contains a colon " +
		"and must be quoted",
	"did not find expected key":      "this line or the next is not indented enough",
	"could not find expected ':'":    "a key must be followed by a colon and a space",
	"found unexpected end of stream": "unclosed quote on or above this line",
}

// Explain returns the line and the cause of an error that the YAML library returned for text. The
// line is 0 if it is unknown. The cause is "" unless it is a common mistake.
func Explain(text []byte, err error) (line int, cause string) {
	for offset := 0; offset < len(text); {
		r, size := utf8.DecodeRune(text[offset:])
		if r == utf8.RuneError && size == 1 {
			return lineAt(text, offset), fmt.Sprintf("invalid UTF-8 byte %#x; save the file as UTF-8", text[offset])
		}
		offset += size
	}
	// Tabs are legal in some places. They are the cause only if spaces change the result.
	if found, broken := tabbed.FindIndex(text), syntaxError(text); found != nil && broken != "" {
		spaced := tabbed.ReplaceAllFunc(text, func(indent []byte) []byte {
			return bytes.Repeat([]byte("  "), bytes.Count(indent, []byte("\t")))
		})
		if syntaxError(spaced) != broken {
			return lineAt(text, found[0]), "the line is indented with a tab; YAML requires spaces"
		}
	}
	parts := parserError.FindStringSubmatch(err.Error())
	if parts == nil {
		return 0, ""
	}
	if anchor := unknownAnchor.FindStringSubmatch(parts[2]); anchor != nil {
		offset := max(0, bytes.Index(text, []byte("*"+anchor[1])))
		return lineAt(text, offset), "invalid YAML: a value that starts with * must be quoted"
	}
	line, _ = strconv.Atoi(parts[1])
	cause = causes[parts[2]]
	if cause == "" {
		return line, ""
	}
	return max(line, 1), "invalid YAML: " + cause // the parser does not number the first line
}

// ParserMessage returns a message of the YAML library without its prefix and line. Unlike the
// result of Explain, it may quote the file.
func ParserMessage(err error) string {
	if parts := parserError.FindStringSubmatch(err.Error()); parts != nil {
		return parts[2]
	}
	return err.Error()
}

func syntaxError(text []byte) string { return errorText(yaml.Unmarshal(text, new(yaml.Node))) }

func errorText(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

func lineAt(text []byte, offset int) int { return 1 + bytes.Count(text[:offset], []byte("\n")) }
