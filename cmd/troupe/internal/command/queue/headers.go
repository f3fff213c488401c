package queue

import (
	"bytes"
	"encoding/json"
	"strconv"
	"strings"

	"troupe/gateway/client"
	"troupe/gateway/tools/recordjson"
)

// maxHeaderVariables limits the JSON of the headers that are passed in the environment, and also the
// sum of the variables for single headers. A larger environment could make every start fail.
const maxHeaderVariables = 64 << 10

// headerEnvironment returns the variables that describe a record's headers. All names begin with
// recordPrefix, so a producer cannot set any other variable.
func headerEnvironment(headers []client.Header) []string {
	env := []string{recordPrefix + "HEADER_COUNT=" + strconv.Itoa(len(headers))}
	all, _ := json.Marshal(recordjson.Headers(headers)) // strings always encode
	if len(all) <= maxHeaderVariables {
		env = append(env, recordPrefix+"HEADERS="+string(all))
	}
	seen, left := map[string]bool{"": true}, maxHeaderVariables
	for i := len(headers) - 1; i >= 0; i-- { // the last header of a name counts, as in Kafka's clients
		name, value := variableName(headers[i].Key), headers[i].Value
		if seen[name] {
			continue
		}
		seen[name] = true
		variable := recordPrefix + "H_" + name + "=" + string(value)
		if value != nil && bytes.IndexByte(value, 0) < 0 && len(variable) <= left {
			env, left = append(env, variable), left-len(variable)
		}
	}
	return env
}

// variableName converts a header's name to upper case, with _ for anything but ASCII letters and digits.
func variableName(name string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case 'a' <= r && r <= 'z':
			return r - 'a' + 'A'
		case 'A' <= r && r <= 'Z', '0' <= r && r <= '9':
			return r
		}
		return '_'
	}, name)
}
