package rest

import (
	"bytes"
	"encoding/json/jsontext"
	"fmt"
	"io"
	"math"
	"strconv"
	"strings"
	"unicode/utf16"

	"troupe/gateway/tools/recordjson"
)

// normalizeKey spells a compact JSON key as Confluent's REST Proxy does, which parses it and writes it again with
// Jackson. A key then has one partition, however a client escapes it, and the same as behind that proxy.
func normalizeKey(key []byte) ([]byte, error) {
	out, decoder := make([]byte, 0, len(key)), jsontext.NewDecoder(bytes.NewBuffer(key))
	for {
		rest := key[decoder.InputOffset():]
		token, err := decoder.ReadToken()
		if err == io.EOF {
			return out, nil
		} else if err != nil {
			return nil, fmt.Errorf("invalid key: %w", recordjson.Cause(err))
		}
		if rest[0] == ',' || rest[0] == ':' {
			out = append(out, rest[0])
		}
		switch text := token.String(); {
		case token.Kind() == '"':
			out = appendJacksonString(out, text)
		case text == "-0":
			out = append(out, '0')
		case token.Kind() == '0' && strings.ContainsAny(text, ".eE"):
			f, err := strconv.ParseFloat(text, 64)
			if err != nil {
				return nil, fmt.Errorf("invalid key: the number %.40s is out of range", text)
			}
			out = append(out, javaDouble(f)...)
		default:
			out = append(out, text...)
		}
	}
}

func appendJacksonString(out []byte, text string) []byte {
	const escaped, letters = "\"\\\b\t\n\f\r", `"\btnfr`
	out = append(out, '"')
	for _, r := range text {
		if i := strings.IndexRune(escaped, r); i >= 0 {
			out = append(out, '\\', letters[i])
		} else if r < ' ' || r > 0xffff {
			for _, unit := range utf16.AppendRune(nil, r) {
				out = fmt.Appendf(out, `\u%04X`, unit)
			}
		} else {
			out = append(out, string(r)...)
		}
	}
	return append(out, '"')
}

// javaDouble formats a finite number as Java's Double.toString does.
func javaDouble(f float64) string {
	digits, exponent := strconv.FormatFloat(f, 'f', -1, 64), ""
	if size := math.Abs(f); size != 0 && (size < 1e-3 || size >= 1e7) {
		digits, exponent, _ = strings.Cut(strconv.FormatFloat(f, 'e', -1, 64), "e")
		power, _ := strconv.Atoi(exponent)
		exponent = "E" + strconv.Itoa(power)
	}
	if !strings.Contains(digits, ".") {
		digits += ".0"
	}
	return digits + exponent
}
