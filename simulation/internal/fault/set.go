package fault

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"troupe/simulation/internal/spelling"
)

// Set is a set of enabled fault kinds. The zero value enables all of them.
type Set struct{ without [faultKinds]bool }

// ErrUnknownFault is returned for a name that is not a fault kind.
var ErrUnknownFault = errors.New("unknown fault")

// causedBy maps each kind that is not injected directly to the kind that causes it.
var causedBy = map[Kind]Kind{
	CrashInOpen: CrashInDisk, NoRoom: DiskFull, TickBurst: Pause, Retry: CutConnection,
}

// AllFaults lists every kind.
func AllFaults() []Kind {
	var all []Kind
	for kind := range faultKinds {
		all = append(all, kind)
	}
	return all
}

// Only returns the set of the given kinds.
func Only(kinds []Kind) (set Set) {
	for i := range set.without {
		set.without[i] = !slices.Contains(kinds, Kind(i))
	}
	return set
}

// ParseFaults parses "all", "none" or a comma-separated list of names. Naming a kind also enables
// the kind that causes it.
func ParseFaults(text string) (Set, error) {
	set := Only(nil)
	switch text {
	case selectAll:
		return Set{}, nil
	case selectNone:
		return set, nil
	}
	for name := range strings.SplitSeq(text, ",") {
		kind, err := parseFault(name)
		if err != nil {
			return Set{}, err
		}
		set.without[kind] = false
		if cause, ok := causedBy[kind]; ok {
			set.without[cause] = false
		}
	}
	return set, nil
}

func parseFault(name string) (Kind, error) {
	var names []string
	for kind := range faultKinds {
		if name == kind.String() {
			return kind, nil
		}
		names = append(names, kind.String())
	}
	near := cmp.Or(relatedFaults[strings.ToLower(name)], spelling.Closest(name, names))
	return 0, spelling.Suggest(fmt.Errorf("%w %q", ErrUnknownFault, name), near, "; use --faults list to see all faults")
}

// relatedFaults maps the actions of a scenario to the faults that have a similar effect.
var relatedFaults = map[string]string{
	"kill": "crash", "unplug": "crash", "restart": "stop", "partition": "cut-halves", "isolate": "cut-alone",
	"fill": "disk-full", "corrupt": "bit-flip", "clock": "clock-jump",
}

// Has reports whether a kind is enabled.
func (s Set) Has(kind Kind) bool { return !s.without[kind] }

// String formats the set for ParseFaults.
func (s Set) String() string {
	var names []string
	for i, without := range s.without {
		if !without {
			names = append(names, Kind(i).String())
		}
	}
	switch len(names) {
	case int(faultKinds):
		return selectAll
	case 0:
		return selectNone
	}
	return strings.Join(names, ",")
}

// MarshalText writes the set as String does.
func (s Set) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText reads what MarshalText wrote.
func (s *Set) UnmarshalText(text []byte) (err error) {
	*s, err = ParseFaults(string(text))
	return err
}

// ParseStrikes parses a selection of faults.
func ParseStrikes(text string) (Selection, error) {
	s, err := ParseSelection(text)
	for _, name := range slices.Sorted(maps.Keys(s)) {
		if _, err := parseFault(name); err != nil {
			return nil, err
		}
	}
	return s, err
}
