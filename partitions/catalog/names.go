package catalog

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"troupe/partitions/id"
)

// internalPrefix begins the name of every internal topic. Below KafkaParity, no other name may have it.
const internalPrefix = "__"

// reservedPrefix is kept free for internal topics of later releases.
const reservedPrefix = "__troupe"

// Reserved reports whether a name belongs to an internal topic of Troupe or of Kafka, whose clients
// and tools would mistake a user's topic of that name for the real one. The list decides how
// CreateTopic is applied, so adding a name needs a feature level.
func Reserved(name id.Topic) bool {
	switch name {
	case Name, "__groups", "__transactions",
		"__consumer_offsets", "__transaction_state", "__share_group_state", "__cluster_metadata":
		return true
	}
	return strings.HasPrefix(string(name), reservedPrefix)
}

// CheckName returns ErrInvalidName if no user's topic can have a name.
func CheckName(name id.Topic) error { return validName(name, NewestLevel) }

// validName checks the name of a user's topic. The rules are Kafka's, so that topics can move
// between the two.
func validName(name id.Topic, level id.Level) error {
	switch {
	case name == "":
		return fmt.Errorf("the topic name is empty: %w", ErrInvalidName)
	case len(name) > MaxNameBytes:
		return fmt.Errorf("the topic name has %d bytes: must be at most %d: %w",
			len(name), MaxNameBytes, ErrInvalidName)
	case name == "." || name == "..":
		return fmt.Errorf("topic %q: the name must not be \".\" or \"..\": %w", name, ErrInvalidName)
	case Reserved(name):
		return fmt.Errorf("topic %q: the name is reserved for an internal topic: %w", name, ErrInvalidName)
	case level < KafkaParity && strings.HasPrefix(string(name), internalPrefix):
		return fmt.Errorf("topic %q: names that begin with %q need feature level %d, but the cluster is at level %d: "+
			"%w",
			name, internalPrefix, KafkaParity, level, ErrInvalidName)
	}
	for _, r := range string(name) {
		if r >= utf8.RuneSelf || !nameByte(byte(r)) {
			return fmt.Errorf("topic %q contains the invalid character %q: use only a to z, A to Z, digits, '.', '_' "+
				"and '-': %w", name, r, ErrInvalidName)
		}
	}
	return nil
}

func nameByte(c byte) bool {
	return 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9' || c == '.' || c == '_' || c == '-'
}
