package registry

import (
	"bytes"
	"encoding/json"
	"errors"
	"net/http"
	"strconv"
	"strings"
	"unicode/utf8"

	"troupe/gateway/charset"
	"troupe/partitions/schemas"
)

// defaultContext is the only context. Clients may qualify a subject with it, as in ":.:orders-value".
const (
	defaultContext       = "."
	defaultContextPrefix = ":.:"
)

// parseSubject validates a subject's name, and removes the default context from it.
func parseSubject(name string) (string, error) {
	name = strings.TrimPrefix(name, defaultContextPrefix)
	if strings.HasPrefix(name, ":.") {
		return "", errorf(codeInvalidSubject, "invalid subject %.300q: schema contexts are not supported", name)
	}
	if err := schemas.CheckSubject(name); err != nil {
		return "", errorf(codeInvalidSubject, "%v", err)
	}
	return name, nil
}

// subjectPrefix returns the prefix that a listing is limited to. ":*:" means all contexts.
func (c *call) subjectPrefix() string {
	return strings.TrimPrefix(strings.TrimPrefix(c.query.Get("subjectPrefix"), ":*:"), defaultContextPrefix)
}

// versionNumber returns the path's version, which may be schemas.LatestVersion.
func (c *call) versionNumber() (int32, error) {
	if strings.EqualFold(c.version, "latest") || c.version == "-1" {
		return schemas.LatestVersion, nil
	}
	n, err := strconv.ParseInt(c.version, 10, 32)
	if err != nil || n < 1 {
		return 0, errorf(codeInvalidVersion, "invalid version %.40q: must be from 1 to 2147483647, or \"latest\"",
			c.version)
	}
	return int32(n), nil
}

// flag reports whether a query parameter is true. Clients send it in either case.
func (c *call) flag(name string) bool { return strings.EqualFold(c.query.Get(name), "true") }

// selects reports whether the parameters deleted and deletedOnly select a live or a soft-deleted item.
func (c *call) selects(deleted bool) bool {
	if c.flag("deletedOnly") {
		return deleted
	}
	return !deleted || c.flag("deleted")
}

// paginate applies the parameters offset and limit. A limit below 1 means none. The result is not nil.
func paginate[T any](c *call, all []T) ([]T, error) {
	var bounds [2]int
	for i, name := range []string{"offset", "limit"} {
		if text := c.query.Get(name); text != "" {
			n, err := strconv.Atoi(text)
			if err != nil {
				return nil, errorf(http.StatusBadRequest, "invalid %s %.40q: must be an integer", name, text)
			}
			bounds[i] = max(n, 0)
		}
	}
	offset, limit := bounds[0], bounds[1]
	if offset >= len(all) {
		return []T{}, nil
	}
	if all = all[offset:]; limit > 0 && limit < len(all) {
		all = all[:limit]
	}
	return all, nil
}

// decode reads the request's body. It ignores unknown fields, which newer clients send.
func (c *call) decode(v any) error {
	body, err := charset.Decode(c.body)
	if err != nil || !utf8.Valid(body) {
		return errorf(http.StatusBadRequest, "the request body is not UTF-8 text; if it is UTF-16, convert it")
	}
	if body = bytes.TrimSpace(body); len(body) == 0 {
		return errorf(http.StatusUnprocessableEntity, "the request needs a JSON body")
	}
	err = json.Unmarshal(body, v)
	var mismatch *json.UnmarshalTypeError
	switch {
	case err == nil:
		return nil
	case !errors.As(err, &mismatch):
		return errorf(http.StatusBadRequest, "the request body is not valid JSON: %v", err)
	case mismatch.Field == "":
		return errorf(http.StatusBadRequest, "the request body must be a JSON object")
	case mismatch.Field == "schema":
		return errorf(http.StatusBadRequest, `the field "schema" must be a string that contains the schema's text`)
	}
	return errorf(http.StatusBadRequest, "invalid value for the field %.100q: unexpected %.40s", mismatch.Field,
		mismatch.Value)
}
