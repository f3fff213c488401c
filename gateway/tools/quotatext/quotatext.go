package quotatext

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/dustin/go-humanize"

	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/catalog"
)

// The words that select an entity.
const (
	userPrefix      = "user:"
	defaultUser     = "default-user"
	clientIDPrefix  = "client-id:"
	defaultClientID = "default-client-id"
)

// Names returns the names of all quotas.
func Names() (names []string) {
	for k := range catalog.QuotaKinds {
		names = append(names, k.String())
	}
	return names
}

// CutEntity parses the words that select an entity, such as user:ann and default-client-id, and
// returns the other words. The entity is zero if there are none.
func CutEntity(words []string) (e protocol.QuotaEntity, rest []string, err error) {
	for _, word := range words {
		name, isDefault, prefix := &e.User, &e.DefaultUser, userPrefix
		if word == defaultClientID || strings.HasPrefix(word, clientIDPrefix) {
			name, isDefault, prefix = &e.ClientID, &e.DefaultClientID, clientIDPrefix
		} else if word != defaultUser && !strings.HasPrefix(word, userPrefix) {
			rest = append(rest, word)
			continue
		}
		switch value, named := strings.CutPrefix(word, prefix); {
		case *name != "" || *isDefault:
			return e, nil, fmt.Errorf("%q: a quota has at most one user and one client ID", word)
		case !named:
			*isDefault = true
		case value == "":
			return e, nil, fmt.Errorf("%q: give a name, or use default-%s", word, strings.TrimSuffix(prefix, ":"))
		default:
			*name = value
		}
	}
	return e, rest, nil
}

// EntityWords returns the words that select an entity.
func EntityWords(e protocol.QuotaEntity) (words []string) {
	if e.DefaultUser {
		words = append(words, defaultUser)
	} else if e.User != "" {
		words = append(words, userPrefix+e.User)
	}
	if e.DefaultClientID {
		words = append(words, defaultClientID)
	} else if e.ClientID != "" {
		words = append(words, clientIDPrefix+e.ClientID)
	}
	return words
}

// Describe returns a quota as the arguments of `troupe quota set`, without shell quoting.
func Describe(q protocol.Quota) string {
	words := EntityWords(q.Entity)
	for _, name := range slices.Sorted(maps.Keys(q.Values)) {
		words = append(words, name+"="+FormatValue(name, q.Values[name]))
	}
	return strings.Join(words, " ")
}

// ValidateEntity returns an error if the cluster would reject an entity.
func ValidateEntity(e protocol.QuotaEntity) error { return plain(catalog.QuotaEntity(e).Validate()) }

// ValidateNewEntity returns an error if the cluster would refuse to set a quota for an entity.
func ValidateNewEntity(e protocol.QuotaEntity) error { return plain(catalog.QuotaEntity(e).CheckNew()) }

// ValidateName returns an error if no quota has the name.
func ValidateName(name string) error {
	_, err := catalog.QuotaKindNamed(name)
	return plain(err)
}

// ValidateValue returns an error if the cluster would reject a quota's name or value.
func ValidateValue(name string, value float64) error {
	k, err := catalog.QuotaKindNamed(name)
	if err == nil {
		err = k.Validate(value)
	}
	return plain(err)
}

// plain removes the sentinel from the text of a validation error.
func plain(err error) error {
	if err == nil {
		return nil
	}
	return errors.New(partitions.Reason(err, catalog.ErrInvalidQuota))
}

func isByteRate(name string) bool {
	return name == protocol.ProducerByteRate || name == protocol.ConsumerByteRate
}

// ParseValue parses and validates the value of a quota. A byte rate may have a unit, as in 10MiB.
func ParseValue(name, text string) (float64, error) {
	if err := ValidateName(name); err != nil {
		return 0, err
	}
	value, err := strconv.ParseFloat(text, 64)
	switch {
	case err == nil:
	case !isByteRate(name):
		return 0, fmt.Errorf("invalid %s %q: must be a number", name, text)
	default:
		bytes, err := humanize.ParseBytes(strings.TrimSuffix(text, "/s"))
		if err != nil || strings.Contains(text, ",") { // ParseBytes would read 1,5MB as 15 MB
			return 0, fmt.Errorf("invalid %s %q: must be bytes per second, such as 1048576 or 10MiB", name, text)
		}
		value = float64(bytes)
	}
	return value, ValidateValue(name, value)
}

// FormatValue formats the value of a quota so that ParseValue restores it exactly. It returns "" for 0.
func FormatValue(name string, value float64) string {
	if value == 0 {
		return ""
	}
	unit := ""
	for _, next := range []string{"KiB", "MiB", "GiB"} {
		if isByteRate(name) && math.Mod(value, 1024) == 0 {
			value, unit = value/1024, next
		}
	}
	return strconv.FormatFloat(value, 'f', -1, 64) + unit
}
