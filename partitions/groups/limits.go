package groups

import (
	"fmt"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// Limits bound the requests of members and tools. Zero fields take their defaults. Cluster settings
// override SessionLeast, SessionMost and Kept.
type Limits struct {
	NameBytes     int // of a group's name; above it ErrInvalidGroup; default 255
	WordBytes     int // of a member id, instance id or other name; above it ErrInvalidRequest; default 1,024
	MetadataBytes int // of one commit; above it ErrMetadataTooLong; default 4,096
	GroupBytes    int // of a group's whole state; above it ErrGroupFull; default 3 MiB, so that it fits in one batch
	Members       int // of one group; above it ErrGroupFull; default 5,000
	ShareMembers  int // of one share group, in place of Members; default 1,000
	// Groups limits the groups in one partition of __groups: see checkGroupLimit. The default is
	// 5,000, so that their list fits in one frame.
	Groups int
	Bytes  int // of the state of these groups; above it ErrTooManyGroups; default 128 MiB
	// AllMembers limits the members of these groups, including clients that only have an id. Above
	// it, joins get partitions.ErrThrottled. The default is 100,000.
	AllMembers   int
	Waiting      int           // pending requests; above it partitions.ErrThrottled; default 50,000
	Transactions int           // open in one partition of __groups; above it partitions.ErrThrottled; default 5,000
	PendingBytes int           // of the offsets in these transactions; above it the same error; default 32 MiB
	SessionLeast time.Duration // min session timeout; below it ErrInvalidSession; default 6 s
	SessionMost  time.Duration // max session timeout; default 30 min
	Session      time.Duration // for a member of a heartbeat group that requests none; default 45 s
	Heartbeat    time.Duration // heartbeat interval of such members, at most a third of the session; default 5 s
	Kept         time.Duration // min retention of an empty group's offsets; default 7 days
	// IdleGroups and IdleBytes limit the groups in one partition of __groups that are kept for longer: see
	// idle_groups.go. Above them, the longest idle ones expire. The defaults are 1,000 and 4 MiB.
	IdleGroups, IdleBytes int
}

// DefaultLimits has the defaults for zero fields of Limits.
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
	IdleGroups:    1000,
	IdleBytes:     4 << 20,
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
	orDefault(&l.IdleGroups, DefaultLimits.IdleGroups)
	orDefault(&l.IdleBytes, DefaultLimits.IdleBytes)
	return l
}

func orDefault[T int | time.Duration](v *T, otherwise T) {
	if *v == 0 {
		*v = otherwise
	}
}

// checkGroupName validates a group name. It must be printable text, so that it can be typed and
// logged.
func (l *Limits) checkGroupName(group string) error {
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

// checkNames returns an error if a name is longer than WordBytes.
func (l *Limits) checkNames(all ...string) error {
	for _, w := range all {
		if len(w) > l.WordBytes {
			return fmt.Errorf("a name in the request has %d bytes: must be at most %d: %w",
				len(w), l.WordBytes, ErrInvalidRequest)
		}
	}
	return nil
}

// checkSession validates a session timeout.
func (l *Limits) checkSession(millis int32) error {
	if d := time.Duration(millis) * time.Millisecond; d < l.SessionLeast || d > l.SessionMost {
		return fmt.Errorf("invalid session timeout %v: must be %v to %v: %w",
			d, l.SessionLeast, l.SessionMost, ErrInvalidSession)
	}
	return nil
}
