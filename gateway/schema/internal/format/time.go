package format

import (
	"cmp"
	"regexp"
)

var sqlTimestamp = regexp.MustCompile(
	`^(\d{4}-\d\d-\d\d)[Tt ](\d\d:\d\d:\d\d(?:\.\d+)?)(?: ?(?:([Zz]|UTC)|([+-]\d\d)(?::?(\d\d))?))?$`)

// StandardTimestamp converts the timestamps of SQL exports, such as "2024-02-29 13:45:00+01", to the
// form of RFC 3339. It does not add a missing time zone, and returns any other text unchanged.
func StandardTimestamp(text string) string {
	m := sqlTimestamp.FindStringSubmatch(text)
	if m == nil {
		return text
	}
	local, utc, hours, minutes := m[1]+"T"+m[2], m[3], m[4], m[5]
	switch {
	case utc != "":
		return local + "Z"
	case hours != "":
		return local + hours + ":" + cmp.Or(minutes, "00")
	}
	return local
}
