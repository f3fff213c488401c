package catalog

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"troupe/partitions/id"
)

// SettingType is the type that Kafka gives a setting's value.
type SettingType uint8

// The types of settings.
const (
	TypeLong SettingType = iota
	TypeInt
	TypeDouble
	TypeBoolean
	TypeString
	TypeList
)

// MaxValueBytes limits the value of a setting, as in Kafka.
const MaxValueBytes = math.MaxInt16

// Setting describes one setting of a topic, the cluster, a broker or a group. Names, types and
// ranges are Kafka's where Kafka has the setting.
type Setting struct {
	Name        string
	Type        SettingType
	Unit        string // "bytes", "ms", "count", "name", "ratio", "boolean" or "list"
	Range       string // the valid values, in words
	Default     string // in canonical form; see Description if it is empty
	Description string
	// Synonym is the name of the cluster-wide setting that supplies the default, if there is one.
	Synonym string
	// Common marks the settings that tables show even when they have their default.
	Common bool

	min, max int64                    // the range of an integer
	words    []string                 // the valid values of a string or a list's items; nil: any
	check    func(value string) error // a further rule for the canonical value; may be nil
	since    id.Level                 // the feature level that introduced the setting
	// unquoted keeps a value that fails check out of the error, because it may contain credentials.
	unquoted bool
	// released is the narrower range that applies below KafkaParity. It is nil if that is the same.
	released *releasedRange
	// previous validates values below the feature level revised. It is nil if the rules never changed.
	previous *Setting
	revised  id.Level
	// Topics created below feature level changed use earlier as their default.
	changed id.Level
	earlier string
}

// releasedRange is the range of an integer setting below KafkaParity. Every broker must validate a
// command in the same way, so it can never change.
type releasedRange struct {
	min, max  int64
	unlimited bool // -1 is valid too
}

// Value is a setting with its value for one topic, broker or group.
type Value struct {
	Setting
	Value     string // in canonical form
	Chosen    bool   // the value was set on this resource itself
	Inherited bool   // the value comes from a cluster-wide setting
}

// settingTable lists the settings of one kind of resource, ordered by name.
type settingTable []Setting

// newTable orders settings by name.
func newTable(rows ...[]Setting) settingTable {
	all := slices.Concat(rows...)
	slices.SortFunc(all, func(a, b Setting) int { return strings.Compare(a.Name, b.Name) })
	return all
}

// lookup returns the setting with the given name, or nil.
func (t settingTable) lookup(name string) *Setting {
	i, found := slices.BinarySearchFunc(t, name, func(s Setting, name string) int { return strings.Compare(s.Name, name) })
	if !found {
		return nil
	}
	return &t[i]
}

// find returns a setting that exists at the given feature level, or ErrInvalidSetting.
func (t settingTable) find(name string, level id.Level) (*Setting, error) {
	s := t.lookup(name)
	if s == nil {
		return nil, t.unknown(name)
	}
	if s.since > level {
		return nil, needsLevel("setting "+name, s.since, level)
	}
	return s, nil
}

func needsLevel(what string, needed, level id.Level) error {
	return fmt.Errorf("%s needs feature level %d, but the cluster is at level %d; run `troupe cluster status` to see "+
		"what "+
		"blocks the upgrade: %w",
		what, needed, level, ErrInvalidSetting)
}

// canonical validates settings by the rules of a feature level and returns them in canonical form,
// or nil if there are none. The error is ErrInvalidSetting for the first invalid one by name.
func (t settingTable) canonical(given map[string]string, level id.Level) (map[string]string, error) {
	if len(given) == 0 {
		return nil, nil
	}
	result := make(map[string]string, len(given))
	for _, name := range slices.Sorted(maps.Keys(given)) {
		s, err := t.find(name, level)
		if err != nil {
			return nil, err
		}
		if result[name], err = s.canonical(given[name], level); err != nil {
			return nil, err
		}
	}
	return result, nil
}

// altered returns a copy of stored with some settings set and others removed; nil if none is left.
func (t settingTable) altered(stored, set map[string]string, unset []string, level id.Level) (map[string]string, error) {
	if len(set)+len(unset) == 0 {
		return nil, fmt.Errorf("no settings given: %w", ErrInvalidSetting)
	}
	set, err := t.canonical(set, level)
	if err != nil {
		return nil, err
	}
	result := make(map[string]string, len(stored)+len(set))
	maps.Copy(result, stored)
	for _, name := range slices.Sorted(slices.Values(unset)) {
		if _, err := t.find(name, level); err != nil {
			return nil, err
		}
		if _, both := set[name]; both {
			return nil, fmt.Errorf("setting %s is both set and unset: %w", name, ErrInvalidSetting)
		}
		delete(result, name)
	}
	maps.Copy(result, set)
	if len(result) == 0 {
		return nil, nil
	}
	return result, nil
}

// values describes every setting of the table. A value in own wins over one in inherited.
func (t settingTable) values(own, inherited map[string]string) []Value {
	all := make([]Value, len(t))
	for i, s := range t {
		v := Value{Setting: s}
		v.Value, v.Chosen = own[s.Name]
		if !v.Chosen {
			v.Value, v.Inherited = inherited[s.Name]
			if !v.Inherited {
				v.Value = s.Default
			}
		}
		all[i] = v
	}
	return all
}

// Canonical validates a value and returns it in the form in which it is stored.
func (s *Setting) Canonical(value string) (string, error) { return s.canonical(value, NewestLevel) }

func (s *Setting) canonical(value string, level id.Level) (string, error) {
	if level < s.revised {
		return s.previous.canonical(value, level)
	}
	if len(value) > MaxValueBytes && level >= KafkaParity {
		return "", fmt.Errorf("the value of %s has %d bytes: must be at most %d: %w", s.Name, len(value), MaxValueBytes, ErrInvalidSetting)
	}
	parsed, ok := s.parse(value, level)
	if !ok {
		hint := ""
		if _, whole := parseCount(value, s.Unit); !whole && s.Unit == "bytes" {
			hint = ", as a whole number of bytes such as 65536 or 64KiB"
		}
		return "", fmt.Errorf("invalid value %q for %s: must be %s%s: %w", value, s.Name, s.Range, hint, ErrInvalidSetting)
	}
	if minutes, ok := capitalMinutes(value, s.Unit); ok && level >= SafeDefaults {
		return "", fmt.Errorf("ambiguous value %q for %s: write %sm for minutes, or months as days, such as 180d: %w",
			value, s.Name, minutes, ErrInvalidSetting)
	}
	if s.check != nil {
		switch err := s.check(parsed); {
		case err != nil && s.unquoted:
			return "", fmt.Errorf("invalid value for %s: %v: %w", s.Name, err, ErrInvalidSetting)
		case err != nil:
			return "", fmt.Errorf("invalid value %q for %s: %v: %w", value, s.Name, err, ErrInvalidSetting)
		}
	}
	if r := s.released; r != nil && level < KafkaParity {
		n, ok := parseCount(value, s.Unit)
		if !(ok && r.min <= n && n <= r.max || r.unlimited && strings.TrimSpace(value) == unlimited) {
			return "", needsLevel(fmt.Sprintf("%s=%s", s.Name, parsed), KafkaParity, level)
		}
	}
	return parsed, nil
}

// parse returns the canonical form of a value, and reports whether it has the setting's type and
// lies in its range.
func (s *Setting) parse(value string, level id.Level) (string, bool) {
	if level >= KafkaParity { // released brokers reject a word with surrounding spaces
		value = strings.TrimSpace(value)
	}
	switch s.Type {
	case TypeBoolean:
		return matchWord([]string{"true", "false"}, value)
	case TypeString:
		return matchWord(s.words, value)
	case TypeList:
		return s.parseList(value)
	case TypeDouble:
		f, err := strconv.ParseFloat(value, 64)
		return formatDouble(f), err == nil && float64(s.min) <= f && f <= float64(s.max)
	}
	n, ok := parseCount(value, s.Unit)
	if !ok { // a negative number has no unit
		var err error
		n, err = strconv.ParseInt(strings.TrimSpace(value), 10, 64)
		ok = err == nil
	}
	return strconv.FormatInt(n, 10), ok && s.min <= n && n <= s.max
}

// parseList keeps the order of a list's items. A list of known words loses its duplicates.
func (s *Setting) parseList(value string) (string, bool) {
	var items []string
	for _, item := range SplitList(value) {
		item, ok := matchWord(s.words, item)
		if !ok {
			return "", false
		}
		if s.words == nil || !slices.Contains(items, item) {
			items = append(items, item)
		}
	}
	return strings.Join(items, ","), true
}

// SplitList returns the items of a comma-separated list, without surrounding spaces.
func SplitList(value string) []string {
	if strings.TrimSpace(value) == "" {
		return nil
	}
	items := strings.Split(value, ",")
	for i := range items {
		items[i] = strings.TrimSpace(items[i])
	}
	return items
}

// matchWord returns the word that equals value, ignoring case. Without words any value matches.
func matchWord(words []string, value string) (string, bool) {
	for _, w := range words {
		if strings.EqualFold(w, value) {
			return w, true
		}
	}
	return value, words == nil
}

// formatDouble formats a ratio as Kafka reports it: 1.0, 0.5, 1.0E-5.
func formatDouble(f float64) string {
	digits, exponent := strconv.FormatFloat(f, 'f', -1, 64), ""
	if f != 0 && math.Abs(f) < 1e-3 {
		digits, exponent, _ = strings.Cut(strconv.FormatFloat(f, 'E', -1, 64), "E-")
		exponent = "E-" + strings.TrimLeft(exponent, "0")
	}
	if !strings.Contains(digits, ".") {
		digits += ".0"
	}
	return digits + exponent
}

// Constructors of table rows. They describe settings that came with KafkaParity.

// integer describes a 32-bit setting.
func integer(name, unit string, defaultValue, minimum, maximum int64, description string) Setting {
	s := long(name, unit, defaultValue, minimum, description)
	s.Type, s.max, s.Range = TypeInt, maximum, fmt.Sprintf("%d to %d", minimum, maximum)
	return s
}

// long describes a 64-bit setting.
func long(name, unit string, defaultValue, minimum int64, description string) Setting {
	return Setting{
		Name: name, Type: TypeLong, Unit: unit, Range: fmt.Sprintf("%d or more", minimum), Default: strconv.FormatInt(defaultValue, 10),
		Description: description, min: minimum, max: math.MaxInt64, since: KafkaParity,
	}
}

func boolean(name string, defaultValue bool, description string) Setting {
	return Setting{
		Name: name, Type: TypeBoolean, Unit: "boolean", Range: "true or false", Default: strconv.FormatBool(defaultValue),
		Description: description, since: KafkaParity,
	}
}

// choice describes a setting that is one of some words, the first by default, or any text if there
// are none.
func choice(name, description string, words ...string) Setting {
	s := Setting{Name: name, Type: TypeString, Unit: "name", Range: "any text", Description: description, words: words, since: KafkaParity}
	if last := len(words) - 1; last > 0 {
		s.Default, s.Range = words[0], strings.Join(words[:last], ", ")+" or "+words[last]
	}
	return s
}

// from names the cluster-wide setting that supplies the default.
func (s Setting) from(synonym string) Setting {
	s.Synonym = synonym
	return s
}

// checked adds a rule.
func (s Setting) checked(check func(string) error) Setting {
	s.check = check
	return s
}

// addedAt sets the feature level that introduced the setting.
func (s Setting) addedAt(level id.Level) Setting {
	s.since = level
	return s
}

// revisedAt records that the setting's rules changed at a feature level. revert restores the old ones.
func (s Setting) revisedAt(level id.Level, revert func(*Setting)) Setting {
	previous := s
	revert(&previous)
	s.previous, s.revised = &previous, level
	return s
}

// common marks a setting that tables always show.
func (s Setting) common() Setting {
	s.Common = true
	return s
}
