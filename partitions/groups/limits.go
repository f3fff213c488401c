package groups

import (
	"fmt"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// Limits bound what members and tools may ask for. Zero fields take their defaults. Cluster settings override
// SessionLeast, SessionMost and Kept.
type Limits struct {
	NameBytes     int           // of a group's name; above it ErrInvalidGroup; default 255
	WordBytes     int           // of what else has a name: a member, an instance, a protocol; above it ErrInvalidRequest; default 1,024
	MetadataBytes int           // of one commit; above it ErrMetadataTooLong; default 4,096
	GroupBytes    int           // of all that is known of a group; above it ErrGroupFull; default 3 MiB, for it has to fit one batch
	Members       int           // of one group; above it ErrGroupFull; default 5,000
	ShareMembers  int           // of one share group, in place of Members; default 1,000
	Groups        int           // in one partition of __groups; above it see roomForGroup; default 5,000, for a list of them has to fit one frame
	Bytes         int           // of all that is known of these groups; above it ErrTooManyGroups; default 128 MiB
	AllMembers    int           // of all these groups, those included that were only given a name; above it partitions.ErrThrottled; default 100,000
	Waiting       int           // requests that are not answered yet; above it partitions.ErrThrottled; default 50,000
	Transactions  int           // open in one partition of __groups; above it partitions.ErrThrottled; default 5,000
	PendingBytes  int           // of the offsets in these transactions; above it the same error; default 32 MiB
	SessionLeast  time.Duration // of a member's session timeout; outside ErrInvalidSession; default 6 s
	SessionMost   time.Duration // default 30 min
	Session       time.Duration // of a member of a heartbeat group that asks for none; default 45 s
	Heartbeat     time.Duration // the time between two heartbeats that such members are told, or a third of a short session; default 5 s
	Kept          time.Duration // offsets of a group without members are kept for so long; default 7 days
}

// DefaultLimits are what zero fields of Limits stand for.
var DefaultLimits = Limits{
	NameBytes:     255,
	WordBytes:     1024,
	MetadataBytes: 4096,
	GroupBytes:    3 << 20,
	Members:       5000,
	ShareMembers:  1000,
	Groups:        5000,
	Bytes:         128 << 20,
	AllMembers:    100_000,
	Waiting:       50_000,
	Transactions:  5000,
	PendingBytes:  32 << 20,
	SessionLeast:  6 * time.Second,
	SessionMost:   30 * time.Minute,
	Session:       45 * time.Second,
	Heartbeat:     5 * time.Second,
	Kept:          7 * 24 * time.Hour,
}

func (l Limits) orDefaults() Limits {
	orDefault(&l.NameBytes, DefaultLimits.NameBytes)
	orDefault(&l.WordBytes, DefaultLimits.WordBytes)
	orDefault(&l.MetadataBytes, DefaultLimits.MetadataBytes)
	orDefault(&l.GroupBytes, DefaultLimits.GroupBytes)
	orDefault(&l.Members, DefaultLimits.Members)
	orDefault(&l.ShareMembers, DefaultLimits.ShareMembers)
	orDefault(&l.Groups, DefaultLimits.Groups)
	orDefault(&l.Bytes, DefaultLimits.Bytes)
	orDefault(&l.AllMembers, DefaultLimits.AllMembers)
	orDefault(&l.Waiting, DefaultLimits.Waiting)
	orDefault(&l.Transactions, DefaultLimits.Transactions)
	orDefault(&l.PendingBytes, DefaultLimits.PendingBytes)
	orDefault(&l.SessionLeast, DefaultLimits.SessionLeast)
	orDefault(&l.SessionMost, DefaultLimits.SessionMost)
	orDefault(&l.Session, DefaultLimits.Session)
	orDefault(&l.Heartbeat, DefaultLimits.Heartbeat)
	orDefault(&l.Kept, DefaultLimits.Kept)
	return l
}

func orDefault[T int | time.Duration](v *T, otherwise T) {
	if *v == 0 {
		*v = otherwise
	}
}

// name tells whether a group may have that name: printable text, which people can type and logs can show.
func (l *Limits) name(group string) error {
	switch {
	case group == "":
		return fmt.Errorf("the group name is empty: %w", ErrInvalidGroup)
	case len(group) > l.NameBytes:
		return fmt.Errorf("the group name has %d bytes: must be at most %d: %w",
			len(group), l.NameBytes, ErrInvalidGroup)
	case !utf8.ValidString(group) || strings.ContainsFunc(group, func(r rune) bool { return !unicode.IsPrint(r) }):
		return fmt.Errorf("group name %q contains unprintable characters: %w", group, ErrInvalidGroup)
	}
	return nil
}

// words tells whether names that are not a group's are short enough.
func (l *Limits) words(all ...string) error {
	for _, w := range all {
		if len(w) > l.WordBytes {
			return fmt.Errorf("a name in the request has %d bytes: must be at most %d: %w",
				len(w), l.WordBytes, ErrInvalidRequest)
		}
	}
	return nil
}

// session tells whether a member may be silent for so many milliseconds.
func (l *Limits) session(millis int32) error {
	if d := time.Duration(millis) * time.Millisecond; d < l.SessionLeast || d > l.SessionMost {
		return fmt.Errorf("invalid session timeout %v: must be %v to %v: %w",
			d, l.SessionLeast, l.SessionMost, ErrInvalidSession)
	}
	return nil
}
