package recordjson

import (
	"bytes"
	"errors"
)

const (
	// originFields are those that kcat and rpk always print. They tell an export from an application's own
	// JSON that happens to have a payload or a timestamp.
	originFields fieldSet = 1<<fieldTopic | 1<<fieldPartition | 1<<fieldOffset
	// kcatFields lacks the fields of decoded Avro, so that such lines are refused.
	kcatFields = originFields | 1<<fieldKey | 1<<fieldHeaders | 1<<fieldPayload | 1<<fieldTS | 1<<fieldTSType | 1<<fieldBroker
	rpkFields  = originFields | 1<<fieldKey | 1<<fieldHeaders | 1<<fieldValue | 1<<fieldTimestamp
)

// isKcat reports whether o is a line of kcat -J.
func (o *object) isKcat() bool { return o.isExport(fieldPayload, kcatFields) }

// isRpk reports whether o is a line of rpk topic consume. A missing value stays an error: depending on rpk's
// version, it is a tombstone or may also be an empty value.
func (o *object) isRpk() bool { return o.isExport(fieldTimestamp, rpkFields) }

func (o *object) isExport(typical field, allowed fieldSet) bool {
	required := originFields | 1<<typical
	return o.has&required == required && o.hasOnly(allowed)
}

// scanPair reads the name and value of a header in kcat's array.
func (s *scanner) scanPair(o *object) (err error) {
	if o.values[fieldKey], err = s.value(); err == nil {
		o.values[fieldValue], err = s.value()
	}
	if err != nil {
		return errors.New(`kcat's "headers" must have names and values in turn, such as ["k","v"]`)
	}
	return nil
}

var errReplacement = errors.New("the record has U+FFFD, with which rpk replaces binary data; if the character " +
	`is intended, rename "timestamp" to "time"`)

// hasReplacement reports whether a line has the escape that rpk prints for an invalid byte, or the character
// that jq turns it into.
func hasReplacement(line []byte) bool {
	return bytes.Contains(bytes.ReplaceAll(line, []byte(`\\`), nil), []byte(`\ufffd`)) || bytes.ContainsRune(line, '\ufffd')
}
